package store

import (
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// verifiedFor is how long the kernel may send a block from the page cache without another checksum test, after the
// block was verified.
const verifiedFor = 10 * time.Minute

// verified records when the blocks of one segment last matched their CRC32Cs.
//
// It has one cell for each 64 KiB of the file, for the block that begins there. The low half of a cell is the block's
// offset within the 64 KiB. The high half is the minute of the verification, counted from the field began. Two whole
// blocks never share a cell. A short block may share its cell with another one. The cell then belongs to the block that
// was verified last, and the other one is verified again.
type verified struct {
	file  *fileState // the state of the file when the blocks were read
	began int64      // a time before the first verification, in minutes since 1970
	last  atomic.Int64
	cells []atomic.Uint32
}

// maxMinute is the highest minute that a cell can hold.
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

// isRecent reports whether less than verifiedFor has passed between then and now, which are both in minutes since 1970.
// A result of true is correct whichever seconds within those two minutes are meant. It returns false if the clock was
// set back.
func isRecent(then, now int64) bool {
	return then <= now && now-then < int64(verifiedFor/time.Minute)
}

// verifier records which blocks were verified recently, in a file that has not changed since (filestate.go). The kernel
// may send such blocks without another check. It is lock-free and safe for concurrent use.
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

// drop removes old, a table of verified blocks, from a segment, unless the table was already replaced or removed.
func (r *verifier) drop(g *segment, old *verified) {
	if old != nil && g.verified.CompareAndSwap(old, nil) {
		r.used.Add(-old.bytes())
	}
}

// expire frees the table of verified blocks of each segment in which no block was verified recently.
func (r *verifier) expire(segments []*segment, at time.Time) {
	for _, g := range segments {
		if v := g.verified.Load(); v != nil && !isRecent(v.last.Load(), minuteOf(at)) {
			r.drop(g, v)
		}
	}
}
