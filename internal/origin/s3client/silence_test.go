package s3client

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// timedBreaker is a Breaker that opens when its context ends.
type timedBreaker struct{ opening context.Context }

func (b timedBreaker) Opening() context.Context { return b.opening }

func failoverUntil(t *testing.T, opens time.Duration) Call {
	opening, cancel := context.WithTimeout(t.Context(), opens)
	t.Cleanup(cancel)
	return Call{Failover: timedBreaker{opening}}
}

// A read on a new connection has a timer, and one on a kept connection has only that connection's deadline.
func TestASilentS3TimesOutOnNewAndKeptConnections(t *testing.T) {
	const timeout = 10 * time.Second
	queuedFor := func(long time.Duration) Call {
		start := time.Now()
		return Call{Queue: queuedUntil(start.Add(long))}
	}
	for name, c := range map[string]struct {
		call func(*testing.T) Call
		want time.Duration
	}{
		"alone":              {func(*testing.T) Call { return Call{} }, timeout},
		"in a queue":         {func(*testing.T) Call { return queuedFor(14 * time.Second) }, 14 * time.Second},
		"in a long queue":    {func(*testing.T) Call { return queuedFor(time.Hour) }, queueFactor * timeout},
		"with failover":      {func(t *testing.T) Call { return failoverUntil(t, time.Hour) }, FailoverAfter},
		"as a breaker opens": {func(t *testing.T) Call { return failoverUntil(t, time.Second) }, time.Second},
	} {
		for _, isKept := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s := scriptInMemory(t, 1, timeout)
				s.longTimeout = time.Hour
				if isKept {
					_, err := s.Head(t.Context(), s.key, Call{})
					testkit.Must(t, err)
					time.Sleep(timeout / 2)
				}
				s.Script("b", "dir/k", s3test.Stub{Silent: true})
				start := time.Now()
				_, err := s.Head(t.Context(), s.key, c.call(t))
				failed, took := asOriginError(err), time.Since(start)
				if failed == nil || failed.Status != http.StatusGatewayTimeout || took != c.want {
					t.Errorf("%s, kept %t: got %v after %v, want a 504 after %v", name, isKept, err, took, c.want)
				}
			})
		}
	}
}

// queuedUntil is a Queue that ends at a given time.
type queuedUntil time.Time

func (q queuedUntil) IsQueued() bool { return time.Now().Before(time.Time(q)) }
