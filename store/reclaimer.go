package store

import (
	"errors"
	"io/fs"
	"log/slog"
)

// reclaimer is the part of the store that frees space. It evicts the segment with the fewest recent reads (see
// readRate). A segment that is too new to have reads counts as if it had some, depending on how often new chunks were
// read before. So a scan does not evict popular objects, and new objects replace those that nobody reads any more.
// After a start there are no counts yet, and the oldest segment is evicted. Loops have other rules (loop.go).
//
// The segment's most requested records, and those in a Window or a Reserve, are copied to another segment first. The
// reclaimer has no goroutine: callers that need room do the work, one at a time.
type reclaimer struct {
	db         *database
	segments   *segments
	space      *space
	writer     *writer
	popularity *popularity
	hot        *hotSet
	windows    *windows
	reserves   *reserves
	liveness   liveness
	counts     *counters
	log        *slog.Logger

	budget reinsertBudget

	mu      ioLock   // held while a segment is reclaimed, and by whilePaused
	copies  *segment // the open segment for copies, or nil
	kept    *segment // the same for the copies of reserves
	inLoop  bool     // the last victim was chosen by the rules of loop.go
	passing passingRoom
	only    *volume // the disk that must lose a segment, or nil
}

// makeRoom reclaims segments until there is room for a new one. It reports whether there is room
// now.
func (r *reclaimer) makeRoom() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reclaimUntilRoom()
	return r.space.hasRoom()
}

// makeRoomIfIdle is makeRoom for callers that do not need the room yet. It does not wait for another reclaim.
func (r *reclaimer) makeRoomIfIdle() {
	if !r.space.hasRoom() && r.mu.TryLock() {
		r.reclaimUntilRoom()
		r.mu.Unlock()
	}
}

// whilePaused calls change while no segment is being reclaimed or open for copies, so that change may read and delete
// any segment. If change succeeds, whilePaused makes room.
func (r *reclaimer) whilePaused(change func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.copies, r.kept = nil, nil
	if err := change(); err != nil {
		return err
	}
	r.reclaimUntilRoom()
	return nil
}

// reclaimUntilRoom is makeRoom for callers that already hold mu.
func (r *reclaimer) reclaimUntilRoom() {
	for !r.space.hasRoom() {
		if !r.reclaimOne() {
			return
		}
		if err := r.openCopies(); err != nil {
			r.counts.writeErrors.Inc()
			r.log.Warn("creating a segment for copies failed", "error", err)
			return
		}
	}
}

// reclaimAny reclaims one segment of the home disk, even if there is room for a new one.
func (r *reclaimer) reclaimAny() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.only = r.space.home()
	defer func() { r.only = nil }()
	return r.reclaimOne()
}

// reclaimOne removes the segment that victim chooses. It copies the segment's most requested
// records forward, within the budget, deletes the other index entries, and deletes the file.
// Readers that have the file open can continue, and its bytes count against the capacity until the
// last of them closes it. reclaimOne reports whether a segment was removed. The caller holds mu.
func (r *reclaimer) reclaimOne() bool {
	seg := r.victim()
	if seg == nil {
		return false
	}
	if ix := r.db.usable(); ix != nil {
		kept := r.kept
		r.retireAll(ix, seg)
		r.settleReserves(ix, seg, kept, r.kept)
	}
	if err := r.segments.unlink(seg); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.counts.writeErrors.Inc()
		r.log.Warn("deleting a segment failed", "segment", seg.path, "error", err)
		return false
	}
	r.counts.reclaimed.Add(int(seg.bytes))
	r.segments.removeDeleted(seg)
	return true
}

// retired is a record of the segment that is being reclaimed.
type retired struct {
	ix       *index
	seg      *segment
	entryKey []byte
	at       location
	h        *header
}

// retireAll copies each record of a segment forward or deletes its index entry. After an error some
// entries remain whose records no longer exist. They are misses, and the scrub deletes them.
func (r *reclaimer) retireAll(ix *index, seg *segment) {
	copyWanted := r.copier(seg)
	err := seg.walk(0, func(offset int64, h *header) error {
		one := retired{
			ix: ix, seg: seg, entryKey: h.entryKey(make([]byte, 0, maxEntryKey), hashOfKey(h)),
			at: location{segment: seg.id, offset: uint32(offset), payload: h.payload}, h: h,
		}
		if r.keep(one) || copyWanted(one) {
			return nil
		}
		dropped, err := r.db.dropIf(ix, one.entryKey, one.at)
		if dropped {
			r.counts.evicted.Inc()
		}
		return err
	})
	if err != nil {
		r.log.Warn("removing the records of a segment failed", "segment", seg.path, "error", err)
	}
}

// copier returns a function that copies a record of the segment forward if it is popular or in a window. It reports
// whether nothing is left to do for the record.
func (r *reclaimer) copier(seg *segment) func(retired) bool {
	requests := uint64(copiedFrom)
	if r.inLoop {
		requests = r.copiedInLoopFrom(seg)
	}
	copying, least := true, r.leastCopied(seg, requests)
	room := seg.bytes / 2 // for windows, so that space is always freed
	return func(one retired) bool {
		bytes := one.h.recordBytes()
		isAwaited := copying && room >= bytes && r.isAwaited(one)
		if isAwaited {
			room -= bytes
		} else if !copying || r.density(one.h, requests) < least || r.dead(one) || !r.budget.spend(bytes) {
			return false
		}
		done, err := r.copyForward(one, &r.copies)
		if isAwaited && errors.Is(err, errCopiesFull) { // to the active segment
			done, err = r.copyForward(one, &r.copies)
		}
		copying = err == nil
		return done
	}
}

// isAwaited reports whether a window keeps a record. After a purge it keeps only chunks, which its reader still needs.
func (r *reclaimer) isAwaited(one retired) bool {
	if !r.windows.protects(one.h) {
		return false
	}
	if one.h.kind == kindChunk {
		return true
	}
	_, _, dead := r.liveness.check(one.ix, one.entryKey, one.at, one.h)
	return !dead
}

// dead reports whether a purge has invalidated a record that the index points to. A copy would keep
// data that no client may receive.
func (r *reclaimer) dead(one retired) bool {
	_, _, dead := r.liveness.check(one.ix, one.entryKey, one.at, one.h)
	if dead {
		r.counts.dead.Inc()
	}
	return dead
}

// copyForward writes a record again, if its bytes are valid and the index still points to it. The
// copy goes to an open segment for copies or, if there is none, to the active segment. copyForward
// returns true if the caller has nothing left to do for the record: it was copied, or the index no
// longer points to it.
func (r *reclaimer) copyForward(one retired, open **segment) (bool, error) {
	ix, seg, key, at, h := one.ix, one.seg, one.entryKey, one.at, one.h
	payload := make([]byte, h.payload)
	if err := seg.readPayload(at, h, payload); err != nil {
		return false, nil
	}
	mu := r.db.stripe(key)
	mu.Lock()
	defer mu.Unlock()
	var scratch [maxEntryBytes]byte
	old, err := ix.get(scratch[:0], key)
	if errors.Is(err, errAbsent) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	if now, err := parseLocation(old); err != nil || !now.same(at) {
		return true, nil
	}
	moved := *h
	entry := func(dst []byte, to location) []byte { return relocate(dst, old, to) }
	if one.h = &moved; *open != nil {
		err = r.appendCopy(open, one, payload, entry)
	} else {
		err = r.writer.append(ix, key, &moved, payload, entry)
	}
	if err != nil {
		return false, err
	}
	r.counts.reinserted.Add(int(h.recordBytes()))
	return true, nil
}
