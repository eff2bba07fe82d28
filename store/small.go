package store

import (
	"bytes"

	"rookery/internal/object"
)

// nearBytes is how far a small object's info may begin before its chunk, so that one read gets both.
const nearBytes = 4 << 10

// ReadSmall reads the info and the bytes of a small object with one read from the disk, and without the
// index. It returns the object if accept returns true for it. Only then does the read count as a request.
//
// A nil result is not a miss. The object's location may not be in memory, or its records may be far apart or damaged.
// Info and Chunk then decide.
func (s *Store) ReadSmall(key object.Key, accept func(*Hit) bool) *Hit {
	if s.tiers.isOffDisk(key) {
		return nil
	}
	return s.reader.readSmall(key, accept)
}

// readSmall returns a small object whose location is in memory, if accept returns true for it; otherwise nil.
func (r *reader) readSmall(key object.Key, accept func(*Hit) bool) *Hit {
	ix := r.db.readable()
	if ix == nil {
		return nil
	}
	var keys [512]byte
	canonical, hash := appendKey(keys[:0], key)
	if r.queued.has(hash) {
		return nil
	}
	var scratch [maxEntryKey]byte
	at, _, ok := ix.locations.get(infoKey(scratch[:0], hash))
	gap := int64(at.chunk.offset) - int64(at.info.offset)
	if !ok || at.chunk.payload == 0 || gap <= 0 || gap > nearBytes || len(canonical) > maxKeyBytes {
		return nil
	}
	seg := r.segments.acquire(at.info.segment)
	if seg == nil {
		return nil
	}
	defer r.segments.release(seg)
	n := gap + int64(headerBytes(len(canonical), at.chunk.payload)) + int64(at.chunk.payload)
	o := newHit(n)
	b := o.buffer[:min(n, max(seg.size.Load()-int64(at.info.offset), 0))]
	if int64(len(b)) <= gap || seg.readCached(b, int64(at.info.offset)) != nil ||
		!o.parseSmall(b[:gap], b[gap:], canonical, &at) || !accept(o) {
		o.Release()
		return nil
	}
	at.chunk.payload = uint32(len(o.Body))
	r.popularity.countRead(seg, at.info.location, infoKey(scratch[:0], hash))
	r.popularity.countRead(seg, at.chunk, chunkKey(scratch[:0], hash, o.Info.Version, 0))
	return o
}

// parseSmall fills o from the bytes at the two locations of a slot. It reports whether these are the intact
// records of one version of the key.
func (o *Hit) parseSmall(infoRecord, chunkRecord, key []byte, at *located) bool {
	h, payload, ok := parseRecord(infoRecord, key, at.info.segment)
	if !ok || h.kind != kindInfo {
		return false
	}
	var err error
	if o.Info, err = object.DecodeInfo(payload); err != nil || o.Info.Version != h.version {
		return false
	}
	o.Info.Validated, o.Info.Note = at.info.validated, at.info.purgeIndex
	h, o.Body, ok = parseRecord(chunkRecord, key, at.info.segment)
	o.Note = h.purgeIndex
	return ok && h.kind == kindChunk && h.chunk == 0 && h.version == o.Info.Version && int64(len(o.Body)) == o.Info.Size
}

// parseRecord parses the whole record at the start of b. It returns false unless the record is intact, has the key, and
// was written to the segment.
func parseRecord(b, key []byte, segment uint64) (h header, payload []byte, ok bool) {
	h, err := parseHeader(b)
	if err != nil || h.segment != segment || h.recordBytes() > int64(len(b)) || !bytes.Equal(h.key, key) {
		return h, nil, false
	}
	payload = b[h.bytes():h.recordBytes():h.recordBytes()]
	return h, payload, h.matches(payload)
}
