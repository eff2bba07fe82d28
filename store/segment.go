package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/lib/eviction"
)

const segmentSuffix = ".seg"

// segment is one file of records. The file is append-only: the bytes before the offset in the field size never change.
// A segment is reference-counted. The table of segments holds one reference, and each open chunk holds another. The
// file is closed when the last reference is released.
type segment struct {
	id     uint64
	path   string
	file   vfs.File
	volume *volume
	bytes  int64 // how many bytes of the capacity the segment uses
	// isInherited is true if an earlier process wrote the segment. modified is then the file's modification time.
	isInherited bool
	modified    time.Time

	size atomic.Int64 // the offset at which the last whole record ends
	refs atomic.Int64
	use  eviction.Segment
	// marks holds the read marks: two bits for each 1<<markShift bytes of the file. One bit is set when an info that
	// begins in those bytes is read, and the other bit when a chunk that begins there is read.
	marks     []atomic.Uint64
	markShift uint8
	// isRead is set by each read, and cleared by reserves.lastRead.
	isRead atomic.Bool
	// isReserved is true if a reserve keeps some of the segment's records from being evicted.
	isReserved atomic.Bool
	// isOpen is true while a stream appends to the segment.
	isOpen atomic.Bool
	// isDeleted is true if the segment was evicted while it had readers. isEmptied is true if the segment's file was
	// then also truncated, so that those readers can no longer read the file.
	isDeleted, isEmptied atomic.Bool
	// state is the last observed size and change time of the file. It is nil until the first append or call of
	// Chunk.Span.
	state atomic.Pointer[fileState]
	// verified records when each block last matched its checksum. It is nil until a block of the segment is verified.
	verified atomic.Pointer[verified]
	// closed is called when the last reference is released.
	closed func(*segment) error
	// untrack subtracts the segment from the space in use. Calls after the first do nothing.
	untrack func()
}

// retain adds a reference and returns true. If the last reference has already been released, it returns false.
func (g *segment) retain() bool {
	for n := g.refs.Load(); n > 0; n = g.refs.Load() {
		if g.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

// release releases one reference. After the last reference it closes the file, and returns any error from closing.
func (g *segment) release() error {
	if g.refs.Add(-1) > 0 {
		return nil
	}
	return g.closed(g)
}

// markOf returns the position in marks of the bit that tells whether the record at offset was read.
func (g *segment) markOf(offset uint32, of kind) (word int, bit uint64) {
	n := 2*(offset>>g.markShift) + uint32(of-kindInfo)
	return int(n / 64), 1 << (n % 64)
}

// isMarked reports whether the record at offset is marked as read.
func (g *segment) isMarked(offset uint32, of kind) bool {
	at, bit := g.markOf(offset, of)
	return g.marks[at].Load()&bit != 0
}

// mark marks the record at offset as read, and reports whether the mark was unset before.
func (g *segment) mark(offset uint32, of kind) bool {
	at, bit := g.markOf(offset, of)
	return g.marks[at].Or(bit)&bit == 0
}

// Use returns the eviction policy's state for the segment. It implements eviction.Candidate.
func (g *segment) Use() *eviction.Segment { return &g.use }

// ForgetReads marks all of the segment's records as unread. It implements eviction.Candidate.
func (g *segment) ForgetReads() {
	for i := range g.marks {
		g.marks[i].Store(0)
	}
}

// readMarks returns a copy of the bits that tell which records were read.
func (g *segment) readMarks() []uint64 {
	all := make([]uint64, len(g.marks))
	for i := range g.marks {
		all[i] = g.marks[i].Load()
	}
	return all
}

func segmentName(id uint64) string { return fmt.Sprintf("%016x%s", id, segmentSuffix) }

func parseSegmentName(name string) (uint64, bool) {
	hex, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok || len(hex) != 16 {
		return 0, false
	}
	id, err := strconv.ParseUint(hex, 16, 64)
	return id, err == nil
}

// write writes records at the end of the segment, and sets their locations. It does not increase the segment's size, so
// partly written records are ignored. If it needs several system calls, write calls giveUp between them, and stops if
// giveUp returns an error.
func (g *segment) write(records []*newRecord, giveUp func() error) (err error) {
	buf := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(buf)
	b, offset, hasBegun := buf[:0], g.size.Load(), false
	flush := func(p []byte) {
		if err == nil && len(p) > 0 && hasBegun {
			err = giveUp()
		}
		if err == nil && len(p) > 0 {
			_, err = g.file.Write(p)
			hasBegun = true
		}
		b = b[:0]
	}
	for _, r := range records {
		if len(b)+bufferBytes > len(buf) {
			flush(b)
		}
		r.h.segment, r.placed = g.id, location{segment: g.id, offset: uint32(offset), payload: r.h.payload}
		offset += r.h.recordBytes()
		b = r.h.append(b)
		if r.h.recordBytes() <= bufferBytes {
			b = append(b, r.payload...)
		} else {
			flush(b)
			flush(r.payload)
		}
	}
	if flush(b); err != nil {
		return fmt.Errorf("write to %s: %w", g.path, err)
	}
	return nil
}

// sync makes the segment's records and its name durable.
func (g *segment) sync() error {
	dir := g.volume.dir
	return errors.Join(g.file.Sync(), dir.sync(dir.segmentDir()))
}

// readPayload reads and verifies the whole payload of a record.
func (g *segment) readPayload(at location, h *header, p []byte) error {
	if err := readFull(g.file, p, int64(at.offset)+int64(h.bytes())); err != nil {
		return err
	}
	if !h.matches(p) {
		return errBadBlock
	}
	return nil
}

// readCached fills p, which is at most one chunk long, from offset off of the file. It tries the page cache first,
// which usually has the bytes. With Options.Background it gives up if the disk hangs.
func (g *segment) readCached(p []byte, off int64) error {
	// Read the file descriptor directly only if the file system is vfs.Default. Any other file system (an extra disk's
	// guardedFS, or a custom Options.FS) must see every read.
	v := g.volume
	switch {
	case v.dir.fs == vfs.Default && readFromPageCache(g.file.Fd(), p, off):
		return nil
	case v.reads == nil:
		return readFull(g.file, p, off)
	case v.dir.fs == vfs.Default && v.polls.read(g.file.Fd(), p, off):
		return nil
	}
	_, err := readInPieces(g.file, p, off, g.unlessHung)
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// unlessHung calls the function read, and stops waiting for it if the home disk hangs. On an extra disk unlessHung adds
// no timeout, because every operation on that disk's files already has one (see guard).
func (g *segment) unlessHung(read func() (int, error)) (int, error) {
	if g.volume.reads == nil {
		return read()
	}
	return within(g.volume.reads, slowAfter, func() (int, error) {
		if !g.retain() {
			return 0, fs.ErrClosed // skip the read: the caller has timed out and released the segment
		}
		defer g.release() //nolint:errcheck // a file that was only read has nothing to report
		return read()
	})
}

// readFull reads len(p) bytes at off. It returns io.ErrUnexpectedEOF if the file ends before that.
func readFull(r io.ReaderAt, p []byte, off int64) error {
	n, err := r.ReadAt(p, off)
	switch {
	case n == len(p):
		return nil
	case err == nil, errors.Is(err, io.EOF):
		return io.ErrUnexpectedEOF
	}
	return err
}
