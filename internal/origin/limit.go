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
	// One slot in reserveDivisor, so a fifth of all slots, is reserved for the first request of a client's read.
	reserveDivisor = 5
)

// limit bounds the concurrent requests to an origin with a pool of slots. Further requests wait in a queue, ordered by
// kind and then by arrival (see enter). The limit for a replica's reads also has a congestion controller (see
// control.go). A nil limit allows everything. Safe for concurrent use.
type limit struct {
	max        int
	base       int     // number of slots that the limit has without borrowing
	budget     *Budget // lends the slots beyond base; nil if the limit cannot borrow
	halfOf     *limit  // if set, this limit has half as many slots as halfOf
	maxWaiting int
	patience   time.Duration // how long a request may wait for a slot
	now        func() time.Time
	count      limitCounters

	mu            sync.Mutex
	control       *congestion.Controller // nil if the limit has no congestion controller
	pacing        *time.Timer            // set while a request waits because the controller paces requests
	used          int
	unreserved    int       // number of slots held by requests that may not use the reserved slots
	waiting       []*waiter // the queued requests, in the order in which they get slots
	waitingWrites int
	offers        []*offer // the slots that may be reclaimed, in the order in which they are taken
}

func newLimit(slots int, now func() time.Time, c limitCounters) *limit {
	return &limit{base: slots, max: slots, maxWaiting: waitersPerSlot * slots, now: now, count: c, patience: maxWait}
}

// half returns a limit with half as many slots as l. A long-running request must get a slot in the returned limit
// before it takes a slot in l. Such requests can therefore never occupy all slots of l.
func (l *limit) half(patience time.Duration) *limit {
	return &limit{halfOf: l, maxWaiting: l.maxWaiting, patience: patience, now: l.now, count: l.count}
}

// need describes a request that asks for a slot. Only the congestion controller uses the fields prefix and class.
type need struct {
	kind   object.RequestKind
	prefix string
	class  congestion.Class
}

// anyRead describes a GET of the given kind that belongs to no particular prefix.
func anyRead(kind object.RequestKind) need { return need{kind, congestion.AnyPrefix, congestion.Get} }

// isWrite reports whether the request is a write. Writes take their slots from separate limits. In the limit for reads,
// a write therefore uses no slot, and only has to pass the congestion controller.
func (n need) isWrite() bool { return n.class == congestion.Write }

// slot is a limit's permission for one request to run. A nil limit hands out the zero slot.
type slot struct {
	limit        *limit
	isInPool     bool               // the slot counts in limit.used
	isUnreserved bool               // the slot counts in limit.unreserved
	ticket       *congestion.Ticket // nil if the limit has no congestion controller
}

// leave gives the slot back. It must be called once.
func (s slot) leave() {
	if l := s.limit; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.release(s)
	}
}

// try takes a slot without waiting. It succeeds only if a slot is free and the queue is empty.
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

// load returns how many slots may be in use now, how many are in use, and how many requests are waiting.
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

// open returns how many of the pool's slots may be in use now. The congestion controller's window may allow fewer than
// the pool has. The window counts only requests that await a response, so slots that are held for response bodies come
// on top of the window.
func (l *limit) open() int {
	if l.control == nil {
		return l.slots()
	}
	return min(l.slots(), max(1, l.used+l.control.Free(l.now())))
}

// slotsBesideReserve returns the number of slots that are not reserved for the first request of a read.
func (l *limit) slotsBesideReserve() int {
	slots := l.slots()
	return slots - slots/reserveDivisor
}
