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
// A stream's appends are serialised, and the records of one append are indexed before the next begins. So a segment has
// no gaps, except for a failed write at its end. Readers never lock a stream.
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

// append writes the first of some new records to one stream of the given group, normally to.first, and returns their
// number. If they begin with a large chunk and to.first is already writing a large chunk, append uses a free stream
// from to.further instead of waiting.
func (w *writer) append(to *lanes, records []*newRecord) (int, error) {
	isLargeChunk := records[0].h.kind == kindChunk && records[0].h.payload > HotMax
	var lane *stream
	if isLargeChunk && len(to.further) > 0 {
		if to.isBusy.CompareAndSwap(false, true) {
			defer to.isBusy.Store(false)
		} else {
			lane = to.lockFree()
		}
	}
	if lane != nil {
		count, err := w.appendNew(lane, records)
		lane.mu.Unlock()
		if !errors.Is(err, errNoRoom) {
			return count, err
		}
	}
	to.first.mu.Lock()
	defer to.first.mu.Unlock()
	return w.appendNew(&to.first, records)
}

// appendNew writes and indexes the first of some new records (see fitting), and returns their number. The caller holds
// the stream's lock.
func (w *writer) appendNew(to *stream, records []*newRecord) (int, error) {
	ix, r := w.db.usable(), records[0]
	if ix == nil {
		return 0, errIndexClosed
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
		return 0, err
	}
	records = fitting(records, w.space.segmentBytes-to.seg.size.Load())
	if err := w.write(ix, to, records); err != nil {
		return 0, err
	}
	defer w.db.lockAll(records)()
	return len(records), w.index(ix, to, records)
}

// fitting returns the records that can be written together with the first one, in room bytes. They end before a chunk
// that does not follow its info, because that info may have to be copied first (see bringInfoNear).
func fitting(records []*newRecord, room int64) []*newRecord {
	for i, r := range records {
		room -= r.h.recordBytes()
		if i > 0 && (room < 0 || r.h.kind == kindChunk && !r.follows(records[i-1])) {
			return records[:i]
		}
	}
	return records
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
	if err := w.writeAndIndex(ix, to, r); err != nil {
		return nil, location{}, err
	}
	return to.seg, r.placed, nil
}

// writeAndIndex writes a record and points the index to it. The caller holds the stream's lock and the entry's stripe
// lock.
func (w *writer) writeAndIndex(ix *index, to *stream, r *newRecord) error {
	records := []*newRecord{r}
	if err := w.write(ix, to, records); err != nil {
		return err
	}
	return w.index(ix, to, records)
}

// write writes records to the stream's segment, which has room for them. After a failure, the stream appends nothing
// more to that segment. The caller holds the stream's lock.
func (w *writer) write(ix *index, to *stream, records []*newRecord) error {
	seg, bytes := to.seg, bytesOf(records)
	began := w.pace.begin()
	giveUp := func() error {
		if w.pace.look(seg.volume, began); w.space.avoids(seg.volume) {
			return errLimps
		}
		return nil
	}
	var err error
	offDisk := w.pace.run(func() { err = seg.write(records, giveUp) })
	w.pace.end(seg.volume, began, offDisk, bytes)
	if err != nil {
		defer to.end()
		// Some records may be whole in the file. Move the tail behind them, or recovery could bring back an info that
		// has been dropped since. Ignore the error: a failed index keeps such drops queued.
		if len(records) > 1 {
			_ = ix.set(nil, w.tailOf(to, bytes))
		}
		return errors.Join(err, w.segments.discardEmpty(seg))
	}
	// Tell the verifier that this append has changed the file's size and change time, so that the segment's records can
	// soon be sent directly from the file again. A record smaller than a block is never sent that way itself, but its
	// append must be reported too if the verifier already tracks the file for earlier, larger records.
	if bytes >= object.BlockBytes || seg.state.Load() != nil {
		w.verifier.observeAppend(seg)
	}
	seg.use.Wrote(w.popularity.now())
	seg.size.Add(bytes)
	return nil
}

// tailOf returns the position that lies n bytes behind the last record of a stream. It returns nil unless the stream is
// the active one.
func (w *writer) tailOf(s *stream, n int64) *tail {
	if s != w.active() {
		return nil
	}
	return &tail{segment: s.seg.id, end: uint32(s.seg.size.Load() + n)}
}

// index makes the index point to records that were just written, with one commit. The caller holds the stream's lock
// and the entries' stripe locks.
func (w *writer) index(ix *index, to *stream, records []*newRecord) error {
	entries, b := to.entries[:0], to.entryBytes[:0]
	for _, r := range records {
		key := r.entryKey(b)
		both := r.entryValue(key)
		entries, b = append(entries, indexEntry{both[len(b):len(key)], both[len(key):]}), both
	}
	to.entries, to.entryBytes = entries, b
	if err := ix.set(entries, w.tailOf(to, 0)); err != nil {
		return err
	}
	for i, e := range entries {
		ix.cacheLocation(e.key, &records[i].h, e.value)
	}
	return nil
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
	return w.writeAndIndex(ix, to, info)
}
