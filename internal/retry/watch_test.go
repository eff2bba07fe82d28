package retry

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/object"
)

// testOrigin responds to a GET at once, and never to a HEAD. Like the S3 client, it waits through a lazyctx.Hook.
type testOrigin struct {
	heads, canceled atomic.Int32
}

func (o *testOrigin) Head(ctx context.Context, _ object.Key, _ object.Attempt) (*object.Info, error) {
	o.heads.Add(1)
	ended := make(chan struct{})
	new(lazyctx.Hook).Set(ctx, func() { close(ended) })
	<-ended
	o.canceled.Add(1)
	return nil, ctx.Err()
}

func (o *testOrigin) Get(ctx context.Context, _ object.Fetch, _ object.Attempt) (*object.Fetched, error) {
	new(lazyctx.Hook).Set(ctx, func() { o.canceled.Add(1) })
	return &object.Fetched{Body: io.NopCloser(strings.NewReader(""))}, nil
}

// hangingHeads sends HEADs to a testOrigin, until the node is closed.
type hangingHeads struct {
	*Retries
	testOrigin
	t         *testing.T
	node      context.Context
	closeNode func()
	running   sync.WaitGroup
}

func newHangingHeads(t *testing.T) *hangingHeads {
	h := &hangingHeads{t: t}
	h.node, h.closeNode = context.WithCancel(t.Context())
	h.Retries = New(h.node, Policy{}, testTiming, "b", time.Now, metrics.NewSet())
	t.Cleanup(h.running.Wait)
	return h
}

func (h *hangingHeads) start(ctx context.Context, w *Watch) {
	h.running.Go(func() {
		if _, err := h.Send(ctx, Call{Origin: &h.testOrigin, IsHead: true}, w); !errors.Is(err, context.Canceled) {
			h.t.Errorf("got %v, want a cancellation", err)
		}
	})
	synctest.Wait()
}

func (h *hangingHeads) addFastResponses(n int) {
	for range n {
		h.latencies.add(headerPhase, 30*time.Millisecond, time.Now(), false)
	}
}

func (h *hangingHeads) expect(what string, count *atomic.Int32, want int) {
	h.t.Helper()
	if synctest.Wait(); int(count.Load()) != want {
		h.t.Errorf("got %d %s, want %d", count.Load(), what, want)
	}
}

// Other requests are fast, so the replacements are no trials, and only the retry budget limits them.
func TestReplacementsStayWithinTheRetryBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHangingHeads(t)
		var watches [3 * minRetries]Watch
		for i := range watches {
			h.start(h.node, &watches[i])
		}
		time.Sleep(2*testTiming.RetryPeriod + time.Millisecond) // the budget forgets these requests
		h.addFastResponses(1)
		for i := range watches {
			watches[i].Join(false)
			synctest.Wait()
		}
		h.expect("requests", &h.heads, len(watches)+minRetries)
	})
}

// Each late reader is another client, and a second request is no faster than the first. Other requests are fast, so
// the pause between trials does not limit the hedges.
func TestLateReadersHedgeAFetchEarlyOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHangingHeads(t)
		h.addFastResponses(knownSamples)
		var w Watch
		h.start(h.node, &w)
		for range 10 {
			time.Sleep(100 * time.Millisecond)
			h.addFastResponses(1)
			w.Join(true)
		}
		h.expect("requests", &h.heads, 2)
	})
}

func TestEachRequestIsHedgedAtItsOwnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests, apart, due = 5, 70 * time.Millisecond, 3250 * time.Millisecond
		h := newHangingHeads(t)
		h.addFastResponses(knownSamples)
		for range requests {
			h.start(h.node, new(Watch))
			h.start(h.node, nil) // a single reader's request is not hedged
			time.Sleep(apart)
		}
		time.Sleep(due - requests*apart - 1)
		for i := range requests {
			h.addFastResponses(1)
			h.expect("requests just before a hedge", &h.heads, 2*requests+i)
			time.Sleep(time.Nanosecond)
			h.expect("requests", &h.heads, 2*requests+i+1)
			time.Sleep(apart - 1)
		}
	})
}

func TestRequestsEndWithTheirReaderAndWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHangingHeads(t)
		defer h.watchdog.cancelAll() // otherwise a failed test would wait for its requests for ever
		reader, leave := context.WithCancel(t.Context())
		h.start(reader, nil)
		h.start(reader, new(Watch))
		h.start(t.Context(), nil)
		h.start(h.node, new(Watch))
		get, err := h.Send(h.node, Call{Origin: &h.testOrigin}, new(Watch))
		if err != nil {
			t.Fatal(err)
		}
		defer get.Close()
		leave()
		h.expect("cancellations after a reader has left", &h.canceled, 2)
		h.closeNode()
		h.expect("cancellations after the node has closed", &h.canceled, 5)
		h.start(t.Context(), nil)
		h.expect("cancellations after a further request", &h.canceled, 6)
	})
}

func TestTheWatchdogRestsWhileNoRequestWaitsForS3(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, w := newHangingHeads(t), new(Watch)
		get, err := h.Send(h.node, Call{Origin: &h.testOrigin}, w)
		if err != nil {
			t.Fatal(err)
		}
		w.BeginBody(h.node, get, nil, 1)
		time.Sleep(testTiming.AskedLag)
		if synctest.Wait(); h.watchdog.firesAt != never {
			t.Errorf("the timer fires at %v for a paused body, want it stopped", h.watchdog.firesAt)
		}
		w.EndBody(false)
		if get.Close(); len(h.watchdog.open) != 0 {
			t.Errorf("%d requests are open, want none", len(h.watchdog.open))
		}
	})
}
