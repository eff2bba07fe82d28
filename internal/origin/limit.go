package origin

import (
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
)

const (
	// waitersPerSlot limits the queue.
	waitersPerSlot = 20
	// reserveDivisor is the share of the slots that is kept for first requests: a fifth.
	reserveDivisor = 5
)

// limit bounds the concurrent requests to an origin by a pool of slots. Further requests wait by kind and then in order
// of arrival (see enter). The limit of a replica's reads also obeys its controller (see control.go). A nil limit allows
// everything. Safe for concurrent use.
type limit struct {
	max        int
	base       int     // the slots that need no budget
	budget     *Budget // has the slots beyond base; nil if there are none
	halfOf     *limit  // if set, the limit has half of that one's slots
	maxWaiting int
	patience   time.Duration // how long a request may wait
	now        func() time.Time
	count      limitCounters

	mu            sync.Mutex
	control       *congestion.Controller // nil for none
	pacing        *time.Timer            // set while a request waits for its time
	used          int
	unreserved    int       // how many of the used slots have requests that may not use the reserve
	waiting       []*waiter // in the order in which they get slots
	waitingWrites int
	offers        []*offer // in the order in which they are reclaimed
}

func newLimit(slots int, now func() time.Time, c limitCounters) *limit {
	return &limit{base: slots, max: slots, maxWaiting: waitersPerSlot * slots, now: now, count: c, patience: maxWait}
}

// half returns a limit for long requests, which pass it before l. It has half of the slots of l.
func (l *limit) half(patience time.Duration) *limit {
	return &limit{halfOf: l, maxWaiting: l.maxWaiting, patience: patience, now: l.now, count: l.count}
}

// need describes a request to a limit. Only a controller looks at its prefix and class.
type need struct {
	kind   object.RequestKind
	prefix string
	class  congestion.Class
}

// anyRead is a read of no prefix.
func anyRead(kind object.RequestKind) need { return need{kind, congestion.AnyPrefix, congestion.Get} }

// isWrite reports whether the request passes only the controller, because writes have pools of their own.
func (n need) isWrite() bool { return n.class == congestion.Write }

// slot is one request's share of a limit. The zero slot is that of a nil limit.
type slot struct {
	limit        *limit
	isInPool     bool               // it counts in limit.used
	isUnreserved bool               // it counts in limit.unreserved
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

// hasSpare reports whether a request that is ahead of its reader would get a slot.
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

// fitsPool reports whether there is a slot for a kind of request.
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

// open returns how many of the pool's slots may be in use now. Requests that have their response no longer count for
// the controller.
func (l *limit) open() int {
	if l.control == nil {
		return l.slots()
	}
	return min(l.slots(), max(1, l.used+l.control.Free(l.now())))
}

// slotsBesideReserve returns how many of the pool's slots are not kept for first requests.
func (l *limit) slotsBesideReserve() int {
	slots := l.slots()
	return slots - slots/reserveDivisor
}
