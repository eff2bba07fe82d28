package store

import (
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// verifiedFor is how long a block's verification stays valid. During this time the kernel may send the block from the
// page cache without another checksum test.
const verifiedFor = 10 * time.Minute

// verified records when the blocks of one segment last matched their CRC32Cs.
//
// The table has one cell for each 64 KiB of the file. A cell describes the block that begins in those 64 KiB. The
// cell's low half is the block's offset within the 64 KiB. Its high half is the time of the verification, in minutes
// since verified.began. Two full-size blocks never share a cell, but a short block may share a cell with another block.
// The cell then describes the block that was verified last, and the other block must be verified again.
type verified struct {
	file  *fileState // the state of the file when the blocks were read
	began int64      // a time before the first verification, in minutes since 1970
	last  atomic.Int64
	cells []atomic.Uint32
}

// maxMinute is the latest time, in minutes after verified.began, that fits into the 16 bits of a cell.
const maxMinute = 1<<16 - 1

func minuteOf(t time.Time) int64 { return t.Unix() / 60 }

func (v *verified) bytes() int64 { return int64(4 * len(v.cells)) }

func (v *verified) mark(offset, now int64) {
	v.cells[offset/object.BlockBytes].Store(uint32(now-v.began)<<16 | uint32(offset%object.BlockBytes))
	v.last.Store(now)
}

// clear forgets the verification of the blocks that have bytes in [from, to).
func (v *verified) clear(from, to int64) {
	for n := max(from/object.BlockBytes-1, 0); n <= min(to/object.BlockBytes, int64(len(v.cells))-1); n++ {
		v.cells[n].Store(0)
	}
}

// holds reports whether the block at offset was verified within verifiedFor of now.
func (v *verified) holds(offset, now int64) bool {
	cell := v.cells[offset/object.BlockBytes].Load()
	return cell>>16 != 0 && int64(cell%object.BlockBytes) == offset%object.BlockBytes &&
		isRecent(v.began+int64(cell>>16), now)
}

// isRecent reports whether less than verifiedFor has passed between two times, given in whole minutes since 1970.
// Although the times lack their seconds, a result of true is always correct. isRecent returns false if the clock was
// set back.
func isRecent(then, now int64) bool {
	return then <= now && now-then < int64(verifiedFor/time.Minute)
}

// verifier tracks the blocks that the kernel may send without another checksum test. These are the blocks that were
// verified recently, and whose file has not changed since (filestate.go). A verifier is lock-free and safe for
// concurrent use.
type verifier struct {
	now func() time.Time
	max int64 // memory limit for the verified tables of all segments, in bytes

	used        atomic.Int64
	generations atomic.Uint64 // the generation of the newest fileState
}

// add marks the block at offset in segment g as verified. file is the state that the file had when the block was read.
// add does nothing if the memory limit leaves no room for the segment's table of verified blocks.
func (r *verifier) add(g *segment, file *fileState, offset int64, at time.Time) {
	now := minuteOf(at)
	v := g.verified.Load()
	if v == nil || v.file != file || now <= v.began || now-v.began > maxMinute {
		if v = r.begin(g, v, file, now); v == nil {
			return
		}
	}
	v.mark(offset, now)
}

// begin gives a segment an empty table of verified blocks in place of old, which may be nil. It returns nil if the
// memory limit leaves no room for the new table, or if another goroutine has replaced old first.
func (r *verifier) begin(g *segment, old *verified, file *fileState, now int64) *verified {
	v := &verified{file: file, began: now - 1, cells: make([]atomic.Uint32, g.bytes/object.BlockBytes+1)}
	r.drop(g, old)
	if r.used.Add(v.bytes()) > r.max || !g.verified.CompareAndSwap(nil, v) {
		r.used.Add(-v.bytes())
		return nil
	}
	return v
}

// drop removes the table of verified blocks from segment g, if the segment's table is still the one given as old.
func (r *verifier) drop(g *segment, old *verified) {
	if old != nil && g.verified.CompareAndSwap(old, nil) {
		r.used.Add(-old.bytes())
	}
}

// expire frees memory: if none of a segment's blocks was verified recently, it drops the segment's table of verified
// blocks.
func (r *verifier) expire(segments []*segment, at time.Time) {
	for _, g := range segments {
		if v := g.verified.Load(); v != nil && !isRecent(v.last.Load(), minuteOf(at)) {
			r.drop(g, v)
		}
	}
}
