package store

// This file creates a stream's next segment, and assigns its id.

// idsAside is how many segment ids are set aside at a time for the streams other than writer.active. The segments of
// those streams need ids below the index's tail, so that recovery does not replay them (see writer).
const idsAside = 1024

// segmentIDs allocates the ids of new segments. The lock of the stream writer.active guards all fields.
type segmentIDs struct {
	last uint64 // the highest id that was ever used or set aside
	// The ids in [next, end) were set aside and are still unused. The field named "of" is the index for which they were
	// set aside; the ids are all lower than the segment id in that index's tail.
	of        *index
	next, end uint64
}

// left returns how many unused ids remain of those that were set aside for the index ix.
func (s *segmentIDs) left(ix *index) uint64 {
	if s.of != ix {
		return 0
	}
	return s.end - s.next
}

// lastID returns the highest segment id that was ever used.
func (w *writer) lastID() uint64 {
	w.active().mu.Lock()
	defer w.active().mu.Unlock()
	return w.ids.last
}

// continueAfter records that a segment id was used, so that new segments get higher ones.
func (w *writer) continueAfter(id uint64) {
	w.active().mu.Lock()
	defer w.active().mu.Unlock()
	w.ids.last = max(w.ids.last, id)
}

// prepare creates a new segment for the active stream, unless its current segment still has room.
func (w *writer) prepare(ix *index) error {
	w.active().mu.Lock()
	defer w.active().mu.Unlock()
	return w.fit(ix, w.active(), 1)
}

// fit makes sure that a stream's segment has room for n bytes, and creates a new segment if necessary. It returns
// errNoRoom if there is no room for a new segment. The caller holds the stream's lock.
func (w *writer) fit(ix *index, to *stream, n int64) error {
	if seg := to.seg; seg != nil && seg.size.Load()+n <= w.space.segmentBytes && !w.space.avoids(seg.volume) {
		return nil
	}
	to.end()
	if to != w.active() {
		w.active().mu.Lock()
		defer w.active().mu.Unlock()
	}
	v := w.space.emptiest()
	if v == nil {
		return errNoRoom
	}
	mayUseSpareRoom := to == &w.kept // the spare room is only for copies of reserved records
	if w.space.room() == 0 && !mayUseSpareRoom {
		return errNoRoom
	}
	id, err := w.nextID(ix, to, v)
	if err != nil {
		return err
	}
	seg, err := w.segments.create(v, id)
	if err != nil {
		return err
	}
	seg.use.Begin(seg.bytes, w.popularity.now(), to.isMain)
	seg.isOpen.Store(true)
	to.seg = seg
	w.segments.add(seg)
	return nil
}

// nextID returns the id for a stream's next segment, which will be created on disk v. The streams other than the active
// one take their ids from a range that was set aside. Setting a new range aside ends the active stream's segment, so
// nextID does that before the old range is used up, at a time when the active stream needs a new segment anyway. The
// caller holds the active stream's lock.
func (w *writer) nextID(ix *index, to *stream, v *volume) (uint64, error) {
	ids, isActive := &w.ids, to == w.active()
	left := ids.left(ix)
	refillsEarly := isActive && left < idsAside/2
	if left == 0 || refillsEarly {
		w.active().end()
		first := ids.last + 1
		if err := w.claim(ix, first+idsAside); err != nil {
			return 0, err
		}
		ids.of, ids.next, ids.end = ix, first, first+idsAside
	}
	switch {
	case !isActive:
		ids.next++
		return ids.next - 1, nil
	case v.isExtra(): // record the id in the index, so that a later process without this disk does not reuse it
		err := w.claim(ix, ids.last+1)
		return ids.last, err
	}
	ids.last++
	return ids.last, nil
}

// claim records that the ids up to id are taken. It moves the index's tail (the position from which recovery replays)
// to the start of that segment, and syncs the index. The caller holds the lock of the active stream, which must have no
// segment.
func (w *writer) claim(ix *index, id uint64) error {
	w.ids.last = id
	return ix.setTail(tail{segment: id})
}
