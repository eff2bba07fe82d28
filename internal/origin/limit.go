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
// kind and then by arrival (see enter). The limit for a replica's reads also has a window for optional
// work. A nil limit allows everything. Safe for concurrent use.
type limit struct {
	max        int
	base       int     // number of slots that the limit has without borrowing
	budget     *Budget // lends the slots beyond base; nil if the limit cannot borrow
	halfOf     *limit  // if set, this limit has half as many slots as halfOf
	maxWaiting int
	patience   time.Duration // how long a request may wait for a slot
	now        func() time.Time
	count      limitCounters

	mu         sync.Mutex
	window     *congestion.Window // nil if the limit has none
	used       int
	unreserved int       // number of slots held by requests that may not use the reserved slots
	waiting    []*waiter // the queued requests, in the order in which they get slots
	offers     []*offer  // the slots that may be reclaimed, in the order in which they are taken
}

func newLimit(slots int, now func() time.Time, c limitCounters) *limit {
	return &limit{base: slots, max: slots, maxWaiting: waitersPerSlot * slots, now: now, count: c, patience: maxWait}
}

// half returns a limit with half as many slots as l. A long-running request must get a slot in the returned limit
// before it takes a slot in l. Such requests can therefore never occupy all slots of l.
func (l *limit) half(patience time.Duration) *limit {
	return &limit{halfOf: l, maxWaiting: l.maxWaiting, patience: patience, now: l.now, count: l.count}
}

// slot is a limit's permission for one request to run. A nil limit hands out the zero slot.
type slot struct {
	limit        *limit
	isUnreserved bool // the slot counts in limit.unreserved
	isInWindow   bool // the slot counts in limit.window
}

// leaveWindow is called when the request has its response, and keeps the slot for the body.
func (s *slot) leaveWindow() {
	if l := s.limit; s.isInWindow {
		l.mu.Lock()
		defer l.mu.Unlock()
		s.isInWindow = false
		l.window.Leave()
		l.admit()
	}
}

// leave gives the slot back. It must be called once.
func (s slot) leave() {
	if l := s.limit; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.release(s)
	}
}

// hasFreeSlot reports whether a slot is free, and no request waits for one. Optional requests that wait only for the
// window do not count.
func (l *limit) hasFreeSlot() bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.admit()
	isPoolAwaited := len(l.waiting) > 0 && !l.fitsPool(l.waiting[0].kind)
	return !isPoolAwaited && l.fits(object.KindFirst)
}

// hasSpare reports whether a read-ahead request would get a slot now.
func (l *limit) hasSpare() bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fits(object.KindAhead)
}

// observe passes a response to the window, and reports whether a queue at S3 has cut that.
func (l *limit) observe(r congestion.Response, isOptional bool, now time.Time) bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.window.Observe(r, isOptional, now)
}

// pauseSpares holds parallel parts and read-ahead back, for the time that S3 has asked for, or as the window decides if
// that is 0.
func (l *limit) pauseSpares(retryAfter time.Duration) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if retryAfter > 0 {
		l.window.PauseSparesFor(retryAfter, l.now())
		return
	}
	l.window.PauseSpares(l.now())
}

// load returns how many slots may be in use now, how many are in use, and how many requests are waiting.
func (l *limit) load() (slots, used, waiting int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.slots(), l.used, len(l.waiting)
}

// The callers of the functions below hold mu.

// fits reports whether a request may be sent now.
func (l *limit) fits(kind object.RequestKind) bool {
	r := rulesOf(kind)
	return l.fitsPool(kind) && (!r.isOptional || l.window == nil || l.window.Allows(r.onlySpare, l.now()))
}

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

func (l *limit) take(kind object.RequestKind) slot {
	r := rulesOf(kind)
	s := slot{limit: l, isUnreserved: !r.usesReserve, isInWindow: r.isOptional && l.window != nil}
	if s.isInWindow {
		l.window.Enter()
	}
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
	if s.isInWindow {
		l.window.Leave()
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

// slotsBesideReserve returns the number of slots that are not reserved for the first request of a read.
func (l *limit) slotsBesideReserve() int {
	slots := l.slots()
	return slots - slots/reserveDivisor
}
