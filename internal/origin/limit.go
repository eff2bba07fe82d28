package origin

import (
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
)

const (
	// waitersPerSlot limits the length of the queue, relative to the number of slots.
	waitersPerSlot = 20
	// reserveDivisor sets the share of the slots that is reserved for the first request of a read: one fifth.
	reserveDivisor = 5
)

// limit bounds the concurrent requests to an origin with a pool of slots. Further requests wait in a queue, ordered by
// kind and then by arrival (see enter). The limit for a replica's reads also has a congestion controller (see
// control.go). A nil limit allows everything. Safe for concurrent use.
type limit struct {
	max        int
	base       int     // slots that are not borrowed from budget
	budget     *Budget // lends the slots beyond base; nil if there are none
	halfOf     *limit  // if set, this limit has half as many slots as halfOf
	maxWaiting int
	patience   time.Duration // how long a request may wait
	now        func() time.Time
	count      limitCounters

	mu            sync.Mutex
	control       *congestion.Controller // nil for none
	pacing        *time.Timer            // set while a request waits because the controller paces requests
	used          int
	unreserved    int       // used slots whose requests may not use the reserve
	waiting       []*waiter // in the order in which they get slots
	waitingWrites int
	offers        []*offer // in the order in which they are reclaimed
}

func newLimit(slots int, now func() time.Time, c limitCounters) *limit {
	return &limit{base: slots, max: slots, maxWaiting: waitersPerSlot * slots, now: now, count: c, patience: maxWait}
}

// half returns a limit with half as many slots as l. Long-running requests need a slot in the returned limit before
// they take one in l, so that they cannot occupy all slots of l.
func (l *limit) half(patience time.Duration) *limit {
	return &limit{halfOf: l, maxWaiting: l.maxWaiting, patience: patience, now: l.now, count: l.count}
}

// need describes a request for a slot. Only the congestion controller uses its prefix and class.
type need struct {
	kind   object.RequestKind
	prefix string
	class  congestion.Class
}

// anyRead returns the need of a GET that belongs to no particular prefix.
func anyRead(kind object.RequestKind) need { return need{kind, congestion.AnyPrefix, congestion.Get} }

// isWrite reports whether the request is a write. Writes take their slots from separate pools, so the limit for reads
// applies only its congestion controller to writes.
func (n need) isWrite() bool { return n.class == congestion.Write }

// slot is one request's share of a limit. A nil limit returns the zero slot.
type slot struct {
	limit        *limit
	isInPool     bool               // the slot counts in limit.used
	isUnreserved bool               // the slot counts in limit.unreserved
	ticket       *congestion.Ticket // nil without a controller
}

// leave gives the slot back. It must be called once.
func (s slot) leave() {
	if l := s.limit; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.release(s)
	}
}

// try takes a slot if one is free, and no request waits.
func (l *limit) try() (slot, bool) {
	if l == nil {
		return slot{}, true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	n := anyRead(object.KindFirst)
	if len(l.waiting) > 0 || !l.fits(n) {
		return slot{}, false
	}
	return l.take(n), true
}

// hasSpare reports whether a read-ahead request would get a slot now.
func (l *limit) hasSpare() bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fits(anyRead(object.KindAhead))
}

// hasWaiters reports whether a request is in the queue.
func (l *limit) hasWaiters() bool {
	if l == nil {
		return false
	}
	_, _, waiting := l.load()
	return waiting > 0
}

// load returns the numbers of open slots, used slots and waiting requests.
func (l *limit) load() (slots, used, waiting int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.open(), l.used, len(l.waiting)
}

// The callers of the functions below hold mu.

// fits reports whether a request may be sent now.
func (l *limit) fits(n need) bool { return (n.isWrite() || l.fitsPool(n.kind)) && l.controlAllows(n) }

// fitsPool reports whether the pool has a slot for a request of the given kind.
func (l *limit) fitsPool(kind object.RequestKind) bool {
	switch r := rulesOf(kind); {
	case r.onlySpare:
		return l.used < l.slotsBesideReserve()
	case !r.usesReserve && l.unreserved >= l.slotsBesideReserve():
		return false
	}
	return l.used < l.slots()
}

func (l *limit) take(n need) slot {
	s := slot{limit: l, isInPool: !n.isWrite()}
	if l.control != nil {
		s.ticket = l.control.Begin(l.requestOf(n), l.now())
	}
	if !s.isInPool {
		return s
	}
	s.isUnreserved = !rulesOf(n.kind).usesReserve
	if l.used++; s.isUnreserved {
		l.unreserved++
	}
	if l.budget != nil && l.used > l.base {
		l.budget.used.Add(1)
	}
	return s
}

func (l *limit) release(s slot) {
	defer l.admit()
	if s.ticket != nil {
		l.control.End(s.ticket, congestion.Unknown, 0, l.now())
	}
	if !s.isInPool {
		return
	}
	if l.budget != nil && l.used > l.base {
		l.budget.used.Add(-1)
	}
	if l.used--; s.isUnreserved {
		l.unreserved--
	}
}

// slots returns how many slots the pool has now.
func (l *limit) slots() int {
	switch {
	case l.halfOf != nil:
		all, _, _ := l.halfOf.load()
		return max(1, all/2)
	case l.budget != nil:
		return min(l.max, max(l.base, l.used)+l.budget.free())
	}
	return l.max
}

// open returns how many of the pool's slots may be in use now, given the controller's window. A request whose response
// has arrived still holds a slot, but no longer counts in the window.
func (l *limit) open() int {
	if l.control == nil {
		return l.slots()
	}
	return min(l.slots(), max(1, l.used+l.control.Free(l.now())))
}

// slotsBesideReserve returns the number of slots outside the reserve.
func (l *limit) slotsBesideReserve() int {
	slots := l.slots()
	return slots - slots/reserveDivisor
}
