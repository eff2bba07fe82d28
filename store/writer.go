package store

import (
	"errors"

	"rookery/internal/object"
)

// errNoRoom means that a stream's segment is full, and that no new segment fits into the capacity until an old segment
// is evicted.
var errNoRoom = errors.New("no room for another segment")

// errLimps means that a disk gets no records because it is far slower than the others.
var errLimps = errors.New("its writes take more than " + limpsAfter.String())

// writer is the part of the store that appends records to its streams, and indexes them. It never evicts: without room
// it returns errNoRoom.
//
// A stream's appends are serialised, and each record is indexed before the next one is written. So a segment has no
// gaps, except for a failed write at its end. Readers never lock a stream.
//
// The index stores a position called the tail. The tail belongs to one stream, the active stream (see the method
// active), and says up to where that stream's records are indexed. After a crash, recovery replays the records after
// the tail: it indexes them again, in the order of their segment ids.
//
// The other streams may hold copies of older records, and a replayed copy could override a newer record with the same
// index key. So the segments of the other streams get ids below the tail (segmentids.go), and are not replayed. If a
// crash loses the index entries of records in those segments, the records are misses.
type writer struct {
	db         *database
	segments   *segments
	verifier   *verifier
	space      *space
	popularity *popularity
	counts     *counters
	pace       *pace

	// probation takes new records, which are evicted early unless they are read. Its first stream is the active stream.
	probation *lanes
	// main takes the records that are expected to be read again, and the copies that evictions make.
	main *lanes
	// kept takes the copies of the records that reserves keep.
	kept stream
	ids  segmentIDs
}

func (w *writer) active() *stream { return &w.probation.first }

func (w *writer) streams() []*stream {
	return append(append(w.probation.all(), w.main.all()...), &w.kept)
}

// seal waits for running writes, and ends the open segment of each stream.
func (w *writer) seal() {
	for _, one := range w.streams() {
		one.seal()
	}
}

// append writes a new record to one stream of the given group, normally to.first. If the record is a large chunk and
// to.first is already writing a large chunk, append uses a free stream from to.further instead of waiting.
func (w *writer) append(to *lanes, r *newRecord) error {
	isLargeChunk := r.h.kind == kindChunk && r.h.payload > HotMax
	var lane *stream
	if isLargeChunk && len(to.further) > 0 {
		if to.isBusy.CompareAndSwap(false, true) {
			defer to.isBusy.Store(false)
		} else {
			lane = to.lockFree()
		}
	}
	if lane != nil {
		err := w.appendNew(lane, r)
		lane.mu.Unlock()
		if !errors.Is(err, errNoRoom) {
			return err
		}
	}
	to.first.mu.Lock()
	defer to.first.mu.Unlock()
	return w.appendNew(&to.first, r)
}

// appendNew writes and indexes a new record. The caller holds the stream's lock.
func (w *writer) appendNew(to *stream, r *newRecord) error {
	ix := w.db.usable()
	if ix == nil {
		return errIndexClosed
	}
	entryKey, room := r.entryKey(make([]byte, 0, maxEntryKey)), r.h.recordBytes()
	isSmall := r.h.kind == kindChunk && r.h.size <= HotMax && isInSlots(entryKey) &&
		room+nearBytes <= w.space.segmentBytes
	if isSmall {
		room += nearBytes
	}
	err := w.fit(ix, to, room)
	if err == nil && isSmall {
		err = w.bringInfoNear(ix, to, entryKey, &r.h)
	}
	if err != nil {
		return err
	}
	at, err := w.write(to, r)
	if err != nil {
		return err
	}
	mu := w.db.stripe(entryKey)
	mu.Lock()
	defer mu.Unlock()
	return w.index(ix, to, r, at)
}

// appendCopy writes a copy of a record, and returns the copy's segment and location. If the index no longer points to
// the original, it writes nothing and returns a nil segment.
func (w *writer) appendCopy(ix *index, to *stream, r *newRecord, original location) (*segment, location, error) {
	to.mu.Lock()
	defer to.mu.Unlock()
	if w.db.usable() != ix {
		return nil, location{}, errIndexClosed
	}
	if err := w.fit(ix, to, r.h.recordBytes()); err != nil {
		return nil, location{}, err
	}
	entryKey := r.entryKey(make([]byte, 0, maxEntryKey))
	mu := w.db.stripe(entryKey)
	mu.Lock()
	defer mu.Unlock()
	value, err := ix.get(make([]byte, 0, maxEntryBytes), entryKey)
	if err != nil && !errors.Is(err, errAbsent) {
		return nil, location{}, err
	}
	if now, err := parseLocation(value); err != nil || !now.same(original) {
		return nil, location{}, nil
	}
	// Ignore the error: parsing fails for a chunk's entry, but only an info's record needs r.info.
	r.info, _ = parseInfoEntry(value)
	at, err := w.writeAndIndex(ix, to, r)
	if err != nil {
		return nil, at, err
	}
	return to.seg, at, nil
}

// writeAndIndex writes a record and points the index to it. The caller holds the stream's lock and the entry's stripe
// lock.
func (w *writer) writeAndIndex(ix *index, to *stream, r *newRecord) (location, error) {
	at, err := w.write(to, r)
	if err != nil {
		return at, err
	}
	return at, w.index(ix, to, r, at)
}

// write writes a record to the stream's segment, which has room for it. After a failure, the stream appends nothing
// more to that segment. The caller holds the stream's lock.
func (w *writer) write(to *stream, r *newRecord) (location, error) {
	seg, h := to.seg, &r.h
	at := location{segment: seg.id, offset: uint32(seg.size.Load()), payload: h.payload}
	began := w.pace.begin()
	giveUp := func() error {
		if w.pace.look(seg.volume, began); w.space.avoids(seg.volume) {
			return errLimps
		}
		return nil
	}
	var err error
	offDisk := w.pace.run(func() { err = seg.write(h, r.payload, giveUp) })
	w.pace.end(seg.volume, began, offDisk, h.recordBytes())
	if err != nil {
		defer to.end()
		return at, errors.Join(err, w.segments.discardEmpty(seg))
	}
	// Tell the verifier that this append has changed the file's size and change time, so that the segment's records can
	// soon be sent directly from the file again. A record smaller than a block is never sent that way itself, but its
	// append must be reported too if the verifier already tracks the file for earlier, larger records.
	if h.payload >= object.BlockBytes || seg.state.Load() != nil {
		w.verifier.observeAppend(seg)
	}
	seg.use.Wrote(w.popularity.now())
	seg.size.Add(h.recordBytes())
	return at, nil
}

// index makes the index point to a record that was just written. The caller holds the stream's lock and the entry's
// stripe lock.
func (w *writer) index(ix *index, to *stream, r *newRecord, at location) (err error) {
	entryKey, value := r.entryKey(make([]byte, 0, maxEntryKey)), r.entry(make([]byte, 0, maxEntryBytes), at)
	if to == w.active() {
		err = ix.set(entryKey, value, tail{segment: at.segment, end: uint32(to.seg.size.Load())})
	} else {
		err = ix.update(entryKey, value)
	}
	if err == nil {
		ix.cacheLocation(entryKey, &r.h, value)
	}
	return err
}

// bringInfoNear keeps a small object's info close to its chunk, so that one read gets both records. It is called just
// before the chunk is appended. If the info is not within nearBytes of the end of the stream's segment, bringInfoNear
// appends a copy of the info. The caller holds the stream's lock, and the stream's segment has room for the info and
// the chunk.
func (w *writer) bringInfoNear(ix *index, to *stream, entryKey []byte, chunk *header) error {
	// The info's index entry has the same lock as the chunk's, because both belong to one object.
	mu := w.db.stripe(entryKey)
	mu.Lock()
	defer mu.Unlock()
	at, _, ok := ix.locations.get(entryKey)
	isNear := ok && at.info.segment == to.seg.id && to.seg.size.Load()-int64(at.info.offset) <= nearBytes
	if !ok || isNear {
		return nil
	}
	buf := getBuffer()
	defer buffers.Put(buf)
	var f found
	key := infoKey(make([]byte, 0, infoKeyBytes), hashOf(entryKey))
	if !w.segments.readCached(&f, &at.info, key, chunk.key, buf[:maxHeaderBytes]) {
		return nil
	}
	defer w.segments.release(f.seg)
	info := &newRecord{h: f.h, hash: hashOf(entryKey), payload: buf[maxHeaderBytes:][:f.h.payload], info: at.info}
	if f.h.version != chunk.version || f.h.recordBytes() > nearBytes ||
		f.seg.readPayload(f.at, &f.h, info.payload) != nil {
		return nil
	}
	w.counts.written.Add(int(f.h.recordBytes()))
	_, err := w.writeAndIndex(ix, to, info)
	return err
}
