package origin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// Breaker configures the circuit breaker, which stops requests to a failing origin. Zero values are replaced by
// defaults.
type Breaker struct {
	FailureThreshold int           // how many different keys must fail in a row to open the breaker; 0 means 5
	SuccessThreshold int           // how many successes close the breaker again; 0 means 2
	Timeout          time.Duration // how long the breaker stays open; 0 means 60 s
	HalfOpenRequests int           // how many trial requests a half-open breaker allows at once; 0 means 3
}

func (b *Breaker) complete() {
	b.FailureThreshold = cmp.Or(b.FailureThreshold, 5)
	b.SuccessThreshold = cmp.Or(b.SuccessThreshold, 2)
	b.HalfOpenRequests = cmp.Or(b.HalfOpenRequests, 3)
	b.Timeout = cmp.Or(b.Timeout, time.Minute)
}

type state int

// The states of a breaker. The metric rookery_origin_breaker_state shows these numbers.
const (
	closed state = iota
	halfOpen
	open
)

// maxFailedKeys bounds the keys that a half-open breaker remembers.
const maxFailedKeys = 256

// breaker is a circuit breaker. It opens after requests for several different keys have failed in a row. After a while
// it lets a few trial requests through, and it closes when the trials succeed. Safe for concurrent use.
//
// A 5xx, a timeout and a truncated body are failures. A 4xx or 501 is a valid response, and a request that its caller
// has canceled does not count. A key that fails repeatedly counts as one failure, and so does a prefix that S3
// throttles. In these two cases, probes find out whether the whole origin has failed.
type breaker struct {
	policy Breaker
	now    func() time.Time
	count  breakerCounters

	// doubt wakes the goroutine that probes the replica. The channel holds an element while a probe is pending.
	doubt chan struct{}

	mu    sync.Mutex
	state state
	// opens is a context that is canceled when the breaker opens, and end is its cancel function. Both fields are
	// replaced when the breaker closes.
	opens context.Context
	end   context.CancelFunc
	// term is a counter that increases with each change of state. The breaker ignores the result of a request that it
	// admitted before the last change.
	term int
	// failed holds the keys and prefixes that have failed since the last success. Once the breaker has opened, the set
	// is not cleared until the breaker closes, or until it has maxFailedKeys.
	failed   map[string]struct{}
	hasHung  bool // one of these failures was a timeout, and no probe has succeeded since
	run      int  // successes in a row while half open
	trials   int  // trial requests under way while half open
	retrying bool // a trial request is under way for a key that has already failed
	probes   int  // number of probes that have failed while the breaker was closed
	until    time.Time
	// staysHalfOpen says that the last probe has succeeded, and that no other replica can serve. Every request is then
	// a trial, and a failed one only restarts the run, so that readers of broken objects cannot lock out the others.
	staysHalfOpen bool
	// If the breaker opens again soon after probes have closed it, it requires more successful probes before it next
	// closes. closedAt is when the breaker last closed. relapses is how many times in a row it has reopened within
	// relapseWithin. well is how many probes in a row have succeeded since it opened.
	closedAt       time.Time
	relapses, well int
}

const (
	// A breaker that reopens within relapseWithin after closing has relapsed: the probes that closed it were
	// misleading. Probes can mislead because they are HEADs, and an S3 may hang only in GETs.
	relapseWithin = time.Minute
	// Each time that the breaker reopens soon after closing, it requires twice as many successful probes to close
	// again. maxRelapses caps these doublings. The maximum is thus 2^6 probes, which take about a minute.
	maxRelapses = 6
)

// errOpen is wrapped in the error of a request that the breaker refused.
var errOpen = errors.New("circuit breaker is open")

func newBreaker(p Breaker, now func() time.Time, c breakerCounters) *breaker {
	p.complete()
	b := &breaker{policy: p, now: now, count: c, doubt: make(chan struct{}, 1), failed: map[string]struct{}{}}
	b.opens, b.end = context.WithCancel(context.Background())
	return b
}

// pass is the breaker's permission to send one request.
type pass struct {
	term int
	name string // the request's key, or a list's prefix
	// again is true if the breaker is half open and the request is for a key that has already failed. Such a request
	// does not count against HalfOpenRequests, and its failure is ignored.
	again bool
}

// nameOf returns the key or prefix of a query.
func nameOf(q *object.Query) string {
	if q.IsList() {
		return q.List.Prefix
	}
	return q.Key.Name
}

// admit lets a request through or refuses it at once.
func (b *breaker) admit(name string) (pass, error) {
	p, wait := b.tryPass(name)
	if wait == 0 {
		return p, nil
	}
	b.count.refused.Inc()
	return p, refuse(errOpen, "ServiceUnavailable", "The origin has failed too often in a row.", wait)
}

// admitAnyway lets a request through even if the breaker is open. If admit would have refused the request, the breaker
// ignores the request's result.
func (b *breaker) admitAnyway(name string) pass {
	p, _ := b.tryPass(name)
	return p
}

// tryPass asks the breaker for permission to send a request. If the request may be sent, wait is 0. Otherwise wait is
// how long the caller should wait, and p is a placeholder that settle ignores.
func (b *breaker) tryPass(name string) (p pass, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state == closed {
		return pass{term: b.term, name: name}, 0
	}
	now := b.now()
	if b.state == open && !now.Before(b.until) {
		b.become(halfOpen)
	}
	p, wait = pass{term: b.term, name: name}, time.Second
	switch {
	case b.state == open:
		wait = b.until.Sub(now)
	case b.hasFailed(name) && !b.staysHalfOpen:
		if !b.retrying {
			b.retrying, p.again = true, true
			return p, 0
		}
	case b.trials < b.policy.HalfOpenRequests || b.staysHalfOpen:
		b.trials++
		return p, 0
	}
	return pass{term: -1}, wait
}

// hasFailed reports whether the given key, or the key's prefix, is among the failures that opened the breaker. The
// caller holds mu.
func (b *breaker) hasFailed(name string) bool {
	_, key := b.failed[name]
	_, prefix := b.failed[prefixOf(name)]
	return key || prefix
}

// refuse returns the 503 for a request that the node refuses to send to S3. wait becomes the error's Retry-After.
func refuse(why error, code, message string, wait time.Duration) error {
	return fmt.Errorf("%w: %w", &object.OriginError{
		Status: http.StatusServiceUnavailable, Code: code, Message: message, Unsent: true,
		RetryAfter: int((wait + time.Second - 1) / time.Second),
	}, why)
}

// settle counts the result of a request that admit let through. hasFailover says that another replica is healthy.
func (b *breaker) settle(ctx context.Context, p pass, err error, hasFailover bool) {
	signal := signalForBreaker(ctx, err, hasFailover)
	if errors.Is(err, s3client.ErrCredentials) {
		b.requestProbe()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case p.term != b.term:
		return
	case b.state == closed && signal == good:
		clear(b.failed)
		b.hasHung = false
	case b.state == closed && signal >= bad:
		b.fail(culprit(p.name, err), signal)
	case b.state == halfOpen && p.again:
		b.retrying = false
		if signal == good {
			b.trial(signal)
		}
	case b.state == halfOpen:
		b.trials--
		if len(b.failed) >= maxFailedKeys {
			clear(b.failed)
		}
		if signal >= bad {
			b.failed[culprit(p.name, err)] = struct{}{}
		}
		b.trial(signal)
	}
}

// wouldOpen reports whether a failure of this key or prefix would open the breaker.
func (b *breaker) wouldOpen(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, isCounted := b.failed[name]
	return b.state == closed && !isCounted && len(b.failed)+1 >= b.policy.FailureThreshold
}

// isHealthyFor reports whether the breaker is closed, and no request for this key or prefix has just hung.
func (b *breaker) isHealthyFor(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state == closed && !(b.hasHung && b.hasFailed(name))
}

func (b *breaker) current() state {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state
}

// Opening returns a context that is canceled when the breaker opens. If the breaker is not closed now, the context is
// never canceled.
func (b *breaker) Opening() context.Context {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state != closed {
		return context.Background()
	}
	return b.opens
}

// progress returns how many different keys have failed since the last success, and how many trials in a row have
// succeeded while the breaker is half open.
func (b *breaker) progress() (failures, successes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state == halfOpen {
		successes = b.run
	}
	return len(b.failed), successes
}

// doubted reports whether the origin's health is in doubt: the breaker is not closed, or a request has failed since the
// last success.
func (b *breaker) doubted() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state != closed || len(b.failed) > 0
}
