package store

import (
	"errors"
	"fmt"

	"rookery/internal/object"
)

// keepHeads caches the heads of an object's info and, if the object is small, of its chunk. A revalidation looks up
// both several times, and S3 clients cause one for each read.
func (r *reader) keepHeads(key object.Key) {
	if info, ok := r.info(key, true); ok && 0 < info.Size && info.Size <= HotMax {
		if c, err := r.reopen(key, info.Version, 0, true); err == nil {
			r.segments.release(c.seg)
		}
	}
}

// info reads and verifies the key's info. It caches the record's head if the object is large, or if isKept is set.
func (r *reader) info(key object.Key, isKept bool) (object.Info, bool) {
	ix := r.db.readable()
	if ix == nil {
		return object.Info{}, false
	}
	var keys [512]byte
	canonical, hash := appendKey(keys[:0], key)
	var scratch [maxEntryKey]byte
	entryKey := infoKey(scratch[:0], hash)
	if h, seg := r.recall(ix, entryKey, key); h != nil {
		r.popularity.countRead(seg, h.at, entryKey)
		r.segments.release(seg)
		return *h.info, true
	}
	since := ix.heads.changes(entryKey)
	buf := getBuffer()
	defer buffers.Put(buf)
	f, err := r.lookup(ix, entryKey, canonical, buf[:maxHeaderBytes])
	if err != nil {
		return object.Info{}, false
	}
	defer r.segments.release(f.seg)
	r.popularity.countRead(f.seg, f.at, entryKey)
	info, err := f.info(buf[maxHeaderBytes:])
	if err != nil {
		_ = r.badRecord(&f, entryKey, err) // badRecord counts the error in a metric
		return object.Info{}, false
	}
	if isKept || info.Size > HotMax {
		h := newHead(entryKey, key, &f)
		h.info = new(info)
		ix.heads.put(entryKey, h, since)
	}
	return info, true
}

// info reads and verifies the info of a record that reader.lookup has found. It reads the payload into buf.
func (f *found) info(buf []byte) (object.Info, error) {
	entry, err := parseInfoEntry(f.value[:])
	if err != nil || f.h.kind != kindInfo || f.h.version != entry.version {
		return object.Info{}, errNoRecord
	}
	payload := buf[:f.h.payload]
	if err := f.seg.readCached(payload, int64(f.at.offset)+int64(f.h.bytes())); err != nil {
		return object.Info{}, err
	}
	if !f.h.matches(payload) {
		return object.Info{}, errBadBlock
	}
	info, err := object.DecodeInfo(payload)
	if err != nil || info.Version != entry.version {
		return object.Info{}, errNoRecord
	}
	info.Validated, info.PurgeIndex = entry.validated, entry.purgeIndex
	return info, nil
}

// infoEntry returns the index entry of an info. The error is ErrMiss if there is none, and ErrFull if the index cannot
// be read.
func (r *reader) infoEntry(hash object.Hash) (infoEntry, error) {
	ix := r.db.readable()
	if ix == nil {
		return infoEntry{}, fmt.Errorf("%w: %w", ErrFull, errIndexClosed)
	}
	entryKey := infoKey(make([]byte, 0, maxEntryKey), hash)
	if e, ok := ix.heads.infoEntry(entryKey); ok {
		return e, nil
	}
	value, err := r.entry(ix, make([]byte, 0, maxEntryBytes), entryKey)
	if err != nil && !errors.Is(err, errAbsent) {
		return infoEntry{}, fmt.Errorf("%w: %w", ErrFull, err)
	}
	e, err := parseInfoEntry(value)
	if err != nil {
		return infoEntry{}, ErrMiss
	}
	return e, nil
}

// indexed returns the location of a chunk or block run. It returns false if the index has no entry for the record, or
// if the record's segment no longer exists.
func (r *reader) indexed(hash object.Hash, v object.Version, number uint32) (location, bool) {
	ix := r.db.readable()
	if ix == nil {
		return location{}, false
	}
	var keys [maxEntryKey]byte
	entryKey := chunkKey(keys[:0], hash, v, number)
	if h := ix.heads.byEntry(entryKey); h != nil {
		return h.at, r.segments.has(h.at.segment)
	}
	var values [maxEntryBytes]byte
	value, err := r.entry(ix, values[:0], entryKey)
	if err != nil {
		return location{}, false
	}
	at, err := parseLocation(value)
	return at, err == nil && r.segments.has(at.segment)
}

// open opens a chunk or block run, and counts the read for the eviction policy. Every error is an ErrMiss.
func (r *reader) open(key object.Key, v object.Version, number uint32) (*Chunk, error) {
	c, err := r.reopen(key, v, number, false)
	if err == nil {
		r.popularity.countRead(c.seg, c.at, c.entry[:])
	}
	return c, err
}

// reopen opens a chunk or block run without counting the read for the eviction policy. isKept is as for the
// method info. Every error is an ErrMiss.
func (r *reader) reopen(key object.Key, v object.Version, number uint32, isKept bool) (*Chunk, error) {
	ix := r.db.readable()
	if ix == nil {
		return nil, fmt.Errorf("%w: %w", ErrMiss, errIndexClosed)
	}
	var keys [512]byte
	canonical, hash := appendKey(keys[:0], key)
	var scratch [maxEntryKey]byte
	entryKey := chunkKey(scratch[:0], hash, v, number)
	if h, seg := r.recall(ix, entryKey, key); h != nil {
		return &Chunk{reader: r, ix: ix, seg: seg, head: h}, nil
	}
	since := ix.heads.changes(entryKey)
	buf := getBuffer()
	defer buffers.Put(buf)
	f, err := r.lookup(ix, entryKey, canonical, buf[:maxHeaderBytes])
	if err != nil {
		return nil, err
	}
	if f.h.kind != kindChunk || f.h.version != v || f.h.chunk != number || !f.h.hasValidLength() {
		err := r.badRecord(&f, entryKey, errNoRecord)
		r.segments.release(f.seg)
		return nil, err
	}
	h := newHead(entryKey, key, &f)
	if isKept || h.size > HotMax {
		ix.heads.put(entryKey, h, since)
	}
	return &Chunk{reader: r, ix: ix, seg: f.seg, head: h}, nil
}
