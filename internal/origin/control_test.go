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

func (s *refusingSource) Head(ctx context.Context, _ object.Key, _ string) (*object.Info, error) {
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
				if _, err := m.Head(ctx, key, ""); err == nil {
					good.Add(1)
				}
			}
		})
	}
	all.Wait()
	return float64(good.Load()), float64(sent.Load() - good.Load())
}

func TestTheLimitFollowsTheShareOfRefusals(t *testing.T) {
	for name, c := range map[string]struct {
		share              float64 // of requests that S3 refuses at random
		capacity, prefixes int     // S3 also refuses requests beyond capacity at once
	}{
		"1 % of one prefix":    {0.01, refusingPool, 1},
		"1 % of many prefixes": {0.01, refusingPool, 500},
		"an overloaded prefix": {0, 10, 1},
		"an overloaded bucket": {0, 10, 500},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(1, 2))
				m := refusingReplica(func(busy int) bool { return busy >= c.capacity || random.Float64() < c.share })
				succeeded, failed := headFor(t.Context(), m, time.Minute, 64, c.prefixes)
				possible := float64(c.capacity) * float64(time.Minute/refusingLatency)
				t.Logf("%.0f of %.0f possible requests succeeded, %.0f failed", succeeded, possible, failed)
				if succeeded < 0.9*possible || failed > 0.1*succeeded {
					t.Error("want at least 90 % of the possible requests, and at most a tenth as many failures")
				}
			})
		})
	}
}

func TestReadsAfterABurstOfRefusalsSucceed(t *testing.T) {
	for name, c := range map[string]struct {
		lasts             time.Duration
		clients, prefixes int
		want              time.Duration // for 500 reads at once, which otherwise take a second
	}{
		"one refusal":            {0, 1, 1, 1100 * time.Millisecond},
		"all that are under way": {0, refusingPool, 1, 1500 * time.Millisecond},
		"5 s for a prefix":       {5 * time.Second, refusingPool, 1, 4 * time.Second},
		"5 s for the bucket":     {5 * time.Second, refusingPool, 500, 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				refuses := true
				m := refusingReplica(func(int) bool { return refuses })
				headFor(t.Context(), m, c.lasts, c.clients, c.prefixes)
				refuses = false
				start := time.Now()
				if _, failed := headFor(t.Context(), m, 0, 500, c.prefixes); failed > 0 || time.Since(start) > c.want {
					t.Errorf("%.0f reads failed, and all took %v; want at most %v", failed, time.Since(start), c.want)
				}
			})
		})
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
				failed(t, o.readOther(object.WithPriority(t.Context(), object.NewPriority(kind)), fmt.Sprint(i)))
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
			_, err = m.Head(object.WithPriority(t.Context(), object.NewPriority(kind)), object.Key{Name: name}, "")
			return time.Since(began), err
		}
		if _, err := head(object.KindAhead, "0/k"); !errors.Is(err, object.ErrNoSpare) {
			t.Errorf("a read-ahead got %v, want no spare slot", err)
		}
		if took, err := head(object.KindAhead, "other/k"); err != nil || took != refusingLatency {
			t.Errorf("a read-ahead below another prefix got %v after %v, want a success without a wait", err, took)
		}
		if took, err := head(object.KindBackground, "0/k"); err != nil || took <= refusingLatency {
			t.Errorf("prewarming got %v after %v, want a success after a wait", err, took)
		}
	})
}

// S3 takes two requests at once, and has two guesses.
func TestARefusalBesideOptionalWorkIsRepeatedAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := refusingReplica(func(busy int) bool { return busy >= 2 })
		m.isOnlyOne = true
		head := func(ctx context.Context, m *replica) (*object.Info, error) {
			return m.Head(ctx, object.Key{Name: "k"}, "")
		}
		var guesses sync.WaitGroup
		defer guesses.Wait()
		for range 2 {
			guesses.Go(func() { _, _ = head(object.WithPriority(t.Context(), object.NewPriority(object.KindBackground)), m) })
		}
		synctest.Wait()
		if _, err := besideOptional(t.Context(), m, head); err != nil {
			t.Errorf("a client got %v, want a success", err)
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
			_, _ = m.Head(t.Context(), object.Key{Name: "other/k"}, "")
			if parts[0].hasLostSlot() || parts[1].hasLostSlot() != want || parts[2].hasLostSlot() != want {
				t.Errorf("refusal %d: want the part with a reader to go on, and the others ended: %t", i+1, want)
			}
		}
		if time.Sleep(5 * time.Second); m.slots.hasSpare() {
			t.Error("a new part may begin after 5 s, want a longer pause")
		}
		if time.Sleep(5 * time.Second); !m.slots.hasSpare() {
			t.Error("no new part may begin after 10 s")
		}
	})
}
