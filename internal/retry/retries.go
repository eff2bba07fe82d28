package retry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/pause"
)

// Policy is a bucket's policy for requests to S3 that failed temporarily. The zero value stands for the defaults.
type Policy struct {
	// MaxAttempts is the maximum number of attempts, including the first. 0 means 3.
	MaxAttempts int
	// InitialBackoff is the longest wait before the second attempt, and doubles for each further one. 0 means 100 ms.
	InitialBackoff time.Duration
	// MaxBackoff is the longest wait before any attempt. 0 means 1 s.
	MaxBackoff time.Duration
	// StallLimit is how long the GET for a body is retried without receiving 64 KiB, once the response to a client has
	// begun. It should exceed the timeout of a request. 0 means 30 s.
	StallLimit time.Duration
	// MaxRefusedAttempts is the number of attempts up to which a read that S3 throttles with 503 or 429 waits for
	// successes to pay for further ones. 0 means MaxAttempts if that is set, and otherwise 12.
	MaxRefusedAttempts int
}

// Timing holds the durations for retries and hedges. Package node/internal/timing sets and explains the values.
type Timing struct {
	InitialBackoff, MaxBackoff, StallLimit time.Duration // the defaults of Policy

	LongBackoff   time.Duration // the longest wait of Resume beyond Policy.MaxAttempts
	MaxRetryAfter time.Duration // the longest Retry-After that a read waits for
	RetryPeriod   time.Duration // the period of the retry budget
	WatchEvery    time.Duration // how often a request is checked

	AskedLag, UnaskedLag   time.Duration // how overdue a request is when it is hedged: if a reader joins; otherwise
	AssumedTime, LeastTime time.Duration // S3's usual time for a header or a chunk: until it is measured; at least
	// While all requests are slow, the pause between two hedges doubles from FirstTrialPause to LastTrialPause.
	FirstTrialPause, LastTrialPause time.Duration
}

// Retries sends the requests to a bucket's S3, and decides whether they are retried or hedged. Safe for concurrent use.
type Retries struct {
	policy    Policy
	timing    Timing
	jitter    func(ceiling time.Duration) time.Duration
	budget    retryBudget
	latencies latencies
	watchdog  watchdog
	// The metric's counters for the outcomes of a failed or slow attempt.
	retried, attemptsSpent, budgetSpent, toldToWait, hedged, stalled *metrics.Counter
}

// New returns the Retries for one bucket, and registers their metrics with the bucket's name as a label. All
// requests are cancelled when ctx ends.
func New(ctx context.Context, p Policy, t Timing, bucket string, now func() time.Time, set *metrics.Set) *Retries {
	p.MaxRefusedAttempts = cmp.Or(p.MaxRefusedAttempts, p.MaxAttempts, 12)
	p.MaxAttempts, p.StallLimit = cmp.Or(p.MaxAttempts, 3), cmp.Or(p.StallLimit, t.StallLimit)
	p.InitialBackoff = cmp.Or(p.InitialBackoff, t.InitialBackoff)
	p.MaxBackoff = cmp.Or(p.MaxBackoff, t.MaxBackoff)
	r := &Retries{policy: p, timing: t, jitter: fullJitter}
	r.budget.now, r.budget.period, r.latencies.timing = now, t.RetryPeriod, &r.timing
	r.watchdog.start(ctx)
	count := func(label string) *metrics.Counter {
		return set.GetOrCreateCounter(fmt.Sprintf("rookery_origin_retries_total{bucket=%q,outcome=%q}", bucket, label))
	}
	r.retried, r.attemptsSpent, r.budgetSpent = count("again"), count("attempts_spent"), count("budget_spent")
	r.toldToWait, r.hedged, r.stalled = count("told_to_wait"), count("replaced"), count("stalled")
	return r
}

// CountRequest must be called for every request to S3 that does not pass Send, including retries, because the budget is
// a share of all requests.
func (r *Retries) CountRequest() { r.budget.countRequests(1) }

// UsualTime returns how long the bucket's S3 usually takes to begin a response.
func (r *Retries) UsualTime() time.Duration { return r.latencies.usual(headerPhase) }

// fullJitter returns a random wait below ceiling, so that requests that failed together are not retried together.
func fullJitter(ceiling time.Duration) time.Duration { return rand.N(ceiling) }

// Retry waits until the request may be sent again and returns nil. failures is the number of failed attempts, and err
// is the last error. Retry returns err if no further attempt is allowed, and returns ErrClosed if ctx ends.
func (r *Retries) Retry(ctx context.Context, failures int, err error) error {
	if !isRetryable(err) {
		return err
	}
	retryAfter := retryAfterOf(err)
	wait, outcome := retryAfter+r.jitter(r.backoff(failures, r.policy.MaxBackoff)), r.retried
	switch {
	case failures >= r.policy.MaxAttempts:
		outcome = r.attemptsSpent
	case retryAfter > r.timing.MaxRetryAfter:
		outcome = r.toldToWait
	case !r.budget.spend(1):
		outcome = r.budgetSpent
	}
	if outcome != r.retried && r.retryThrottled(ctx, failures, err) {
		outcome, wait = r.retried, 0
	}
	outcome.Inc()
	if outcome != r.retried {
		return err
	}
	if pause.For(ctx, wait) != nil {
		return ErrClosed
	}
	return nil
}

// retryThrottled waits until a throttled read may be sent again outside the budget, and reports whether it may.
func (r *Retries) retryThrottled(ctx context.Context, failures int, err error) bool {
	throttle, ok := errors.AsType[Throttle](err)
	if !ok {
		return false
	}
	retryAfter := retryAfterOf(err)
	mayWait := failures < r.policy.MaxRefusedAttempts && retryAfter <= r.timing.MaxRetryAfter
	if hasTurn := mayWait && throttle.AwaitTurn(ctx, retryAfter); !hasTurn && !throttle.FailOver() {
		return false
	}
	r.budget.countRequests(-1)
	return true
}

// reserveHedge reports whether a request that is overdue by lag should be hedged. If so, the hedge counts as a retry.
func (r *Retries) reserveHedge(p phase, lag time.Duration) bool {
	if !r.budget.spend(0) || !r.latencies.mayHedge(p, lag) || !r.budget.spend(1) {
		return false
	}
	r.hedged.Inc()
	return true
}

// backoff returns the longest wait after the given number of failures. It doubles with each failure, up to most.
func (r *Retries) backoff(failures int, most time.Duration) time.Duration {
	ceiling := r.policy.InitialBackoff
	for ; failures > 1 && ceiling < most; failures-- {
		ceiling *= 2
	}
	return min(ceiling, most)
}

// A bucket may send minRetries retries, plus retryShare of its requests that are not retries. The limit exists because
// retries only add load if S3 fails for all requests.
const retryShare, minRetries = 0.2, 10

// retryBudget counts requests and retries for each period, and adds up the current and the previous period.
type retryBudget struct {
	now    func() time.Time
	period time.Duration

	mu       sync.Mutex
	start    time.Time // the start of the current period
	requests [2]int    // the number of requests, including retries: [0] in the current period, [1] in the previous one
	retries  [2]int
}

// countRequests adds n requests. A -1 offsets the next request, which then neither uses nor raises the budget.
func (b *retryBudget) countRequests(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.startPeriod()
	b.requests[0] += n
}

// spend reports whether the budget allows another retry. If so, it counts n retries.
func (b *retryBudget) spend(n int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.startPeriod()
	retries := b.retries[0] + b.retries[1]
	others := b.requests[0] + b.requests[1] - retries
	if float64(retries) >= minRetries+retryShare*float64(others) {
		return false
	}
	b.retries[0] += n
	return true
}

// startPeriod starts a new period if the current one is over. The caller holds mu.
func (b *retryBudget) startPeriod() {
	now := b.now()
	switch passed := now.Sub(b.start); {
	case passed >= 2*b.period:
		b.start, b.requests, b.retries = now, [2]int{}, [2]int{}
	case passed >= b.period:
		b.start = b.start.Add(b.period)
		b.requests, b.retries = [2]int{0, b.requests[0]}, [2]int{0, b.retries[0]}
	}
}
