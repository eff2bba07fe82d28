package origin

import (
	"slices"

	"rookery/internal/object"
)

// This file takes slots back from GETs that can do without them, for requests that wait.

// offer is a GET that gives up its slot if another request needs it.
type offer struct {
	slot slot
	// spare is the priority of a GET that has got a spare slot. Its offer ends when a reader waits for it. nil for a
	// GET whose reader has paused.
	spare *object.Priority
	// giveUp makes the GET end soon. It is called with the limit's mutex held.
	giveUp func()
}

// offer lists a GET until withdraw is called. Spare slots are reclaimed first, the latest first because its bytes are
// needed last. Then follows the GET that has paused longest.
func (s slot) offer(spare *object.Priority, giveUp func()) (withdraw func()) {
	l := s.limit
	if l == nil {
		return nothing
	}
	own := &offer{slot: s, spare: spare, giveUp: giveUp}
	l.mu.Lock()
	defer l.mu.Unlock()
	if spare != nil {
		l.offers = slices.Insert(l.offers, 0, own)
	} else {
		l.offers = append(l.offers, own)
	}
	isHelped := func(w *waiter) bool { return l.lacksSlot(w) && l.helps(own, w.kind) }
	if i := slices.IndexFunc(l.waiting, isHelped); i >= 0 {
		l.reclaim(l.waiting[i].kind)
	}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.offers = slices.DeleteFunc(l.offers, func(o *offer) bool { return o == own })
	}
}

// helps reports whether a kind of request may take an offered slot, and could use it. The caller holds mu.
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

// lacksSlot reports whether a request waits for the pool. A GET that ends would not help one that waits for the
// controller. The caller holds mu.
func (l *limit) lacksSlot(w *waiter) bool { return !w.isWrite() && !l.fitsPool(w.kind) }

// reclaimFor asks a GET to give up its slot if a waiting request needs one. The caller holds mu.
func (l *limit) reclaimFor(w *waiter) {
	if l.lacksSlot(w) {
		l.reclaim(w.kind)
	}
}

// reclaim asks a GET to give up its slot for a kind of request, and reports whether there was one. The caller holds mu.
func (l *limit) reclaim(kind object.RequestKind) bool {
	i := slices.IndexFunc(l.offers, func(o *offer) bool { return l.helps(o, kind) })
	if i < 0 {
		return false
	}
	l.offers[i].giveUp()
	l.offers = slices.Delete(l.offers, i, i+1)
	return true
}

// paused returns how many slots have GETs whose readers have paused. The caller holds mu.
func (l *limit) paused() (n int) {
	for _, o := range l.offers {
		if o.spare == nil {
			n++
		}
	}
	return n
}
