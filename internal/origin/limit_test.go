package origin

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit"
)

// fakeSource is an S3 without sockets, for tests of timing.
type fakeSource struct {
	mu       sync.Mutex
	requests int
	length   int64                     // that the answers to GETs announce
	takes    func(n int) time.Duration // to the headers of the nth request
}

func (f *fakeSource) wait(ctx context.Context) error {
	f.mu.Lock()
	f.requests++
	var takes time.Duration
	if f.takes != nil {
		takes = f.takes(f.requests)
	}
	f.mu.Unlock()
	return pause.For(ctx, takes)
}

func (f *fakeSource) Head(ctx context.Context, _ object.Key, a s3client.Call) (*object.Info, error) {
	return &object.Info{}, f.wait(ctx)
}

func (f *fakeSource) Get(ctx context.Context, _ object.Fetch, a s3client.Call) (*object.Fetched, error) {
	if err := f.wait(ctx); err != nil {
		return nil, err
	}
	return &object.Fetched{Length: f.length, Body: &fakeBody{ctx, strings.NewReader("body")}}, nil
}

// fakeBody fails when its context has ended.
type fakeBody struct {
	ctx  context.Context
	from io.Reader
}

func (b *fakeBody) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.from.Read(p)
}

func (*fakeBody) Close() error { return nil }

func (f *fakeSource) Query(ctx context.Context, _ object.Query, a s3client.Call) (*object.Document, error) {
	return &object.Document{Text: []byte("document")}, f.wait(ctx)
}

// protected returns a replica with a fake S3.
func protected(s source, protection Protection) *replica {
	return protect(s, protection, time.Now, testLabels())
}

func testLabels() s3client.Labels {
	return s3client.NewLabels(Options{Name: "route", Replica: s3client.Primary, Metrics: metrics.NewSet()})
}

func TestWaitsForASlotAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{}
		m := protected(s, Protection{MaxRequests: 1})
		held, err := m.Get(t.Context(), object.Fetch{}, s3client.Call{})
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		var waiters sync.WaitGroup
		for range waitersPerSlot {
			waiters.Go(func() {
				_, err := m.Head(t.Context(), object.Key{}, s3client.Call{})
				unsent(t, err, "SlowDown", 1)
				if waited := time.Since(start); waited != maxWait {
					t.Errorf("waited for %v", waited)
				}
			})
		}
		synctest.Wait()
		_, err = m.Head(t.Context(), object.Key{}, s3client.Call{})
		unsent(t, err, "SlowDown", 1)
		if waited := time.Since(start); waited != 0 {
			t.Errorf("one too many waited for %v", waited)
		}
		waiters.Wait()
		held.Body.Close()
		if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil || s.requests != 2 {
			t.Errorf("%v after %d requests", err, s.requests)
		}
		if n := m.slots.count.rejected.Get(); n != waitersPerSlot+1 {
			t.Errorf("%d rejections counted", n)
		}
	})
}

func TestRequestsAreServedInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: func(int) time.Duration { return time.Second }}
		m := protected(s, Protection{MaxRequests: 3})
		start := time.Now()
		var all sync.WaitGroup
		for range 30 {
			all.Go(func() {
				if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if took := time.Since(start); took != 10*time.Second {
			t.Errorf("30 requests of a second, three at once, took %v", took)
		}
	})
}

// Slots that the node's budget gains go to waiting requests before new ones.
func TestQueuedRequestsGoFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		budget := newBudget(0)
		l := newSharedLimit(4, 8, budget, time.Now, newLimitCounters(testLabels()))
		var held slot
		for range 4 {
			var err error
			if held, err = l.enter(t.Context(), object.Attempt{}); err != nil {
				t.Fatal(err)
			}
		}
		var admitted []int
		var all sync.WaitGroup
		come := func(n int) {
			all.Go(func() {
				if _, err := l.enter(t.Context(), object.Attempt{}); err != nil {
					t.Error(err)
				}
				admitted = append(admitted, n)
			})
			synctest.Wait()
		}
		come(1)
		budget.Resize(1)
		come(2)
		if len(admitted) != 1 || admitted[0] != 1 {
			t.Errorf("%v have a slot, want the first", admitted)
		}
		held.leave()
		all.Wait()
	})
}

// The end of the longest wait is also the limit of all waits. The race detector varies the order of these two events.
func TestARequestThatMayWaitForTheRateIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := protected(&fakeSource{}, Protection{RequestsPerSecond: 1})
		rounds := 2000
		if testkit.RaceEnabled {
			rounds = 200
		}
		for range rounds {
			var all sync.WaitGroup
			for range 1 + maxWait/time.Second {
				all.Go(func() {
					if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
			time.Sleep(time.Minute)
		}
	})
}

func TestRequestRateIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{}
		m := protected(s, Protection{RequestsPerSecond: 10})
		start := time.Now()
		for range 30 {
			got, err := m.Get(t.Context(), object.Fetch{}, s3client.Call{})
			if err != nil {
				t.Fatal(err)
			}
			got.Body.Close()
		}
		if took := time.Since(start); took != 2*time.Second {
			t.Errorf("30 requests, ten of them at once, took %v", took)
		}
		var all sync.WaitGroup
		for range 100 { // as many as may wait
			all.Go(func() {
				if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		_, err := m.Head(t.Context(), object.Key{}, s3client.Call{})
		unsent(t, err, "SlowDown", 10)
		all.Wait()
		if s.requests != 130 {
			t.Errorf("%d requests were sent", s.requests)
		}
	})
}
