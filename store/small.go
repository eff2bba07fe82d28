package store

import (
	"bytes"

	"rookery/internal/object"
)

// nearBytes is the largest distance from a small object's info to its chunk at which ReadSmall gets both with one read.
const nearBytes = 4 << 10

// ReadSmall reads the info and the bytes of a small object with one read from the disk, and without the index. It
// passes the object to the function accept. If accept returns true, ReadSmall returns the object, and the eviction
// policy counts the read. Otherwise ReadSmall returns nil and counts nothing.
//
// A nil result does not mean that the object is not stored. The object's location may not be in memory, or its records
// may be far apart or damaged. The caller must then use Info and Chunk to find out whether the object is stored.
//
// mayOpen is for callers that can send bytes directly from a file. If the kernel may send the whole object (see
// Chunk.Span), ReadSmall then sets the hit's File instead of its Body, and may call accept before the bytes are read.
func (s *Store) ReadSmall(key object.Key, mayOpen bool, accept func(*Hit) bool) *Hit {
	if s.tiers.isOffDisk(key) {
		return nil
	}
	return s.reader.readSmall(key, mayOpen, accept)
}

// readSmall implements ReadSmall. It returns a hit only if the object's location is cached and accept returns true.
func (r *reader) readSmall(key object.Key, mayOpen bool, accept func(*Hit) bool) *Hit {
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
	f := found{ix: ix, seg: seg, at: at.chunk}
	opens := mayOpen && seg.maySend(at.chunk)
	o, record := readSlot(&f, canonical, &at, opens)
	if o == nil {
		return nil
	}
	if opens {
		ok = accept(o) && r.openSmall(o, newHead(chunkKey(scratch[:0], hash, o.Info.Version, 0), key, &f), &f)
	} else {
		ok = o.takeBody(record, &f.h) && accept(o)
	}
	if !ok {
		o.Release()
		return nil
	}
	r.popularity.countRead(seg, at.info.location, infoKey(scratch[:0], hash))
	r.popularity.countRead(seg, f.at, chunkKey(scratch[:0], hash, o.Info.Version, 0))
	return o
}

// maySend reports whether the kernel might be able to send a small object's chunk from the file. If the result is
// false, the caller reads the chunk's bytes together with the records' headers, in one request to the disk.
func (g *segment) maySend(chunk location) bool {
	return chunk.payload >= object.BlockBytes && !g.lacksPage(int64(chunk.offset)+object.BlockBytes/2)
}

// readSlot reads a small object's info record and chunk record with one read. If isHeaderOnly is set, it leaves out the
// chunk's payload. The result o holds the info, and the result chunk holds the raw bytes of the chunk's record.
// readSlot also stores the chunk's parsed header in f. o is nil if either record is not the requested one.
func readSlot(f *found, key []byte, at *located, isHeaderOnly bool) (o *Hit, chunk []byte) {
	gap := int64(at.chunk.offset) - int64(at.info.offset)
	n := gap + int64(headerBytes(len(key), at.chunk.payload))
	if o = newHit(n + int64(at.chunk.payload)); !isHeaderOnly {
		n += int64(at.chunk.payload)
	}
	b := o.buffer[:min(n, max(f.seg.size.Load()-int64(at.info.offset), 0))]
	if int64(len(b)) <= gap || f.seg.readCached(b, int64(at.info.offset)) != nil ||
		!o.parseInfo(b[:gap], key, at) || !o.parseChunkHeader(b[gap:], key, f) {
		o.Release()
		return nil, nil
	}
	return o, b[gap:]
}

// openSmall sets o.File if the kernel may send the whole object from the file. Otherwise it reads the bytes into o.Body
// and verifies them, so that the next hit can be sent from the file. It returns false if the bytes are damaged.
func (r *reader) openSmall(o *Hit, h *head, f *found) bool {
	if h.start+o.Info.Size > f.seg.size.Load() || o.Info.Size > int64(len(o.buffer)) || !f.seg.retain() {
		return false
	}
	o.File = &Chunk{reader: r, ix: f.ix, seg: f.seg, head: h}
	return o.File.Span(0, o.Info.Size).Length == o.Info.Size || o.Load() == nil
}

// parseInfo decodes an info record into o.Info. at is the record's cached index entry. It reports whether the record is
// intact and belongs to the key.
func (o *Hit) parseInfo(record, key []byte, at *located) bool {
	h, payload, ok := parseRecord(record, key, at.info.segment)
	if !ok || h.kind != kindInfo {
		return false
	}
	var err error
	if o.Info, err = object.DecodeInfo(payload); err != nil || o.Info.Version != h.version {
		return false
	}
	o.Info.Validated, o.Info.PurgeIndex = at.info.validated, at.info.purgeIndex
	return true
}

// parseChunkHeader parses the header of a small object's chunk record, and stores the header in f. It reports whether
// the record belongs to the key and holds the whole object that o.Info describes.
func (o *Hit) parseChunkHeader(record, key []byte, f *found) bool {
	h, err := parseHeader(record)
	f.h, f.at.payload, o.PurgeIndex = h, h.payload, h.purgeIndex
	return err == nil && h.segment == f.seg.id && bytes.Equal(h.key, key) && h.kind == kindChunk && h.chunk == 0 &&
		h.version == o.Info.Version && int64(h.payload) == o.Info.Size
}

// takeBody sets Body to the payload of a record with the header h, and reports whether the payload matches its
// checksums.
func (o *Hit) takeBody(record []byte, h *header) bool {
	if h.recordBytes() > int64(len(record)) {
		return false
	}
	o.Body = record[h.bytes():h.recordBytes():h.recordBytes()]
	return h.matches(o.Body)
}

// parseRecord parses the whole record at the start of b. It returns false unless the record is intact, belongs to the
// given key, and was written to the given segment.
func parseRecord(b, key []byte, segment uint64) (h header, payload []byte, ok bool) {
	h, err := parseHeader(b)
	if err != nil || h.segment != segment || h.recordBytes() > int64(len(b)) || !bytes.Equal(h.key, key) {
		return h, nil, false
	}
	payload = b[h.bytes():h.recordBytes():h.recordBytes()]
	return h, payload, h.matches(payload)
}
