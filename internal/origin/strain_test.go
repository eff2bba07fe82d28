package origin

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit/s3test"
)

const (
	refusingPool    = 50
	refusingLatency = 100 * time.Millisecond
)

// refusingSource is an S3 that answers some HEADs with 503 SlowDown.
type refusingSource struct {
	fakeSource
	refuses func(busy int) bool // gets the number of accepted requests under way; called under mu
	busy    int
}

func (s *refusingSource) Head(ctx context.Context, _ object.Key, a s3client.Call) (*object.Info, error) {
	s.mu.Lock()
	refuses := s.refuses(s.busy)
	if !refuses {
		s.busy++
	}
	s.mu.Unlock()
	if err := s.wait(ctx); err != nil || refuses {
		return nil, &object.OriginError{Status: 503, Code: "SlowDown"}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy--
	return &object.Info{}, nil
}

func refusingReplica(refuses func(busy int) bool) *replica {
	s := &refusingSource{refuses: refuses}
	s.takes = func(int) time.Duration { return refusingLatency }
	return protected(s, Protection{MaxRequests: refusingPool, Breaker: Breaker{FailureThreshold: 1e6}})
}

// headFor has clients send HEADs for a while, each at least one. It returns how many succeeded and failed.
func headFor(ctx context.Context, m *replica, d time.Duration, clients, prefixes int) (succeeded, failed float64) {
	var good, sent atomic.Int64
	var all sync.WaitGroup
	end := time.Now().Add(d)
	for range clients {
		all.Go(func() {
			for more := true; more; more = time.Now().Before(end) {
				key := object.Key{Name: fmt.Sprint(sent.Add(1)%int64(prefixes), "/k")}
				if _, err := m.Head(ctx, key, s3client.Call{}); err == nil {
					good.Add(1)
				}
			}
		})
	}
	all.Wait()
	return float64(good.Load()), float64(sent.Load() - good.Load())
}

func TestRefusalsDelayNoFirstAttempt(t *testing.T) {
	for _, share := range []float64{0.01, 0.2, 0.5, 1} {
		for _, prefixes := range []int{1, 500} {
			runInBubble(t, fmt.Sprint(share, " of ", prefixes), func(t *testing.T) {
				random := rand.New(rand.NewPCG(1, 2))
				m := refusingReplica(func(int) bool { return random.Float64() < share })
				succeeded, failed := headFor(t.Context(), m, 10*time.Second, refusingPool, prefixes)
				if want := refusingPool * float64(10*time.Second/refusingLatency); succeeded+failed != want {
					t.Errorf("S3 got %.0f requests, want %.0f as without a node", succeeded+failed, want)
				}
			})
		}
	}
}

// S3 is busy, and refuses each request that it cannot take at once.
func TestRefusalsOfABusyS3LeaveTheBreakerClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &refusingSource{refuses: func(busy int) bool { return busy >= 2 }}
		s.takes = func(int) time.Duration { return refusingLatency }
		m := protected(s, Protection{MaxRequests: refusingPool})
		m.isOnlyOne = true
		if succeeded, _ := headFor(t.Context(), m, 10*time.Second, 20, 500); succeeded < 150 || m.breaker.count.opened.Get() > 0 {
			t.Errorf("%.0f of 200 possible requests succeeded, and the breaker opened %d times; want 150 and never",
				succeeded, m.breaker.count.opened.Get())
		}
	})
}

func TestFailuresOfOptionalWorkOpenNoBreaker(t *testing.T) {
	for _, kind := range []object.RequestKind{object.KindAhead, object.KindBackground} {
		runInBubble(t, fmt.Sprint(kind), func(t *testing.T) {
			o := openProtected(t, 1, Protection{MaxRequests: 8}, nil)
			o.s3[0].Everything(&s3test.Stub{Status: 500})
			for i := range 50 {
				failed(t, o.readOther(t.Context(), fmt.Sprint(i), ofKind(kind)))
			}
			o.s3[0].Everything(nil)
			o.mustRead()
		})
	}
}

func TestOptionalWorkStopsAtTheFirstRefusalAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuses := true
		m := refusingReplica(func(int) bool { return refuses })
		headFor(t.Context(), m, 0, 1, 1)
		refuses = false
		head := func(kind object.RequestKind, name string) (took time.Duration, err error) {
			began := time.Now()
			_, err = m.Head(t.Context(), object.Key{Name: name}, s3client.Call{Attempt: ofKind(kind)})
			return time.Since(began), err
		}
		if _, err := head(object.KindAhead, "0/k"); !errors.Is(err, object.ErrNoSpare) {
			t.Errorf("a read-ahead got %v, want no spare slot", err)
		}
		if took, err := head(object.KindBackground, "0/k"); err != nil || took != refusingLatency || m.hasRoom() {
			t.Errorf("one request of prewarming got %v after %v, want a success at once, and no room for more", err, took)
		}
		time.Sleep(time.Second)
		if _, err := head(object.KindAhead, "0/k"); err != nil || !m.hasRoom() {
			t.Errorf("after a second a read-ahead got %v, want a success and room for more", err)
		}
	})
}

func TestALoneRequestThatIsRefusedTwiceEndsTheParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := refusingReplica(func(int) bool { return true })
		m.isOnlyOne = true
		parts := startGets(t, m, ahead, 3)
		time.Sleep(time.Second)
		synctest.Wait()
		parts[0].priority.Raise(rest) // a reader has reached it
		for i, want := range []bool{false, true} {
			_, _ = m.Head(t.Context(), object.Key{Name: "other/k"}, s3client.Call{})
			if parts[0].hasLostSlot() || parts[1].hasLostSlot() != want || parts[2].hasLostSlot() != want {
				t.Errorf("refusal %d: want the part with a reader to go on, and the others ended: %t", i+1, want)
			}
		}
	})
}

func TestAStalledRequestEndsThePartsUnlessOthersSucceed(t *testing.T) {
	for _, othersSucceed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := &fakeSource{}
			m := protected(s, Protection{MaxRequests: refusingPool})
			part := startGets(t, m, ahead, 1)[0]
			s.takes = func(n int) time.Duration { return map[int]time.Duration{2: time.Second, 3: 400 * time.Millisecond}[n] }
			startGets(t, m, first, 1)
			if othersSucceed {
				startGets(t, m, first, 1)
			}
			time.Sleep(900 * time.Millisecond)
			if hasEnded, mayBegin := part.hasLostSlot(), m.slots.hasSpare(); hasEnded == othersSucceed || mayBegin != othersSucceed {
				t.Errorf("others succeed: %t: the part has ended: %t, and a new one may begin: %t", othersSucceed, hasEnded, mayBegin)
			}
		})
	}
}

func TestARefusedPartEndsTheOthersThatHaveNoReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := protected(&fakeSource{}, Protection{MaxRequests: refusingPool})
		parts := startGets(t, m, ahead, 2)
		synctest.Wait()
		parts[0].priority.Raise(rest)
		m.obeyRetryAfter(object.NewPriority(ahead), &object.OriginError{Status: 429, RetryAfter: 60})
		if parts[0].hasLostSlot() || !parts[1].hasLostSlot() {
			t.Error("want the part with a reader to go on, and the other one ended")
		}
	})
}

func TestARetryAfterForAPartOfADownloadPausesParts(t *testing.T) {
	for name, c := range map[string]struct {
		kind       object.RequestKind
		retryAfter string
		want       time.Duration
	}{
		"a part": {ahead, "7", 7 * time.Second}, "a long wait": {ahead, "3600", 30 * time.Second},
		"the rest of a body": {rest, "7", 7 * time.Second}, "no Retry-After": {ahead, "", time.Second},
		"a client's first request": {first, "60", time.Second},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o := openProtected(t, 1, Protection{MaxRequests: 8}, func(o *Options) { o.Now = time.Now })
			o.s3[0].Script("b", "k", s3test.Stub{Status: 429, Header: map[string][]string{"Retry-After": {c.retryAfter}}})
			_, err := o.read(t.Context(), ofKind(c.kind))
			failed(t, err)
			began := time.Now()
			for !o.HasSpare() {
				time.Sleep(time.Second)
			}
			if got := time.Since(began); got != c.want {
				t.Errorf("parts have paused for %v, want %v", got, c.want)
			}
		})
	}
}
