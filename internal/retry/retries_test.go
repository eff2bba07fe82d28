package retry

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// testTiming has the durations that a node passes.
var testTiming = Timing{
	InitialBackoff: 100 * time.Millisecond, MaxBackoff: time.Second, StallLimit: 30 * time.Second, LongBackoff: 2 * time.Second,
	MaxRetryAfter: 3 * time.Second, RetryPeriod: 10 * time.Second,
	AskedLag: time.Second, UnaskedLag: 3 * time.Second, WatchEvery: 250 * time.Millisecond,
	AssumedTime: 125 * time.Millisecond, LeastTime: 20 * time.Millisecond,
	FirstTrialPause: 2 * time.Second, LastTrialPause: 2 * time.Minute,
}

func slowDown(retryAfter int) error {
	return &object.OriginError{Status: 503, Code: "SlowDown", RetryAfter: retryAfter}
}

func TestRetryWaits(t *testing.T) {
	cases := map[string]struct {
		policy Policy
		errs   []error
		waits  []time.Duration // -1 where there is no further attempt
	}{
		"doubled until the attempts are spent": {
			Policy{MaxAttempts: 4, InitialBackoff: 100 * time.Millisecond, MaxBackoff: 150 * time.Millisecond},
			[]error{slowDown(0), errors.New("reset"), slowDown(0), slowDown(0)},
			[]time.Duration{100 * time.Millisecond, 150 * time.Millisecond, 150 * time.Millisecond, -1},
		},
		"the defaults": {
			Policy{}, []error{slowDown(0), slowDown(0), slowDown(0)}, []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, -1},
		},
		"no retry":    {Policy{MaxAttempts: 1}, []error{slowDown(0)}, []time.Duration{-1}},
		"Retry-After": {Policy{}, []error{slowDown(2)}, []time.Duration{2100 * time.Millisecond}},
		"long Retry-After": {
			Policy{}, []error{slowDown(3), slowDown(4)}, []time.Duration{3100 * time.Millisecond, -1},
		},
		"never sent": {Policy{}, []error{&object.OriginError{Status: 503, Unsent: true}}, []time.Duration{-1}},
		"final":      {Policy{}, []error{&object.OriginError{Status: 404}}, []time.Duration{-1}},
		"gone":       {Policy{}, []error{object.ErrGone}, []time.Duration{-1}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := New(t.Context(), c.policy, testTiming, "b", time.Now, metrics.NewSet())
				r.jitter = func(ceiling time.Duration) time.Duration { return ceiling }
				for i, err := range c.errs {
					start := time.Now()
					got := r.Retry(t.Context(), i+1, err)
					switch took := time.Since(start); {
					case c.waits[i] < 0 && (!errors.Is(got, err) || took != 0):
						t.Errorf("failure %d: %v after %v, want the error at once", i+1, got, took)
					case c.waits[i] >= 0 && (got != nil || took != c.waits[i]):
						t.Errorf("failure %d: %v after %v, want another attempt after %v", i+1, got, took, c.waits[i])
					}
				}
			})
		})
	}
}

func TestFullJitter(t *testing.T) {
	var low, high bool
	for range 1000 {
		d := fullJitter(time.Second)
		if d < 0 || d >= time.Second {
			t.Fatal(d)
		}
		low, high = low || d < 100*time.Millisecond, high || d > 900*time.Millisecond
	}
	if !low || !high {
		t.Error("the waits are not spread over the whole range")
	}
}

func TestRetryWaitEndsWithNode(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := New(t.Context(), Policy{InitialBackoff: time.Hour, MaxBackoff: time.Hour}, testTiming, "b", time.Now, metrics.NewSet())
	if err := r.Retry(ctx, 1, slowDown(0)); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v", err)
	}
}

// Retries are limited to a fifth of the other requests, and ten.
func TestRetryBudget(t *testing.T) {
	now := time.Unix(1_000, 0)
	set := metrics.NewSet()
	r := New(t.Context(), Policy{InitialBackoff: 1, MaxBackoff: 1}, testTiming, "b", func() time.Time { return now }, set)
	fail := func(requests int) (retried int) {
		for range requests {
			r.CountRequest()
			if r.Retry(t.Context(), 1, slowDown(0)) == nil {
				r.CountRequest()
				retried++
			}
		}
		return retried
	}
	for _, action := range []struct {
		pass              time.Duration
		requests, retried int
	}{
		{0, 10, 10},                                   // minRetries
		{0, 990, 200},                                 // 10 + a fifth of 1000 in all
		{testTiming.RetryPeriod - 1, 100, 20},         // the same period
		{1, 100, 20},                                  // the last one still counts
		{testTiming.RetryPeriod, 100, 30},             // 10 + a fifth of 200, less 20
		{2 * testTiming.RetryPeriod, 1, 1},            // all earlier requests are forgotten
		{2*testTiming.RetryPeriod + 1, 10_000, 2_010}, // with many requests
	} {
		now = now.Add(action.pass)
		if got := fail(action.requests); got != action.retried {
			t.Errorf("after %v more: %d retries of %d requests, want %d", action.pass, got, action.requests, action.retried)
		}
	}
	var page strings.Builder
	set.WritePrometheus(&page)
	for _, line := range []string{
		`rookery_origin_retries_total{bucket="b",outcome="again"} 2291`,
		`rookery_origin_retries_total{bucket="b",outcome="budget_spent"} 9010`,
		`rookery_origin_retries_total{bucket="b",outcome="attempts_spent"} 0`,
		`rookery_origin_retries_total{bucket="b",outcome="told_to_wait"} 0`,
	} {
		if !strings.Contains(page.String(), line+"\n") {
			t.Errorf("no line %q in\n%s", line, page.String())
		}
	}
}

// scriptedThrottle gives a number of turns, and then fails over if it may.
type scriptedThrottle struct {
	error
	turns       int
	mayFailOver bool
	notBefore   time.Duration
}

func (r *scriptedThrottle) Unwrap() error { return r.error }

func (r *scriptedThrottle) AwaitTurn(_ context.Context, notBefore time.Duration) bool {
	r.turns, r.notBefore = r.turns-1, notBefore
	return r.turns >= 0
}

func (r *scriptedThrottle) FailOver() (may bool) {
	may, r.mayFailOver = r.mayFailOver, false
	return may
}

func TestAttemptsOfARefusedRead(t *testing.T) {
	for name, c := range map[string]struct {
		maxAttempts, retryAfter, turns int
		isSpent, mayFailOver           bool
		want                           int
	}{
		"a dozen":                     {turns: 99, want: 12},
		"two turns":                   {turns: 2, want: 5},
		"without a budget":            {isSpent: true, turns: 2, want: 3},
		"a set max_attempts":          {maxAttempts: 3, turns: 99, want: 3},
		"that without a budget":       {maxAttempts: 5, isSpent: true, turns: 99, want: 5},
		"a single attempt":            {maxAttempts: 1, turns: 99, want: 1},
		"a short Retry-After":         {retryAfter: 3, turns: 1, want: 4},
		"a long Retry-After":          {retryAfter: 4, turns: 99, want: 1},
		"another replica":             {turns: 1, mayFailOver: true, want: 5},
		"that after a single attempt": {maxAttempts: 1, mayFailOver: true, want: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := New(t.Context(), Policy{MaxAttempts: c.maxAttempts}, testTiming, "b", time.Now, metrics.NewSet())
			for c.isSpent && r.budget.spend(1) {
				r.CountRequest()
			}
			throttle, attempts := &scriptedThrottle{error: slowDown(c.retryAfter), turns: c.turns, mayFailOver: c.mayFailOver}, 1
			for ; r.Retry(t.Context(), attempts, throttle) == nil; attempts++ {
				r.CountRequest()
			}
			hasWaited := throttle.turns < c.turns
			if attempts != c.want || hasWaited && throttle.notBefore != time.Duration(c.retryAfter)*time.Second {
				t.Errorf("%s: got %d attempts, not before %v; want %d", name, attempts, throttle.notBefore, c.want)
			}
		})
	}
}
