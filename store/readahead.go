package store

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/object"
)

// leastReadAhead is the shortest range that ReadAhead requests from the disk. It equals the kernel's default
// read-ahead, so the kernel accepts at least this many bytes in one prefetch call.
const leastReadAhead = 128 << 10

// ReadAhead asks the kernel to start reading the stored bytes [from, to) of a version from the disk. It does nothing if
// the range's first chunk is already in the page cache. Beyond the first chunk, it requests only as much as the disk's
// read-ahead setting allows. It returns the end of the requested range, or from if it requested nothing.
//
// ReadAhead is needed because the kernel's own read-ahead reads the next bytes of the file, which often belong to other
// objects. The kernel does not start its own read-ahead when a caller later reads the pages that ReadAhead has
// requested.
func (s *Store) ReadAhead(key object.Key, v object.Version, from, to int64) (end int64) {
	if to-from < leastReadAhead || s.tiers.isOffDisk(key) {
		return from
	}
	var scratch [512]byte
	canonical, hash := appendKey(scratch[:0], key)
	var run fileRange
	for ; from < to; from = object.ChunkEnd(from, to) {
		at, ok := s.reader.indexed(hash, v, uint32(object.ChunkOf(from)))
		if !ok {
			break
		}
		next := rangeIn(at, len(canonical), from, object.ChunkEnd(from, to))
		switch {
		case run.segment == 0:
			most := s.segments.readAheadFor(next)
			if most == 0 || (to-from > 2*object.ChunkBytes && s.reader.isUnmixed(hash, v, from, most)) {
				return from
			}
			run, to = next, object.ChunkEnd(from+most-1, to)
		case next.segment == run.segment && next.from == run.to:
			run.to = next.to
		default:
			s.segments.request(run)
			run = next
		}
	}
	s.segments.request(run)
	return from
}

// isUnmixed reports whether the object's chunks lie one after the other in one file, with no other objects between
// them. It checks a stretch that starts at the offset from and is several times as long as the disk's read-ahead size.
// In a contiguous stretch the kernel's own read-ahead reads few unneeded bytes, and is faster than ReadAhead because
// the kernel uses larger pages.
func (r *reader) isUnmixed(hash object.Hash, v object.Version, from, readAhead int64) bool {
	chunks := max(8, 4*readAhead/object.ChunkBytes)
	first, _ := r.indexed(hash, v, uint32(object.ChunkOf(from)))
	last, ok := r.indexed(hash, v, uint32(object.ChunkOf(from)+chunks))
	return ok && last.segment == first.segment && (int64(last.offset)-int64(first.offset))/object.ChunkBytes == chunks
}

// fileRange is the bytes [from, to) of a segment's file.
type fileRange struct {
	segment  uint64
	from, to int64
}

// rangeIn returns the part of a segment's file that holds the blocks for the object's bytes [from, to). at is the
// location of the chunk's record. If [from, to) begins in the chunk's first block, the result also includes the
// record's header.
func rangeIn(at location, keyBytes int, from, to int64) fileRange {
	start, payload := from-from%object.ChunkBytes, int64(at.offset)+int64(headerBytes(keyBytes, at.payload))
	r := fileRange{at.segment, int64(at.offset), payload + object.BlockEnd(to-1-start, int64(at.payload))}
	if skipped := object.BlockStart(from - start); skipped > 0 {
		r.from = payload + skipped
	}
	return r
}

// readAheadFor returns the read-ahead size of the disk that holds a range, or 0 if the range is in the page cache. It
// checks only the range's middle page. The pages at the ends are shared with other records, so they may be cached
// although the range is not.
func (t *segments) readAheadFor(r fileRange) int64 {
	seg := t.acquire(r.segment)
	if seg == nil {
		return 0
	}
	defer t.release(seg)
	if !seg.lacksPage((r.from + r.to) / 2) {
		return 0
	}
	return max(seg.volume.readAhead.Load(), leastReadAhead)
}

// lacksPage reports whether the byte at offset is certainly not in the page cache.
func (g *segment) lacksPage(offset int64) bool {
	fd := g.file.Fd()
	return seesPageCache && fd != vfs.InvalidFd && !inPageCache(fd, offset, 1)
}

// request asks the kernel to read a range, and does not wait for the bytes. It ignores errors, which the later read of
// the bytes will report.
func (t *segments) request(r fileRange) {
	seg := t.acquire(r.segment)
	if seg == nil {
		return
	}
	defer t.release(seg)
	if marks := seg.verified.Load(); marks != nil {
		// Mark the range as unverified. Otherwise Span would treat the pages that are about to be read from the disk as
		// verified.
		marks.clear(r.from, r.to)
	}
	_, _ = seg.unlessHung(func() (int, error) {
		if seg.volume.readAhead.Load() == 0 {
			seg.volume.readAhead.Store(max(deviceReadAhead(seg.file), leastReadAhead))
		}
		// The kernel limits each call to the device's request size or read-ahead size, so several calls are needed.
		for at := r.from; at < r.to; at += leastReadAhead {
			if !inPageCache(seg.file.Fd(), at, min(leastReadAhead, r.to-at)) {
				// Ignore the error, because Pebble v2.1.7 returns one even if the call succeeds.
				_ = seg.file.Prefetch(at, r.to-at)
			}
		}
		return 0, nil
	})
}
