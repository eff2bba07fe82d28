package store

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/object"
)

// Span returns a part of the segment's file that the kernel may send directly. The part holds up to max bytes of the
// chunk, starting at off. The file stays open until Close.
//
// The span includes only blocks that meet three conditions: the block was verified within verifiedFor, the file has not
// changed since then, and the block is still in the kernel's page cache. So the kernel sends verified bytes and does
// not read the disk. If no block qualifies, Length is 0, and the caller uses ReadAt, which verifies the bytes.
//
// The kernel may drop a verified page and later read it from the disk again. Span notices the new read only if ReadAt
// caused it. In other cases the page may be sent unverified, and the time limit verifiedFor bounds that risk.
func (c *Chunk) Span(off, max int64) object.Span {
	if !c.hasSpans() || off < 0 {
		return object.Span{}
	}
	state, v := c.reader.verifier.observe(c.seg), c.seg.verified.Load()
	if v == nil || v.file != state {
		return object.Span{}
	}
	n := c.trustedBytes(v, off, max)
	if n == 0 {
		return object.Span{}
	}
	return object.Span{FD: c.seg.file.Fd(), Offset: c.start + off, Length: n, Source: c, Generation: v.file.generation}
}

// trustedBytes returns how many bytes of the chunk, starting at off, can be used without another checksum test. The
// result is at most max. The bytes must be in the page cache, and the table v must show that they were verified
// recently.
func (c *Chunk) trustedBytes(v *verified, off, max int64) int64 {
	n := c.verifiedBytes(v, off, max)
	if n <= 0 || !inPageCache(c.seg.file.Fd(), c.start+off, n) {
		return 0
	}
	return n
}

// verifiedBytes is like trustedBytes, but ignores the page cache. The result may be negative.
func (c *Chunk) verifiedBytes(v *verified, off, max int64) int64 {
	now, length := minuteOf(c.reader.verifier.now()), int64(c.at.payload)
	end := off - off%object.BlockBytes
	for end < min(off+max, length) && v.holds(c.start+end, now) {
		end += object.BlockBytes
	}
	return min(end, off+max, length) - off
}

// readTrusted reads recently verified bytes at off into p, without verifying them again, and returns their number. It
// reads only bytes that Span would return. It checks the file for changes after the read, so it also notices a change
// during the read.
func (c *Chunk) readTrusted(p []byte, off int64) int {
	if !c.hasSpans() {
		return 0
	}
	var n int64
	v := c.seg.verified.Load()
	if v != nil && v.file == c.seg.state.Load() {
		n = c.trustedBytes(v, off, int64(len(p)))
	}
	isRead := n > 0 && c.seg.readCached(p[:n], c.start+off) == nil
	// Call observe even if nothing was read. Blocks can be marked as verified only after observe has seen the file stay
	// unchanged for long enough (see settleTime), so without this call they might never be marked.
	if now := c.reader.verifier.observe(c.seg); !isRead || now != v.file {
		return 0
	}
	return int(n)
}

// IsIntact reports whether the file still holds the correct bytes for a span. It implements object.SpanSource, and may
// be called after Close. If the file has changed since the method Span returned the span, IsIntact verifies the span's
// blocks again. An evicted segment cannot be checked, and counts as intact.
func (c *Chunk) IsIntact(span object.Span) bool {
	if c.reader.segments.acquire(c.seg.id) == nil {
		return true
	}
	defer c.reader.segments.release(c.seg)
	if state := c.reader.verifier.observe(c.seg); state != nil && state.generation == span.Generation {
		return true
	}
	buf := getBuffer()
	defer buffers.Put(buf)
	from := span.Offset - c.start
	for off := from - from%object.BlockBytes; off < from+span.Length; off += object.BlockBytes {
		if c.readBlocks(buf[:min(object.BlockBytes, int64(c.at.payload)-off)], int(off/object.BlockBytes)) != nil {
			return false
		}
	}
	return true
}

// hasSpans reports whether the kernel may send the chunk directly from its file. Chunks smaller than a block do not
// qualify, because copying them costs no more than sending them from the file.
func (c *Chunk) hasSpans() bool {
	return c.seg != nil && c.at.payload >= object.BlockBytes && c.seg.file.Fd() != vfs.InvalidFd
}

// Blocks returns the part of the segment's file that holds whole blocks of the chunk, starting at off and up to max
// bytes long. It also returns the CRC32C (little endian) of each block. The blocks may not have been verified since
// they were written, so the receiver must verify them. Length is 0 if off is not the start of a block, if max is less
// than a block, or if the blocks are not in the kernel's page cache. The file stays open until Close.
func (c *Chunk) Blocks(off, max int64) (object.Span, []byte) {
	if c.seg == nil {
		return object.Span{}, nil
	}
	fd, left := c.seg.file.Fd(), int64(c.at.payload)-off
	if fd == vfs.InvalidFd || off < 0 || off%object.BlockBytes != 0 {
		return object.Span{}, nil
	}
	n := min(max, left)
	if n < left {
		n -= n % object.BlockBytes
	}
	// Also try to read the last byte without waiting, because inPageCache returns true even for pages that are still
	// being loaded from the disk.
	var last [1]byte
	if n <= 0 || !inPageCache(fd, c.start+off, n) || !readFromPageCache(fd, last[:], c.start+off+n-1) {
		return object.Span{}, nil
	}
	first, blocks := off/object.BlockBytes, (n+object.BlockBytes-1)/object.BlockBytes
	return object.Span{FD: fd, Offset: c.start + off, Length: n}, c.sums[4*first:][:4*blocks]
}

// recordVerified marks the blocks in the chunk's bytes [from, to) as verified. The parameter state must come from a
// call of settledState before the blocks were read. If state is nil, nothing is marked.
func (c *Chunk) recordVerified(state *fileState, from, to int64) {
	if state == nil || !c.hasSpans() {
		return
	}
	now := c.reader.verifier.now()
	for ; from < to; from += object.BlockBytes {
		c.reader.verifier.add(c.seg, state, c.start+from, now)
	}
}
