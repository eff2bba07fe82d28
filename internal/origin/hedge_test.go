package origin

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/retry"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

type Hedge = retry.HedgePolicy

// hedgeMinSamples is how many response times s3.hedge needs before it hedges.
const hedgeMinSamples = 20

// hedgedOrigin sends requests to an origin with s3.hedge, as a node does.
type hedgedOrigin struct {
	*Origin
	*retry.Credit
	t       *testing.T
	retries *retry.Retries
}

func withRetries(t *testing.T, o *Origin) *hedgedOrigin {
	timing := retry.Timing{
		RetryPeriod: 10 * time.Second, WatchEvery: 250 * time.Millisecond, AskedLag: time.Second, UnaskedLag: 3 * time.Second,
		AssumedTime: 125 * time.Millisecond, LeastTime: 20 * time.Millisecond,
	}
	retries := retry.New(t.Context(), retry.Policy{MaxAttempts: 1}, timing, "route", time.Now, metrics.NewSet())
	return &hedgedOrigin{Origin: o, Credit: o.replicas[0].hedge, t: t, retries: retries}
}

// hedged returns a hedgedOrigin with a fake S3.
func hedged(t *testing.T, s source, p Protection) *hedgedOrigin {
	replicas := []*replica{protected(s, p)}
	return withRetries(t, &Origin{replicas: replicas, router: newRouter(ByPriority, replicas, time.Now)})
}

func (o *hedgedOrigin) send(call retry.Call, w *retry.Watch) (*retry.Request, error) {
	call.Origin = o.Origin
	return o.retries.Send(o.t.Context(), call, w)
}

// heads sends HEADs one after the other. Every other one has a Watch.
func (o *hedgedOrigin) heads(n int, key object.Key) {
	o.t.Helper()
	for i := range n {
		q, err := o.send(retry.Call{IsHead: true, Fetch: object.Fetch{Key: key}}, []*retry.Watch{nil, {}}[i%2])
		testkit.Must(o.t, err)
		q.Close()
	}
}

func (o *hedgedOrigin) expectOutcomes(won, lost, withheld uint64) {
	o.t.Helper()
	got, want := [...]uint64{o.Won.Get(), o.Lost.Get(), o.Withheld.Get()}, [...]uint64{won, lost, withheld}
	if got != want {
		o.t.Errorf("got %v hedges that were won, lost and withheld, want %v", got, want)
	}
}

func (o *hedgedOrigin) expectFreeSlots() {
	o.t.Helper()
	if _, used, _ := o.replicas[0].slots.load(); used != 0 {
		o.t.Errorf("%d slots are still held, want none", used)
	}
}

// The first twenty requests take 10 ms and 5 ms, so a request is late after 10 ms. The next would
// take a second; it is sent twice and answered after 15 ms.
func TestALateRequestIsHedged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: func(n int) time.Duration {
			switch {
			case n <= hedgeMinSamples:
				return 10 * time.Millisecond
			case n == hedgeMinSamples+5:
				return time.Second
			}
			return 5 * time.Millisecond
		}}
		o := hedged(t, s, Protection{MaxRequests: 8, Hedge: Hedge{Quantile: 0.8, MaxExtra: 0.2}})
		o.heads(hedgeMinSamples+4, object.Key{})
		start := time.Now()
		got, err := o.send(retry.Call{}, nil)
		if took := time.Since(start); err != nil || took != 15*time.Millisecond {
			t.Fatalf("%v after %v", err, took)
		}
		if text, err := io.ReadAll(got.Fetched.Body); err != nil || string(text) != "body" {
			t.Errorf("%q, %v", text, err)
		}
		got.Close()
		if s.requests != hedgeMinSamples+6 {
			t.Errorf("got %d requests, want %d", s.requests, hedgeMinSamples+6)
		}
		o.expectOutcomes(1, 0, 0)
		o.expectFreeSlots()
	})
}

// pausingBody is a body whose hedges go to the same origin.
type pausingBody struct {
	origin  *Origin
	isValid bool // the response to a hedge can replace the body
}

func (b *pausingBody) BeginHedge() (retry.Call, bool) { return retry.Call{Origin: b.origin}, true }

func (b *pausingBody) EndHedge(object.Fetch, *object.Fetched, error) bool { return b.isValid }

func TestBodiesShareTheCreditAndTheCountersOfHeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const header = 30 * time.Millisecond
		s := &fakeSource{takes: func(int) time.Duration { return header }}
		o := hedged(t, s, Protection{Hedge: Hedge{Quantile: 0.9, MaxExtra: 0.1}})
		pauseBody := func(lasts time.Duration, isValid bool) {
			w := new(retry.Watch)
			q, err := o.send(retry.Call{}, w)
			testkit.Must(t, err)
			defer q.Close()
			w.BeginBody(t.Context(), q, &pausingBody{o.Origin, isValid}, 4)
			w.Reading()
			time.Sleep(lasts)
			if winner := w.EndBody(false); winner != nil {
				winner.Close()
			}
		}
		pauseBody(time.Second, true) // the usual time is not known yet
		o.heads(hedgeMinSamples-1, object.Key{})
		s.takes = func(int) time.Duration { return time.Millisecond }
		pauseBody(header-1, true)
		o.expectOutcomes(0, 0, 0)
		for i := range 3 { // the requests have earned two hedges
			pauseBody(header+2*time.Millisecond, i == 0)
		}
		o.expectOutcomes(1, 1, 1)
	})
}

// everLater makes the request with the number n take longer than all before it. The nanoseconds keep a response from
// arriving at the same instant as the check for a hedge, because the scheduler would then decide the order.
func everLater(n int) time.Duration { return time.Duration(n)*time.Millisecond + time.Duration(n*n) }

// Second requests never exceed their share of all, however late the first ones are.
func TestHedgesHaveACap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: everLater}
		o := hedged(t, s, Protection{Hedge: Hedge{Quantile: 0.5}})
		o.heads(1000, object.Key{})
		if extra := s.requests - 1000; extra < 40 || extra > 50 {
			t.Errorf("%d second requests of 1000, want at most 50", extra)
		}
		if o.Withheld.Get() == 0 {
			t.Error("none was withheld")
		}
	})
}

func TestAHedgeNeedsASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: everLater}
		o := hedged(t, s, Protection{MaxRequests: 1, Hedge: Hedge{Quantile: 0.5, MaxExtra: 1}})
		if o.heads(100, object.Key{}); s.requests != 100 {
			t.Errorf("%d requests with one slot", s.requests)
		}
		slots := o.replicas[0].slots
		slots.mu.Lock()
		slots.max = 2
		slots.mu.Unlock()
		if o.heads(10, object.Key{}); s.requests != 120 {
			t.Errorf("%d requests with two slots", s.requests)
		}
		o.expectFreeSlots()
	})
}

// scriptedHeads is an S3 whose HEADs take a millisecond until it has a script. The script gets the request's number.
type scriptedHeads struct {
	fakeSource
	sent   atomic.Int32
	script func(n int32) (time.Duration, error)
}

func (s *scriptedHeads) Head(ctx context.Context, _ object.Key, _ s3client.Call) (*object.Info, error) {
	takes, err := time.Millisecond, error(nil)
	if s.script != nil {
		takes, err = s.script(s.sent.Add(1))
	}
	return &object.Info{}, cmp.Or(pause.For(ctx, takes), err)
}

// If one request fails and the other gets an answer, the answer counts, even if it is a refusal.
func TestAFailureLosesToAnAnswer(t *testing.T) {
	for _, status := range []int{429, 500, 503} {
		for _, answer := range []error{nil, &object.OriginError{Status: 404}} {
			for _, failing := range []int32{1, 2} {
				synctest.Test(t, func(t *testing.T) {
					s := new(scriptedHeads)
					o := hedged(t, s, Protection{Hedge: Hedge{Quantile: 0.5, MaxExtra: 1}})
					o.heads(hedgeMinSamples, object.Key{})
					s.script = func(n int32) (time.Duration, error) {
						if n == failing {
							return time.Second, &object.OriginError{Status: status}
						}
						return 2 * time.Second, answer
					}
					if _, err := o.send(retry.Call{IsHead: true}, nil); !errors.Is(err, answer) || s.sent.Load() != 2 {
						t.Errorf("request %d got a %d: got %v after %d requests, want %v", failing, status, err, s.sent.Load(), answer)
					}
				})
			}
		}
	}
}

// Over sockets: the first GET blocks before its header, the second returns the body, and the first
// is cancelled at S3.
func TestTheLoserOfARaceIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openProtected(t, 1, Protection{MaxRequests: 8, Hedge: Hedge{Quantile: 0.9, MaxExtra: 1}}, nil)
		o := withRetries(t, c.Origin)
		o.heads(hedgeMinSamples, c.key)
		gate := c.s3[0].Hold("b", "k", s3test.BeforeHeaders)
		done := make(chan error)
		go func() {
			q, err := o.send(retry.Call{Fetch: object.Fetch{Key: c.key}}, new(retry.Watch))
			if err == nil {
				_, err = c.object.CheckReader(q.Fetched.Body, 0, c.object.Size)
				q.Close()
			}
			done <- err
		}()
		<-gate.Reached()
		<-gate.Reached() // the second request has arrived
		c.expectRequests(hedgeMinSamples + 2)
		gate.Open()
		if err := <-done; err != nil {
			t.Error(err)
		}
		o.expectFreeSlots()
	})
}

// instantHeads is an S3 that responds to each HEAD at once, without an allocation.
type instantHeads struct {
	fakeSource
	info *object.Info
	err  error
	hook lazyctx.Hook
}

func (s *instantHeads) Head(ctx context.Context, _ object.Key, _ s3client.Call) (*object.Info, error) {
	s.hook.Set(ctx, func() {})
	s.hook.Stop()
	return s.info, s.err
}

func TestAllocationsOfAHead(t *testing.T) {
	for _, s := range []*instantHeads{{info: new(object.Info)}, {err: &object.OriginError{Status: 404}}} {
		o, w := hedged(t, s, Protection{MaxRequests: 8}), new(retry.Watch)
		w.Wait.Clients = clients(true)
		got := testing.AllocsPerRun(100, func() {
			if q, err := o.send(retry.Call{IsHead: true}, w); err == nil {
				q.Close()
			}
		})
		if got > 3 {
			t.Errorf("a HEAD with the error %v makes %v allocations, want at most 3", s.err, got)
		}
	}
}

func TestOnlyRequestsThatWaitForASlotHoldHedgesBack(t *testing.T) {
	for pool, want := range map[int]bool{100: true, 5: false} {
		synctest.Test(t, func(t *testing.T) {
			m := protected(&fakeSource{takes: func(int) time.Duration { return time.Second }}, Protection{MaxRequests: pool})
			var work sync.WaitGroup
			defer work.Wait()
			for range 20 {
				work.Go(func() {
					_, _ = m.Head(t.Context(), object.Key{}, s3client.Call{Attempt: ofKind(background)})
				})
			}
			synctest.Wait()
			if got := m.slots.hasFreeSlot(); got != want {
				t.Errorf("with %d slots: a hedge gets one: %t, want %t", pool, got, want)
			}
		})
	}
}
