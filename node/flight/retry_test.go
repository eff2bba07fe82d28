package flight

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

func slowDown(retryAfter int) error {
	return &object.OriginError{Status: 503, Code: "SlowDown", RetryAfter: retryAfter}
}

func TestRetryWaits(t *testing.T) {
	cases := map[string]struct {
		policy Retry
		errs   []error
		waits  []time.Duration // -1 where there is no further attempt
	}{
		"doubled until the attempts are spent": {
			Retry{MaxAttempts: 4, InitialBackoff: 100 * time.Millisecond, MaxBackoff: 150 * time.Millisecond},
			[]error{slowDown(0), errors.New("reset"), slowDown(0), slowDown(0)},
			[]time.Duration{100 * time.Millisecond, 150 * time.Millisecond, 150 * time.Millisecond, -1},
		},
		"the defaults": {
			Retry{}, []error{slowDown(0), slowDown(0), slowDown(0)}, []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, -1},
		},
		"no retry":    {Retry{MaxAttempts: 1}, []error{slowDown(0)}, []time.Duration{-1}},
		"Retry-After": {Retry{}, []error{slowDown(2)}, []time.Duration{2100 * time.Millisecond}},
		"long Retry-After": {
			Retry{}, []error{slowDown(3), slowDown(4)}, []time.Duration{3100 * time.Millisecond, -1},
		},
		"never sent": {Retry{}, []error{&object.OriginError{Status: 503, Unsent: true}}, []time.Duration{-1}},
		"final":      {Retry{}, []error{&object.OriginError{Status: 404}}, []time.Duration{-1}},
		"gone":       {Retry{}, []error{object.ErrGone}, []time.Duration{-1}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewRetries(c.policy, "b", time.Now, metrics.NewSet())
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
	r := NewRetries(Retry{InitialBackoff: time.Hour, MaxBackoff: time.Hour}, "b", time.Now, metrics.NewSet())
	if err := r.Retry(ctx, 1, slowDown(0)); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v", err)
	}
}

// Retries are limited to a fifth of the other requests, and ten.
func TestRetryBudget(t *testing.T) {
	now := time.Unix(1_000, 0)
	set := metrics.NewSet()
	r := NewRetries(Retry{InitialBackoff: 1, MaxBackoff: 1}, "b", func() time.Time { return now }, set)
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
		{0, 10, 10},                               // minRetries
		{0, 990, 200},                             // 10 + a fifth of 1000 in all
		{timing.RetryPeriod - 1, 100, 20},         // the same period
		{1, 100, 20},                              // the last one still counts
		{timing.RetryPeriod, 100, 30},             // 10 + a fifth of 200, less 20
		{2 * timing.RetryPeriod, 1, 1},            // all earlier requests are forgotten
		{2*timing.RetryPeriod + 1, 10_000, 2_010}, // with many requests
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
