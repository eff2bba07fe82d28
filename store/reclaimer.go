package store

import (
	"log/slog"
	"time"

	"rookery/internal/lib/wakeup"
)

// reclaimer frees space by evicting segments. It keeps room for one more segment, so that a stream whose segment is
// full need not wait. Package eviction chooses the segment to evict (the victim). Before the reclaimer deletes the
// victim, it copies some records to another segment: the records that were read, and the records that a Window or a
// Reserve protects.
//
// With Options.Background the reclaimer runs in its own goroutine. Otherwise the caller whose write used up the room
// does the eviction.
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
	// wanted wakes the reclaimer's goroutine. It is nil without Options.Background.
	wanted chan struct{}

	mu      ioLock // held while a segment is being evicted, and while whilePaused runs
	sweeper *sweeper
	turns   turns
	only    *volume // if not nil, the next victim must be on this disk
}

// run is the reclaimer's goroutine. Each time it is woken, it evicts segments to make room, and deletes index entries
// of evicted records. It returns when stop is closed.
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
			// One eviction is enough here, because reclaimOne wakes this loop again.
			r.reclaimOne()
		}
		if again = nil; r.sweeper.sweepSome() {
			again = time.After(r.sweeper.pause())
		}
		r.mu.Unlock()
	}
}

// wake tells the reclaimer's goroutine to check whether it must evict a segment or delete index entries.
func (r *reclaimer) wake() { wakeup.Send(r.wanted) }

// makeRoom reclaims segments until there is room for a new one. It reports whether there is room
// now.
func (r *reclaimer) makeRoom() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reclaimUntilRoom()
	return r.space.hasRoom()
}

// makeRoomAhead starts evicting segments before a write needs the room. Unlike makeRoom, it does not wait for an
// eviction that is already running.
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

// whilePaused calls the function change while no segment is being evicted, so that the function may read and delete any
// segment.
//
// whilePaused evicts nothing afterwards, and leaves that to the next write or to the maintenance loop. The reason is
// that Open calls whilePaused before the reserves are known (see UseReserves), so an eviction at that point could
// delete reserved records.
func (r *reclaimer) whilePaused(change func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return change()
}

// reclaimUntilRoom evicts segments until there is room for a new one, or no segment can be evicted. The caller holds
// mu.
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

// reclaimOne evicts one segment, after copying the records that should be kept. It reports whether a segment was
// evicted. The caller holds mu.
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
