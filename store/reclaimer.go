package store

import (
	"log/slog"
	"time"
)

// reclaimer is the part of the store that frees space. It keeps room for one more segment, so that a stream whose
// segment is full need not wait. Package eviction chooses the victim. Its records that were read, and those in a Window
// or a Reserve, are copied to another segment first.
//
// With Options.Background it has a goroutine. Otherwise the caller that has taken the room does the work.
type reclaimer struct {
	db         *database
	segments   *segments
	space      *space
	writer     *writer
	popularity *popularity
	hot        *hotSet
	windows    *windows
	reserves   *reserves
	handOver   *handOver
	liveness   liveness
	counts     *counters
	log        *slog.Logger

	budget reinsertBudget
	// wanted wakes the goroutine; nil if there is none.
	wanted chan struct{}

	mu      ioLock // held while a segment is reclaimed, and by whilePaused
	sweeper *sweeper
	turns   turns
	only    *volume // the disk that must lose a segment, or nil
}

// run makes room and sweeps the index when that is wanted, until stop is closed.
func (r *reclaimer) run(stop <-chan struct{}) {
	var again <-chan time.Time
	for {
		select {
		case <-stop:
			return
		case <-r.wanted:
		case <-again:
		}
		r.mu.Lock()
		r.reclaimUntilRoom()
		if r.space.room() <= r.space.ahead() {
			r.reclaimOne() // it wakes this loop again
		}
		if again = nil; r.sweeper.sweepSome() {
			again = time.After(r.sweeper.pause())
		}
		r.mu.Unlock()
	}
}

// wake makes the goroutine look for work.
func (r *reclaimer) wake() {
	select {
	case r.wanted <- struct{}{}:
	default:
	}
}

// makeRoom reclaims segments until there is room for a new one. It reports whether there is room
// now.
func (r *reclaimer) makeRoom() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reclaimUntilRoom()
	return r.space.hasRoom()
}

// makeRoomAhead is makeRoom for callers that do not need the room yet. It does not wait for another reclaim.
func (r *reclaimer) makeRoomAhead() {
	if r.space.hasRoom() && r.space.room() > r.space.ahead() {
		return
	}
	switch {
	case r.wanted != nil:
		r.wake()
	case r.mu.TryLock():
		r.reclaimUntilRoom()
		r.mu.Unlock()
	}
}

// whilePaused calls change while no segment is being reclaimed, so that change may read and delete
// any segment. It makes no room: Open calls it before the reserves are known. The next write or tick does that.
func (r *reclaimer) whilePaused(change func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return change()
}

// reclaimUntilRoom is makeRoom for callers that already hold mu.
func (r *reclaimer) reclaimUntilRoom() {
	for !r.space.hasRoom() && r.reclaimOne() {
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

// reclaimOne removes the segment that victim chooses, after it has copied the records that are to stay. It reports
// whether a segment was removed. The caller holds mu.
func (r *reclaimer) reclaimOne() bool {
	v := r.victim()
	if v == nil {
		return false
	}
	if ix := r.db.usable(); ix != nil {
		r.retireAll(ix, v)
	}
	if err := r.segments.evict(v.segment); err != nil {
		r.counts.writeErrors.Inc()
		r.log.Warn("deleting a segment failed", "segment", v.path, "error", err)
		return false
	}
	r.counts.reclaimed.Add(int(v.bytes))
	for r.wanted == nil && r.sweeper.sweepSome() {
	}
	r.wake()
	return true
}
