package congestion

import (
	"cmp"
	"sync"
	"time"

	"rookery/internal/retry"
)

const (
	// longSilence is how long a store must have served nothing to count as down.
	longSilence = 2 * time.Second
	// movingQueue is the longest gap between two responses at which the store's queue still counts as moving.
	movingQueue = 5 * time.Second
	// A store is quiet if it has served nothing for quietAfter. See retry.Queue for the pauses.
	firstPause, longestPause, quietAfter = 25 * time.Millisecond, 200 * time.Millisecond, time.Second
	// A request has stalled if it has waited stallFactor times as long as the last successful request took. A wait of
	// less than shortestStall never counts as a stall.
	stallFactor, shortestStall = 4, 500 * time.Millisecond
)

// Class groups requests that take about equally long. The duration of a list or a write depends on its size.
type Class uint8

// The classes of requests.
const (
	Head Class = iota
	Get
	List
	Write
)

// Outcome is how a request has ended.
type Outcome uint8

// The outcomes.
const (
	Unknown   Outcome = iota // the outcome says nothing about the store's load
	Accepted                 // the store has sent a response that shows that it works
	Throttled                // the store has responded with 503 or 429
	TimedOut
)

// Response describes a request that has ended.
type Response struct {
	Class   Class
	Outcome Outcome
	Took    time.Duration
	// IsRepeat says of a throttle that the store has served nothing since the previous one.
	IsRepeat bool
	// IsAlone says that no other read awaits a response.
	IsAlone bool
}

// Traffic records the requests to one store. Safe for concurrent use.
type Traffic struct {
	// OnStall is called when a request stalls; see Ticket.WatchForStall. Set it before the first request.
	OnStall func()

	mu sync.Mutex
	// running is the head of a circular list of the reads and lists that await a response, oldest first. Writes are
	// left out, because an upload takes as long as its client does.
	running        link
	servedAt       time.Time
	throttledAt    time.Time                // the first throttle since servedAt; zero if there was none
	newestTook     [Write + 1]time.Duration // duration of the latest success of each class
	stallTimer     *time.Timer              // calls checkStalls
	nextStallCheck time.Time                // zero unless stallTimer is running
	Queue          retry.Queue              // of the reads that the store has throttled
}

// NewTraffic returns the Traffic of a store that has had no request.
func NewTraffic() *Traffic {
	t := new(Traffic)
	t.running.prev, t.running.next = &t.running, &t.running
	t.Queue = retry.Queue{
		Mutex: &t.mu, FirstPause: firstPause, LongestPause: longestPause, IsDown: t.isDown,
		IsQuiet: func() bool { return t.isIdle() || time.Since(t.servedAt) >= quietAfter },
	}
	return t
}

// Ticket tracks a request from Begin until End.
type Ticket struct {
	traffic *Traffic
	class   Class
	link
}

// link is a request's element in Traffic.running.
type link struct {
	began      time.Time
	stallsAt   time.Time // zero unless a check for a stall is pending
	prev, next *link     // nil unless the request is in the list
}

// Begin records a request that is sent now, in a ticket that the caller provides. The caller must call End once.
func (t *Traffic) Begin(k *Ticket, class Class) {
	*k = Ticket{traffic: t, class: class, began: time.Now()}
	if class != Write {
		t.mu.Lock()
		defer t.mu.Unlock()
		k.prev, k.next = t.running.prev, &t.running
		k.prev.next, k.next.prev = &k.link, &k.link
	}
}

// isIdle reports whether no read or list awaits a response. The caller holds mu.
func (t *Traffic) isIdle() bool { return t.running.next == &t.running }

// End records the outcome of the request. Successes pay for the turns of waiting reads.
func (k *Ticket) End(outcome Outcome) Response {
	t, now := k.traffic, time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.next != nil {
		k.prev.next, k.next.prev = k.next, k.prev
		k.prev, k.next = nil, nil
	}
	r := Response{Class: k.class, Outcome: outcome, Took: now.Sub(k.began), IsAlone: t.isIdle()}
	r.IsRepeat = outcome == Throttled && !t.throttledAt.IsZero()
	switch outcome {
	case Accepted:
		t.servedAt, t.throttledAt, t.newestTook[k.class] = now, time.Time{}, r.Took
		t.Queue.Pay(k.began, r.Took)
	case Throttled:
		t.throttledAt = cmp.Or(t.throttledAt, now)
		t.Queue.Throttled(now, r.Took)
	}
	t.Queue.Tend()
	return r
}

// IsDown reports whether the store has served nothing for two seconds, and no read that may still succeed is running.
func (t *Traffic) IsDown() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.isDown()
}

// isDown is IsDown for callers that hold mu. With many clients some read is always running. A store is therefore also
// down if it has only throttled for two seconds, and has been working on no read for even half of that time.
func (t *Traffic) isDown() bool {
	if t.isIdle() {
		return time.Since(t.servedAt) >= longSilence
	}
	onlyThrottles := !t.throttledAt.IsZero() && time.Since(t.throttledAt) >= longSilence
	return onlyThrottles && time.Since(t.running.next.began) < longSilence/2
}

// IsQueued reports whether the request is probably waiting in a moving queue at the store. It assumes so if responses
// to other requests still arrive, and those requests have taken about as long as this request has waited.
func (k *Ticket) IsQueued() bool {
	t := k.traffic
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.servedAt) < movingQueue && 2*t.newestTook[k.class] > time.Since(k.began)
}

// WatchForStall has Traffic.OnStall called if the request takes far longer than usual, while the store has stopped
// responding to other requests too.
func (k *Ticket) WatchForStall() {
	t := k.traffic
	t.mu.Lock()
	defer t.mu.Unlock()
	k.stallsAt = k.began.Add(max(shortestStall, stallFactor*t.newestTook[k.class]))
	t.checkStallsBy(k.stallsAt)
}

// checkStallsBy makes checkStalls run no later than the given time. The caller holds mu.
func (t *Traffic) checkStallsBy(at time.Time) {
	if !t.nextStallCheck.IsZero() && !at.Before(t.nextStallCheck) {
		return
	}
	if t.nextStallCheck = at; t.stallTimer == nil {
		t.stallTimer = time.AfterFunc(time.Until(at), t.checkStalls)
		return
	}
	t.stallTimer.Reset(time.Until(at))
}

// checkStalls checks each watched request once, when its time has come.
func (t *Traffic) checkStalls() {
	t.mu.Lock()
	now, hasStalled := time.Now(), false
	t.nextStallCheck = time.Time{}
	for k := t.running.next; k != &t.running; k = k.next {
		switch {
		case k.stallsAt.IsZero():
		case now.Before(k.stallsAt):
			t.checkStallsBy(k.stallsAt)
		default:
			k.stallsAt = time.Time{}
			hasStalled = hasStalled || now.Sub(t.servedAt) >= now.Sub(k.began)/2
		}
	}
	t.mu.Unlock()
	if hasStalled {
		t.OnStall()
	}
}
