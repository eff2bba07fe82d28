package store

import "rookery/internal/object"

// shortRangeBytes is the length of the longest short range. Longer ones are cheaper if the kernel sends
// them from the file.
const shortRangeBytes = 32 << 10

// ReadShortRange is ReadSmall for a short range in one chunk of a large object with a strong ETag. accept gets the hit
// before its bytes are read.
//
// It returns nil unless the info and the chunk were read lately, and the next chunk of the extent too. So a sequential
// reader that may need a read-ahead does not get its bytes here.
func (s *Store) ReadShortRange(key object.Key, r object.Range, accept func(*Hit) bool) *Hit {
	if s.tiers.isOffDisk(key) {
		return nil
	}
	return s.reader.readShortRange(key, r, accept)
}

// readShortRange returns a short range whose heads are cached, if accept returns true for it; otherwise nil.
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
	o.Info, o.Note, o.Offset, o.Body = *info, h.purgeIndex, from, o.buffer[:to-from]
	if !accept(o) || !r.countInfo(known) || !r.readFrom(ix, h, o.Body, from%object.ChunkBytes) {
		o.Release()
		return nil
	}
	return o
}

// strongInfo returns the cached head of a key's info, if that has a strong ETag and no queued change; otherwise nil.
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

// countInfo counts a request for the info of a head. It returns false if the info was evicted.
func (r *reader) countInfo(h *head) bool {
	seg := r.segments.acquire(h.at.segment)
	if seg == nil {
		return false
	}
	r.popularity.countRead(seg, h.at, h.entry[:infoKeyBytes])
	r.segments.release(seg)
	return true
}

// readFrom fills p from the chunk of a head, and counts the request. It returns false if the chunk was evicted or is
// damaged.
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
