package origin

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/retry"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

type Hedge = retry.HedgePolicy

// hedgeMinSamples is how many response times a retry.Credit needs before it hedges.
const hedgeMinSamples = 20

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
		m := protected(s, Protection{Hedge: Hedge{Quantile: 0.8, MaxExtra: 0.2}})
		h := m.hedge
		for range hedgeMinSamples + 4 {
			if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil {
				t.Fatal(err)
			}
		}
		start := time.Now()
		got, err := m.Get(t.Context(), object.Fetch{}, s3client.Call{})
		if took := time.Since(start); err != nil || took != 15*time.Millisecond {
			t.Fatalf("%v after %v", err, took)
		}
		if text, err := io.ReadAll(got.Body); err != nil || string(text) != "body" {
			t.Errorf("%q, %v", text, err)
		}
		got.Body.Close()
		h.Close()
		if took := time.Since(start); took != 15*time.Millisecond {
			t.Errorf("the loser went on for %v", took)
		}
		if s.requests != hedgeMinSamples+6 || h.Won.Get() != 1 || h.Lost.Get() != 0 {
			t.Errorf("%d requests, %d hedges won, %d lost", s.requests, h.Won.Get(), h.Lost.Get())
		}
	})
}

func TestBodiesShareTheCreditAndTheCountersOfHeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: func(int) time.Duration { return 10 * time.Millisecond }}
		m := protected(s, Protection{Hedge: Hedge{Quantile: 0.9, MaxExtra: 0.1}})
		h := m.hedge
		for range hedgeMinSamples {
			if h.ForBody() != nil {
				t.Fatal("a body has a hedger before the usual time is known")
			}
			_, err := m.Head(t.Context(), object.Key{}, s3client.Call{})
			testkit.Must(t, err)
		}
		s.takes = func(int) time.Duration { return time.Millisecond }
		got, err := m.Get(t.Context(), object.Fetch{}, s3client.Call{})
		testkit.Must(t, err)
		got.Body.Close()
		if delay := got.Hedger.Delay(); delay != 10*time.Millisecond {
			t.Errorf("a body may pause for %v, want the 10 ms of a header", delay)
		}
		for i, want := range []bool{true, true, false} { // 21 requests have earned two
			body := h.ForBody()
			if body.Reserve() != want {
				t.Errorf("hedge %d is allowed: %t, want %t", i, !want, want)
			}
			body.End(i == 0)
		}
		if won, lost, withheld := h.Won.Get(), h.Lost.Get(), h.Withheld.Get(); won != 1 || lost != 1 || withheld != 1 {
			t.Errorf("%d won, %d lost, %d withheld, want one each", won, lost, withheld)
		}
	})
}

// Second requests never exceed their share of all, however late the first ones are.
func TestHedgesHaveACap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: func(n int) time.Duration { return time.Duration(n) * time.Millisecond }} // each later than all before
		m := protected(s, Protection{Hedge: Hedge{Quantile: 0.5}})
		h := m.hedge
		for range 1000 {
			if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil {
				t.Fatal(err)
			}
		}
		h.Close()
		if extra := s.requests - 1000; extra < 40 || extra > 50 {
			t.Errorf("%d second requests of 1000, want at most 50", extra)
		}
		if h.Withheld.Get() == 0 {
			t.Error("none was withheld")
		}
	})
}

func TestAHedgeNeedsASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: func(n int) time.Duration { return time.Duration(n) * time.Millisecond }}
		m := protected(s, Protection{MaxRequests: 1, Hedge: Hedge{Quantile: 0.5, MaxExtra: 1}})
		h, slots := m.hedge, m.slots
		for range 100 {
			if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil {
				t.Fatal(err)
			}
		}
		if s.requests != 100 {
			t.Errorf("%d requests with one slot", s.requests)
		}
		slots.max = 2
		for range 10 {
			if _, err := m.Head(t.Context(), object.Key{}, s3client.Call{}); err != nil {
				t.Fatal(err)
			}
		}
		h.Close()
		if _, used, _ := slots.load(); s.requests != 120 || used != 0 {
			t.Errorf("%d requests with two slots, %d still held", s.requests, used)
		}
	})
}

// warmUp makes a millisecond the usual time of a response.
func warmUp(t *testing.T, c *retry.Credit) {
	for range hedgeMinSamples {
		retry.Race(t.Context(), c, func(ctx context.Context) (int, error) { return 0, pause.For(ctx, time.Millisecond) }, nil).Cancel()
	}
}

// If one request fails and the other gets an answer, the answer counts, even if it is a refusal.
func TestAFailureLosesToAnAnswer(t *testing.T) {
	absent := &object.OriginError{Status: 404}
	for _, failed := range []bool{false, true} { // whether the second request fails
		synctest.Test(t, func(t *testing.T) {
			var sent atomic.Int32
			m := protected(&fakeSource{}, Protection{Hedge: Hedge{Quantile: 0.5, MaxExtra: 1}})
			warmUp(t, m.hedge)
			won := retry.Race(t.Context(), m.hedge, func(context.Context) (int, error) {
				if isSecond := sent.Add(1) > 1; isSecond == failed {
					time.Sleep(time.Second)
					return 0, &object.OriginError{Status: 500}
				}
				time.Sleep(2 * time.Second)
				return 0, absent
			}, func(int) {})
			if !errors.Is(won.Err, absent) {
				t.Errorf("the second failed: %t; won has %v", failed, won.Err)
			}
		})
	}
}

// Over sockets: the first GET blocks before its header, the second returns the body, and the first
// is cancelled at S3.
func TestTheLoserOfARaceIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{MaxRequests: 8, Hedge: Hedge{Quantile: 0.9, MaxExtra: 1}}, nil)
		for range hedgeMinSamples {
			o.mustRead()
		}
		gate := o.s3[0].Hold("b", "k", s3test.BeforeHeaders)
		done := make(chan error)
		go func() {
			_, err := o.read(testkit.Context(t), object.Attempt{})
			done <- err
		}()
		<-gate.Reached()
		<-gate.Reached() // the second request has arrived
		o.expectRequests(hedgeMinSamples + 2)
		gate.Open()
		if err := <-done; err != nil {
			t.Error(err)
		}
		o.replicas[0].hedge.Close()
		if _, used, _ := o.replicas[0].slots.load(); used != 0 {
			t.Errorf("%d slots are still held", used)
		}
	})
}

func TestARefusedHedgeLeavesTheFirstRequestRunning(t *testing.T) {
	for _, status := range []int{429, 500, 503} {
		synctest.Test(t, func(t *testing.T) {
			o := openProtected(t, 1, Protection{Hedge: Hedge{Quantile: 0.5, MaxExtra: 1}}, nil)
			warmUp(t, o.replicas[0].hedge)
			gate := o.s3[0].Hold("b", "k", s3test.BeforeHeaders)
			time.AfterFunc(time.Second, gate.Open)
			var sent atomic.Int32
			r := retry.Race(t.Context(), o.replicas[0].hedge, func(ctx context.Context) (*object.Info, error) {
				if sent.Add(1) > 1 {
					return nil, &object.OriginError{Status: status}
				}
				return o.replicas[0].client.Head(ctx, o.key, s3client.Call{})
			}, func(*object.Info) {})
			got, cancel, err := r.Value, r.Cancel, r.Err
			if cancel(); err != nil || got.Size != o.object.Size || sent.Load() != 2 {
				t.Errorf("after a %d for the hedge: got %v after %d requests, want the first one's response", status, err, sent.Load())
			}
		})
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
			s, got := m.slots.try()
			if s.leave(); got != want {
				t.Errorf("with %d slots: a hedge gets one: %t, want %t", pool, got, want)
			}
		})
	}
}
