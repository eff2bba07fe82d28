package store

// This file creates a stream's next segment, and assigns its id.

// idsAside is how many segment ids are set aside at a time for the streams other than writer.active. After a crash,
// recovery replays the segments from a stored id (the index's tail) onwards, and it must not replay the segments of
// those streams (see writer). Ids that were set aside in advance are below the tail, so recovery skips them.
const idsAside = 1024

// segmentIDs allocates the ids of new segments. The lock of the stream writer.active guards all fields.
type segmentIDs struct {
	last uint64 // the highest id that was ever used or set aside
	// The ids in [next, end) were set aside and are still unused. They are valid only for the index in the field "of".
	// All of them are lower than the segment id in that index's tail (the position from which recovery replays).
	of        *index
	next, end uint64
}

// left returns how many of the ids that were set aside for the index ix are still unused.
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
	// The spare room (space.spare) is held back for copies of reserved records, so only their stream may use it.
	mayUseSpareRoom := to == &w.kept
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

// nextID returns the id for a stream's next segment, which will be created on disk v. The caller holds the lock of the
// active stream (writer.active).
//
// All other streams take their ids from a range that was set aside. Setting a new range aside ends the active stream's
// segment, even if that segment is not full. To avoid that waste, nextID renews the range early, when the active stream
// needs a new segment anyway.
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
	case v.isExtra():
		// Record the id in the index. Otherwise a later process that runs without this disk would not see the segment,
		// and could reuse its id.
		err := w.claim(ix, ids.last+1)
		return ids.last, err
	}
	ids.last++
	return ids.last, nil
}

// claim records that all segment ids up to and including id are in use. It moves the index's tail (the position from
// which recovery replays) to the start of the segment with that id, and syncs the index. The caller holds the lock of
// the active stream, which must have no open segment.
func (w *writer) claim(ix *index, id uint64) error {
	w.ids.last = id
	return ix.setTail(tail{segment: id})
}
