package origin

import (
	"slices"

	"rookery/internal/object"
)

// This file reclaims slots from GETs that can do without them, and gives the slots to waiting requests.

// offer is the slot of a running GET, together with the means to end the GET if another request needs the slot.
type offer struct {
	slot slot
	// spare is set if the GET is a prefetch (a parallel part or read-ahead), and holds the GET's priority. Once a
	// reader waits for the GET, the priority rises, and the slot can no longer be reclaimed. spare is nil if the slot
	// may be reclaimed because the GET's reader has paused.
	spare *object.Priority
	// giveUp makes the GET end soon. It is called with the limit's mutex held.
	giveUp func()
}

// offer lets other requests reclaim the slot of a GET, until withdraw is called. The slots of prefetches (parallel
// parts and read-ahead) are reclaimed first, beginning with the newest prefetch, whose bytes are needed last. Next come
// the slots of GETs whose readers have paused, beginning with the reader that has been paused longest.
func (s slot) offer(spare *object.Priority, giveUp func()) (withdraw func()) {
	l := s.limit
	if l == nil {
		return func() {}
	}
	own := &offer{slot: s, spare: spare, giveUp: giveUp}
	l.mu.Lock()
	defer l.mu.Unlock()
	if spare != nil {
		l.offers = slices.Insert(l.offers, 0, own)
	} else {
		l.offers = append(l.offers, own)
	}
	isHelped := func(w *waiter) bool { return !l.fitsPool(w.kind) && l.helps(own, w.kind) }
	if i := slices.IndexFunc(l.waiting, isHelped); i >= 0 {
		l.reclaim(l.waiting[i].kind)
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.offers = slices.DeleteFunc(l.offers, func(o *offer) bool { return o == own })
	}
}

// helps reports whether reclaiming the slot in o would help a request of the given kind. The request must be allowed
// both to reclaim the slot and to use it. The caller holds mu.
func (l *limit) helps(o *offer, kind object.RequestKind) bool {
	r := rulesOf(kind)
	if r.onlySpare {
		return false
	}
	if o.spare != nil {
		mayDisplace := r.displacesSpare && rulesOf(o.spare.Kind()).onlySpare
		if !mayDisplace {
			return false
		}
	}
	return r.usesReserve || o.slot.isUnreserved || l.unreserved < l.slotsBesideReserve()
}

// reclaimFor asks a running GET to give up its slot if the waiting request w needs a slot. Optional work may also wait
// for the window, and reclaiming a slot would not help then. The caller holds mu.
func (l *limit) reclaimFor(w *waiter) {
	if !l.fitsPool(w.kind) {
		l.reclaim(w.kind)
	}
}

// reclaim asks a GET to give up its slot for a request of the given kind, and reports whether it has found such a GET.
// The caller holds mu.
func (l *limit) reclaim(kind object.RequestKind) bool {
	i := slices.IndexFunc(l.offers, func(o *offer) bool { return l.helps(o, kind) })
	if i < 0 {
		return false
	}
	l.offers[i].giveUp()
	l.offers = slices.Delete(l.offers, i, i+1)
	return true
}

// paused returns how many slots are held by GETs whose readers have paused. The caller holds mu.
func (l *limit) paused() (n int) {
	for _, o := range l.offers {
		if o.spare == nil {
			n++
		}
	}
	return n
}
