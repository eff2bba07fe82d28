package store

import "rookery/internal/object"

const (
	// shortRangeBytes is the longest range that ReadShortRange reads.
	shortRangeBytes = 32 << 10
	// openRangeBytes is the shortest range that ReadShortRange leaves in its file.
	openRangeBytes = 16 << 10
)

// ReadShortRange reads the info and a short range of a large object in one call. The range must lie within one extent
// (see object.ExtentBytes), and the object must have a strong ETag. ReadShortRange calls accept with the hit before it
// reads the bytes, and returns nil if accept returns false. A nil result does not mean that the range is not stored;
// the caller must then use Info and Chunk.
//
// ReadShortRange also returns nil for a client that seems to read sequentially, so that the client uses the ordinary
// read path, which can read ahead. It serves the range only if the info, its chunks and the following chunk were all
// read recently, and a sequential client has not read the following chunk yet. The following chunk is checked only if
// it lies in the same extent.
//
// With mayOpen, ReadShortRange may set Hit.File instead of Hit.Body, so that the kernel can send the bytes. It does so
// only for recently verified bytes of one chunk.
func (s *Store) ReadShortRange(key object.Key, want object.Range, mayOpen bool, accept func(*Hit) bool) *Hit {
	r := s.reader
	ix := r.db.readable()
	if ix == nil || s.tiers.isOffDisk(key) {
		return nil
	}
	hash := key.Hash()
	known := r.strongInfo(ix, key, hash)
	if known == nil {
		return nil
	}
	info := known.info
	from, to, err := want.Resolve(info.Size)
	if err != nil || !isShortRange(from, to, info.Size) {
		return nil
	}
	before, h := ix.headsOfRange(key, hash, info, from, to)
	if h == nil {
		return nil
	}
	split := max(0, object.ChunkOf(to-1)*object.ChunkBytes-from) // the bytes in the chunk before
	o := newHit(to - from)
	o.Info, o.PurgeIndex, o.Offset, o.length = *info, h.purgeIndex, from, to-from
	isWanted := accept(o) && r.countInfo(known)
	if isWanted && mayOpen && split == 0 && r.openVerified(ix, h, o) {
		return o
	}
	o.Body = o.buffer[:o.length]
	if !isWanted || !r.readFrom(ix, before, o.Body[:split], from) || !r.readFrom(ix, h, o.Body[split:], from+split) {
		o.Release()
		return nil
	}
	return o
}

// isShortRange reports whether a range of an object is short, not empty, and within one extent that can be stored.
func isShortRange(from, to, size int64) bool {
	isShort := from < to && to-from <= shortRangeBytes
	return isShort && to <= object.ExtentEnd(from, size) && object.ChunkOf(to-1) < maxChunksStored
}

// headsOfRange returns the cached heads of the chunks with a short range's first and last byte. Both are nil if one is
// not cached, or if that of the extent's next chunk is not.
func (ix *index) headsOfRange(key object.Key, hash object.Hash, info *object.Info, from, to int64) (before, h *head) {
	var scratch [maxEntryKey]byte
	chunk := object.ChunkOf(to - 1)
	if object.ChunkEnd(to-1, info.Size) < object.ExtentEnd(from, info.Size) &&
		ix.heads.byEntry(chunkKey(scratch[:0], hash, info.Version, uint32(chunk+1))) == nil {
		return nil, nil
	}
	h = ix.heads.get(chunkKey(scratch[:0], hash, info.Version, uint32(chunk)), key)
	before = h
	if object.ChunkOf(from) < chunk {
		before = ix.heads.get(chunkKey(scratch[:0], hash, info.Version, uint32(chunk-1)), key)
	}
	// A hit has one purge index, so the two chunks must have the same.
	if h == nil || before == nil || before.purgeIndex != h.purgeIndex {
		return nil, nil
	}
	return before, h
}

// openVerified sets o.File to the chunk that h describes, and counts the request. It returns false and does nothing if
// the range is too short, or was not verified recently. It makes no system call, so the later Span may still be empty.
func (r *reader) openVerified(ix *index, h *head, o *Hit) bool {
	if o.length < openRangeBytes {
		return false
	}
	seg := r.segments.acquire(h.at.segment)
	if seg == nil {
		return false
	}
	c, v := Chunk{reader: r, ix: ix, seg: seg, head: h}, seg.verified.Load()
	if v == nil || v.file != seg.state.Load() || c.verifiedBytes(v, o.Offset%object.ChunkBytes, o.length) < o.length {
		r.segments.release(seg)
		return false
	}
	o.File = new(c)
	r.popularity.countRead(seg, h.at, h.entry[:chunkKeyBytes])
	return true
}

// strongInfo returns the cached head (the location and header) of a key's info. It returns nil if the head is not
// cached, if the info has no strong ETag, or if a change to the info is queued.
func (r *reader) strongInfo(ix *index, key object.Key, hash object.Hash) *head {
	if r.queued.has(hash) {
		return nil
	}
	var scratch [infoKeyBytes]byte
	if known := ix.heads.get(infoKey(scratch[:0], hash), key); known != nil && known.info.Strong() {
		return known
	}
	return nil
}

// countInfo tells the eviction policy that an info was read. h holds the location of the info's record. countInfo
// returns false if the record was evicted.
func (r *reader) countInfo(h *head) bool {
	seg := r.segments.acquire(h.at.segment)
	if seg == nil {
		return false
	}
	r.popularity.countRead(seg, h.at, h.entry[:infoKeyBytes])
	r.segments.release(seg)
	return true
}

// readFrom fills p from the chunk that h describes, and counts the request unless p is empty. off is an offset in the
// object. readFrom returns false if the chunk was evicted or is damaged.
func (r *reader) readFrom(ix *index, h *head, p []byte, off int64) bool {
	if len(p) == 0 {
		return true
	}
	seg := r.segments.acquire(h.at.segment)
	if seg == nil {
		return false
	}
	defer r.segments.release(seg)
	c := Chunk{reader: r, ix: ix, seg: seg, head: h}
	if _, err := c.ReadAt(p, off%object.ChunkBytes); err != nil {
		return false
	}
	r.popularity.countRead(seg, h.at, h.entry[:chunkKeyBytes])
	return true
}
