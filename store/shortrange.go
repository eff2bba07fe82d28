package store

import "rookery/internal/object"

// shortRangeBytes is the longest range that ReadShortRange reads. Longer ranges are cheaper if the kernel sends them
// from the file.
const shortRangeBytes = 32 << 10

// ReadShortRange reads the info and a short range of a large object in one call. The range must lie within one chunk,
// and the object must have a strong ETag. ReadShortRange calls accept with the hit before it reads the bytes, and
// returns nil if accept returns false. A nil result does not mean that the range is not stored; the caller must then
// use Info and Chunk.
//
// ReadShortRange also returns nil for a client that seems to read sequentially, so that the client uses the ordinary
// read path, which can read ahead. It serves the range only if the info, the chunk and the following chunk were all
// read recently, and a sequential client has not read the following chunk yet. The following chunk is checked only if
// it lies in the same extent (see object.ExtentBytes).
func (s *Store) ReadShortRange(key object.Key, r object.Range, accept func(*Hit) bool) *Hit {
	if s.tiers.isOffDisk(key) {
		return nil
	}
	return s.reader.readShortRange(key, r, accept)
}

// readShortRange implements ReadShortRange. It returns a hit only if accept returns true, and if the cache of record
// headers (see heads) has both the info and the chunk. Otherwise it returns nil.
func (r *reader) readShortRange(key object.Key, want object.Range, accept func(*Hit) bool) *Hit {
	ix := r.db.readable()
	if ix == nil {
		return nil
	}
	var scratch [maxEntryKey]byte
	hash := key.Hash()
	known := r.strongInfo(ix, key, hash)
	if known == nil {
		return nil
	}
	info := known.info
	from, to, err := want.Resolve(info.Size)
	chunk, end := object.ChunkOf(from), object.ChunkEnd(from, info.Size)
	if err != nil || from == to || to-from > shortRangeBytes || to > end || chunk >= maxChunksStored {
		return nil
	}
	if end < object.ExtentEnd(from, info.Size) &&
		ix.heads.byEntry(chunkKey(scratch[:0], hash, info.Version, uint32(chunk+1))) == nil {
		return nil
	}
	h := ix.heads.get(chunkKey(scratch[:0], hash, info.Version, uint32(chunk)), key)
	if h == nil {
		return nil
	}
	o := newHit(to - from)
	o.Info, o.PurgeIndex, o.Offset, o.Body = *info, h.purgeIndex, from, o.buffer[:to-from]
	if !accept(o) || !r.countInfo(known) || !r.readFrom(ix, h, o.Body, from%object.ChunkBytes) {
		o.Release()
		return nil
	}
	return o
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

// readFrom fills p from offset off of the chunk that h describes, and counts the request. It returns false if the chunk
// was evicted or is damaged.
func (r *reader) readFrom(ix *index, h *head, p []byte, off int64) bool {
	seg := r.segments.acquire(h.at.segment)
	if seg == nil {
		return false
	}
	defer r.segments.release(seg)
	c := Chunk{reader: r, ix: ix, seg: seg, head: h}
	if _, err := c.ReadAt(p, off); err != nil {
		return false
	}
	r.popularity.countRead(seg, h.at, h.entry[:chunkKeyBytes])
	return true
}
