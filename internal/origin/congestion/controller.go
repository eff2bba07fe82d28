package congestion

import (
	"container/list"
	"time"
)

const (
	// longestCount is the longest time for which a write or a list occupies a place in the congestion windows. After
	// that it no longer holds other requests back, even if it is still running.
	longestCount = time.Second
	// recentSuccess is how long the store counts as working after a successful request, even if it refuses other
	// requests meanwhile.
	recentSuccess = time.Second
	// sparesPause is how long prefetches of parallel parts (see Request.IsSpare) are held back after they were
	// suspected of overloading the store (see Finding.StopsSpares).
	sparesPause = 10 * time.Second
	// movingQueue is the longest gap between two responses at which the store's queue still counts as moving.
	movingQueue = 5 * time.Second
	// For sharedLimitFor after the store has refused a read, the controller assumes that reads and writes share one
	// limit at the store. During that time, a refused write also shrinks the windows of reads.
	sharedLimitFor = 10 * time.Second
)

// Class groups requests that take about equally long.
type Class uint8

// The classes of requests. The duration of a list or a write depends on its size, so only the durations of HEADs and
// GETs are used to detect overload.
const (
	Head Class = iota
	Get
	List
	Write
)

// AnyPrefix is a placeholder that differs from every real prefix. With it, Allows checks only the bucket's window.
const AnyPrefix = "*"

// Request describes a request to the store.
type Request struct {
	Prefix string
	Class  Class
	// IsOptional says that no client waits for the request. IsSpare says that an optional request is for a parallel
	// part of a large object.
	IsOptional, IsSpare bool
	// ReadsWait says that reads are waiting in the caller's queue. While reads wait, writes may use only half of the
	// congestion window.
	ReadsWait bool
}

// Outcome is how a request has ended.
type Outcome uint8

// The outcomes.
const (
	Unknown  Outcome = iota // the outcome says nothing about the store's load
	Accepted                // the store has sent a response that shows that it works
	Refused                 // the store has responded with 503 or 429
	TimedOut
)

// Ticket tracks a request from Begin until End.
type Ticket struct {
	request Request
	serial  uint64
	began   time.Time
	before  totals
	// reads and optional are the numbers of reads and of optional requests that were awaiting a response when this
	// request was sent.
	reads, optional     int
	isCounted, hasEnded bool
	lapsing             *list.Element // entry in Controller.lapsing, for a write or a list
}

// totals holds the numbers of successes and timeouts among all requests so far.
type totals struct{ successes, timeouts uint64 }

// Finding is what a Controller has concluded from the outcome of a request.
type Finding struct {
	// IsOverloaded says that the window has shrunk because the store's response times have risen.
	IsOverloaded bool
	// IsOfLoad says that the request has failed because the store is overloaded, and not because the store is broken.
	IsOfLoad bool
	// MeetsOptional says that the refused request was optional (no client waited for it), or ran at the same time as
	// optional requests. The controller now holds optional requests back.
	MeetsOptional bool
	// StopsSpares says that the store keeps refusing requests, although the refused request was the only one in
	// progress for its prefix. Downloads of parallel parts (see Request.IsSpare) may be occupying the store, so the
	// caller should cancel those downloads.
	StopsSpares bool
	// RoundTrip is the store's average response time. The caller should wait this long before it repeats the refused
	// request, so that the store can finish the optional requests that it has already received.
	RoundTrip time.Duration
}

// Controller holds the congestion windows of one store, which limit how many requests may await a response at once. It
// is not safe for concurrent use.
type Controller struct {
	// The field all has the congestion windows that apply to every request. The field writes has additional windows
	// that apply only to writes, because a store may limit writes separately.
	all, writes   *lane
	readRefusedAt time.Time
	overload      overload
	// ofClients and ofOptional track the response times of clients' requests and of optional requests. They are
	// separate because optional requests may read different objects, whose usual response time differs.
	ofClients, ofOptional lateness

	serial       uint64                   // serial number of the newest request
	lapsing      list.List                // the *Tickets of writes and lists, oldest first
	optional     int                      // number of optional requests that count in the windows
	mostOptional float64                  // limit on concurrent optional requests; see fitOptional
	newestTook   [Write + 1]time.Duration // duration of the latest success of each class
	totals       totals
	stallPause   time.Duration // how long prefetches were paused after the store last stalled
}

// New returns a Controller whose window starts at initial, and grows up to ceiling.
func New(initial, ceiling int) *Controller {
	outageSize := float64(min(max(1, initial/8), 8))
	all := newLane(float64(initial), float64(ceiling), outageSize)
	return &Controller{all: all, writes: newLane(unlimited, unlimited, outageSize), mostOptional: all.bucket.ceiling}
}

// Allows reports whether a request may be sent now. If not, it records that a request is waiting, so that the
// congestion window may grow. The caller normally asks again when another request ends. If retryIn is positive, the
// caller should instead ask again after that time.
func (c *Controller) Allows(r Request, now time.Time) (ok bool, retryIn time.Duration) {
	c.lapse(now)
	if r.IsOptional && (c.isDelayRising(now) || float64(c.optional) >= c.mostOptional) {
		return false, 0
	}
	if ok, retryIn = c.all.allows(r, now); !ok || r.Class != Write {
		return ok, retryIn
	}
	return c.writes.allows(Request{Prefix: r.Prefix, Class: Write}, now)
}

// Begin counts a request that Allows has allowed. The caller must call End.
func (c *Controller) Begin(r Request, now time.Time) *Ticket {
	c.serial++
	t := &Ticket{request: r, serial: c.serial, began: now, before: c.totals, isCounted: true}
	t.reads, t.optional = c.all.bucket.reads(), c.optional
	if r.IsOptional {
		c.optional++
	}
	c.all.add(r, now)
	if r.Class == Write {
		c.writes.add(r, now)
	}
	if r.Class >= List {
		t.lapsing = c.lapsing.PushBack(t)
	}
	return t
}

// End records the outcome of a request and the time that its response took. Further calls for the same ticket do
// nothing.
func (c *Controller) End(t *Ticket, outcome Outcome, took time.Duration, now time.Time) (f Finding) {
	if t.hasEnded {
		return f
	}
	t.hasEnded = true
	c.uncount(t)
	e := event{serial: t.serial, newest: c.serial, took: took, now: now}
	e.isSpare, e.isWrite = t.request.IsSpare, t.request.Class == Write
	switch outcome {
	case Accepted:
		f.IsOverloaded = c.accepted(t, e)
	case Refused:
		f = c.refused(t, e)
	case TimedOut:
		f.IsOfLoad = c.timedOut(t, e)
	case Unknown:
	}
	c.all.leave(t.request.Prefix, now)
	if e.isWrite {
		c.writes.leave(t.request.Prefix, now)
	}
	return f
}

func (c *Controller) accepted(t *Ticket, e event) (isOverloaded bool) {
	r := t.request
	c.totals.successes++
	c.newestTook[r.Class] = e.took
	c.all.succeeded(r.Prefix, e)
	if e.isWrite {
		c.writes.succeeded(r.Prefix, e)
	}
	if r.Class >= List {
		return false
	}
	if r.IsOptional {
		c.ofOptional.beginLike(&c.ofClients, r.Class)
		c.ofOptional.observe(r.Class, t.optional, e)
	} else {
		c.ofClients.observe(r.Class, t.optional, e)
	}
	c.fitOptional(t, e.now)
	size, isOverloaded := c.overload.observe(r.Class, t.reads, e)
	if isOverloaded {
		c.all.bucket.shrinkTo(size, e)
	}
	return isOverloaded
}

// fitOptional adjusts the limit on concurrent optional requests. It halves the limit while response times are rising,
// and raises the limit by one for every four responses that were not late. Without this limit, the optional requests
// would all resume at once after each pause, and fill the store's queue again.
func (c *Controller) fitOptional(t *Ticket, now time.Time) {
	switch {
	case !t.request.IsOptional:
	case c.isDelayRising(now):
		c.mostOptional = min(c.mostOptional, max(1, float64(c.optional+1)/2))
	case !c.ofOptional.wasLate():
		c.mostOptional = min(c.mostOptional+0.25, c.all.bucket.ceiling)
	}
}

func (c *Controller) isDelayRising(now time.Time) bool {
	return c.ofClients.isRising(now) || c.ofOptional.isRising(now)
}

func (c *Controller) refused(t *Ticket, e event) Finding {
	bucket, prefix := c.all.bucket, c.all.prefixes[t.request.Prefix]
	isLone := !t.request.IsOptional && prefix.tickets == 1 && !prefix.hasLevel(e.now)
	f := Finding{
		IsOfLoad: bucket.awaiting > 0 || bucket.works(e.now), MeetsOptional: t.request.IsOptional || t.optional > 0,
		StopsSpares: isLone && prefix.isStrained(e.now), RoundTrip: max(bucket.roundTrip, shortestRound),
	}
	if f.StopsSpares {
		bucket.sparesFrom = e.now.Add(sparesPause)
	}
	if !e.isWrite {
		c.readRefusedAt = e.now
	}
	if e.now.Sub(c.readRefusedAt) < sharedLimitFor {
		c.all.refused(t.request.Prefix, e)
	} else {
		c.writes.refused(t.request.Prefix, e)
	}
	return f
}

// timedOut counts a timeout, and reports a failure to the bucket's window if timeouts have become frequent. A timeout
// reflects the load of some time ago, so timedOut compares the numbers of timeouts and successes over the request's
// whole lifetime.
//
// There is one exception. If long response times have shrunk the window since the request was sent, the overload that
// caused the timeout has already been handled. timedOut then counts nothing, and returns true.
func (c *Controller) timedOut(t *Ticket, e event) (isOfLoad bool) {
	if c.overload.precedesCut(t.serial) {
		return true
	}
	c.totals.timeouts++
	timeouts, successes := c.totals.timeouts-t.before.timeouts, c.totals.successes-t.before.successes
	if float64(timeouts) > toleratedShare*float64(successes) {
		c.all.bucket.failed(e)
	}
	return false
}

// uncount stops counting a request against the congestion windows.
func (c *Controller) uncount(t *Ticket) {
	if !t.isCounted {
		return
	}
	if t.isCounted = false; t.request.IsOptional {
		c.optional--
	}
	c.all.remove(t.request)
	if t.request.Class == Write {
		c.writes.remove(t.request)
	}
	if t.lapsing != nil {
		c.lapsing.Remove(t.lapsing)
	}
}

// lapse stops counting writes and lists against the congestion windows once they have run for longestCount.
func (c *Controller) lapse(now time.Time) {
	for c.lapsing.Len() > 0 {
		oldest := c.lapsing.Front().Value.(*Ticket)
		if now.Sub(oldest.began) < longestCount {
			return
		}
		c.uncount(oldest)
	}
}

// IsQueued reports whether a request is probably waiting in a moving queue at the store. It assumes so if responses to
// other requests still arrive, and those requests have taken about as long as this request has waited.
func (c *Controller) IsQueued(t *Ticket, now time.Time) bool {
	return now.Sub(c.all.bucket.succeededAt) < movingQueue && 2*c.newestTook[t.request.Class] > now.Sub(t.began)
}

// Want tells the controller that requests outside the caller's queue are waiting, so that the window may grow.
func (c *Controller) Want(now time.Time) { c.all.bucket.want(now) }

// Free returns how many more reads the bucket's congestion window allows. The number is negative if the window has
// shrunk below the number of requests in progress.
func (c *Controller) Free(now time.Time) int {
	c.lapse(now)
	return c.all.bucket.free(now)
}

// IsCalm reports whether the bucket shows no signs of overload now.
func (c *Controller) IsCalm(now time.Time) bool {
	return !c.all.bucket.isStrained(now) && !c.isDelayRising(now)
}

// ForgetFailures restores the windows that refusals and timeouts have shrunk. Call it when those failures turn out to
// have come from an outage, and not from overload.
func (c *Controller) ForgetFailures() {
	c.all.forget()
	c.writes.forget()
}
