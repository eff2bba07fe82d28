package store

import (
	"errors"

	"rookery/internal/object"
)

// errNoRoom means that the active segment is full, and that the capacity has no room for a new one
// until an old one is reclaimed.
var errNoRoom = errors.New("no room for another segment")

// writer is the part of the store that appends records to the active segment, and gives new segments their ids. It
// never evicts: without room it returns errNoRoom.
//
// Appends are serialised, and each record is indexed before the next one is written. So a segment has no gaps, except
// for a failed write at its end, and the index is never ahead of its tail. For this reason mu is held while bytes are
// written. Readers never lock it.
type writer struct {
	db         *database
	segments   *segments
	verifier   *verifier
	space      *space
	popularity *popularity // its clock starts the read rate of a full segment
	counts     *counters

	mu       ioLock
	active   *segment // nil if the next append must create one
	last     uint64   // the highest segment id ever used
	reserved uint64   // the id of the next segment for copies, or 0
	aside    idRange  // for the copies of reserves
	skipped  uint64   // how many ids just before the active segment's are still free for lanes
}

// seal ends the active segment. The next append creates a new one.
func (w *writer) seal() {
	w.mu.Lock()
	w.active = nil
	w.mu.Unlock()
}

// activeID returns the id of the active segment, or 0.
func (w *writer) activeID() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.active == nil {
		return 0
	}
	return w.active.id
}

// lastID returns the highest segment id that was ever used.
func (w *writer) lastID() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// continueAfter records that a segment id was used, so that new segments get higher ones.
func (w *writer) continueAfter(id uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = max(w.last, id)
}

// prepare creates a new segment unless the active one has room for another byte.
func (w *writer) prepare() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fit(1)
}

// entryOf appends the index entry of a record at a location to dst.
type entryOf func(dst []byte, at location) []byte

// lockAndAppend appends a record and updates the index entry to point to it, under the entry's stripe lock.
func (w *writer) lockAndAppend(entryKey []byte, h *header, payload []byte, entry entryOf) error {
	ix := w.db.usable()
	if ix == nil {
		return errIndexClosed
	}
	mu := w.db.stripe(entryKey)
	mu.Lock()
	defer mu.Unlock()
	return w.append(ix, entryKey, h, payload, entry)
}

// append is lockAndAppend for callers that already hold the stripe lock.
func (w *writer) append(ix *index, entryKey []byte, h *header, payload []byte, entry entryOf) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.db.index.Load() != ix {
		return errIndexClosed // it is being reopened, which reads the segments
	}
	if err := w.fit(h.recordBytes()); err != nil {
		return err
	}
	if err := w.bringInfoNear(ix, entryKey, h); err != nil {
		return err
	}
	return w.appendActive(ix, entryKey, h, payload, entry)
}

// appendActive writes a record to the active segment, which has room for it, and indexes it. The caller holds the
// entry's stripe lock and mu.
func (w *writer) appendActive(ix *index, entryKey []byte, h *header, payload []byte, entry entryOf) error {
	seg := w.active
	at := location{segment: seg.id, offset: uint32(seg.size.Load()), payload: h.payload}
	if err := seg.write(h, payload); err != nil {
		w.active = nil
		return errors.Join(err, w.segments.discardEmpty(seg))
	}
	// Smaller records are never sent from their file, but they change it for the larger ones before them.
	if h.payload >= object.BlockBytes || seg.state.Load() != nil {
		w.verifier.observeAppend(seg)
	}
	seg.count(h)
	end := seg.size.Add(h.recordBytes())
	var scratch [maxEntryBytes]byte
	value := entry(scratch[:0], at)
	if err := ix.set(entryKey, value, tail{segment: seg.id, end: uint32(end)}); err != nil {
		return err
	}
	ix.cacheLocation(entryKey, h, value)
	return nil
}

// fit makes sure that the active segment has room for n bytes. If it has not, fit creates a new
// segment, or returns errNoRoom. The caller holds mu.
func (w *writer) fit(n int64) error {
	if w.active != nil && w.active.size.Load()+n <= w.space.segmentBytes {
		return nil
	}
	if w.active != nil {
		w.active.reads.begin(w.popularity.now())
	}
	w.active = nil
	skipped := 2 * uint64(laneCount(w.space)) // a lane fills segments about as fast as the writer
	v, id := w.space.emptiest(), w.last+skipped+1
	if v == nil || w.space.room() == 0 {
		return errNoRoom
	}
	if v.isExtra() {
		if err := w.claim(id); err != nil {
			return err
		}
	}
	seg, err := w.segments.create(v, id)
	if err != nil {
		return err
	}
	w.last, w.active, w.skipped = id, seg, skipped
	w.segments.add(seg)
	return nil
}

// claim moves the tail to the start of a segment that an extra disk is about to get, and syncs it. So the id is never
// used again, even by a process that does not see that disk. The caller holds mu.
func (w *writer) claim(id uint64) error {
	ix := w.db.usable()
	if ix == nil {
		return errIndexClosed
	}
	w.last = id
	return ix.setTail(tail{segment: id})
}

// createBeforeTail creates a segment whose id is lower than that of the active segment. It reserves the id first, and
// returns nil until a later segment has its first record. copies.go says why.
func (w *writer) createBeforeTail() (*segment, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reserved == 0 {
		w.last++
		w.reserved = w.last
	}
	if w.active == nil || w.active.id < w.reserved || w.active.size.Load() == 0 {
		return nil, nil
	}
	v := w.space.emptiest()
	if v == nil {
		return nil, nil
	}
	seg, err := w.segments.create(v, w.reserved)
	w.reserved = 0
	if err != nil {
		return nil, err
	}
	seg.reads.begin(w.popularity.now())
	w.segments.add(seg)
	return seg, nil
}

// bringInfoNear prepares the append of a record to the active segment. If it is the chunk of a small
// object, and other records were written after the object's info, bringInfoNear writes the info again. The
// caller holds the entry's stripe lock, which also covers the info, and mu.
func (w *writer) bringInfoNear(ix *index, entryKey []byte, chunk *header) error {
	if chunk.kind != kindChunk || chunk.size > HotMax || !isInSlots(entryKey) {
		return nil
	}
	at, _, ok := ix.locations.get(entryKey)
	active := w.active
	if !ok || at.info.segment == active.id && active.size.Load()-int64(at.info.offset) <= nearBytes {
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
	payload, both := buf[maxHeaderBytes:][:f.h.payload], f.h.recordBytes()+chunk.recordBytes()
	if f.h.version != chunk.version || f.h.recordBytes() > nearBytes || both > w.space.segmentBytes ||
		f.seg.readPayload(f.at, &f.h, payload) != nil {
		return nil
	}
	if err := w.fit(both); err != nil {
		return err
	}
	w.counts.written.Add(int(f.h.recordBytes()))
	return w.appendActive(ix, key, &f.h, payload, func(dst []byte, to location) []byte {
		return relocate(dst, f.value[:], to)
	})
}
