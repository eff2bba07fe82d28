package origin

import (
	"slices"

	"rookery/internal/object"
)

// This file reclaims slots from GETs that can do without them, and gives the slots to waiting requests.

// offer is a GET that gives up its slot if another request needs it.
type offer struct {
	slot slot
	// spare is the priority of a GET for a parallel part or for read-ahead. Once a reader waits for that GET, its
	// priority rises and its slot can no longer be reclaimed. spare is nil if the slot is offered because the GET's
	// reader has paused.
	spare *object.Priority
	// giveUp makes the GET end soon. It is called with the limit's mutex held.
	giveUp func()
}

// offer lets other requests reclaim the slot of a GET, until withdraw is called. The slots of parallel parts and
// read-ahead are reclaimed first, beginning with the newest GET because its bytes are needed last. Paused GETs follow,
// beginning with the one that has been paused longest.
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

// helps reports whether a request of the given kind may reclaim the offered slot, and could then use it. The caller
// holds mu.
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

// lacksSlot reports whether a request waits because the pool is full. Reclaiming a slot would not help a request that
// waits for the controller. The caller holds mu.
func (l *limit) lacksSlot(w *waiter) bool { return !w.isWrite() && !l.fitsPool(w.kind) }

// reclaimFor asks a GET to give up its slot if a waiting request needs one. The caller holds mu.
func (l *limit) reclaimFor(w *waiter) {
	if l.lacksSlot(w) {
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
