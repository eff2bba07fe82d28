package origin

import (
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const (
	ahead, background = object.KindAhead, object.KindBackground
	first, rest       = object.KindFirst, object.KindRest
)

// pending is a GET that was started in the background. Its fields may be read after synctest.Wait.
type pending struct {
	priority *object.Priority
	fetched  *object.Fetched // nil while it waits, and after an error
	err      error
}

// startGets starts GETs of a kind, one after the other, and returns when each has its body or waits. The end of the
// test ends them.
func startGets(t *testing.T, m *replica, kind object.RequestKind, count int) (all []*pending) {
	for range count {
		g, ended := &pending{priority: object.NewPriority(kind)}, make(chan struct{})
		go func() {
			defer close(ended)
			g.fetched, g.err = m.Get(t.Context(), object.Fetch{}, s3client.Call{Attempt: object.Attempt{Priority: g.priority}})
		}()
		t.Cleanup(func() {
			if <-ended; g.fetched != nil {
				g.fetched.Body.Close()
			}
		})
		synctest.Wait()
		all = append(all, g)
	}
	return all
}

func (g *pending) close() {
	g.fetched.Body.Close()
	synctest.Wait()
}

// hasLostSlot reports whether an open GET had to give its slot back, and then closes it as its reader would.
func (g *pending) hasLostSlot() bool {
	_, err := g.fetched.Body.Read(make([]byte, 1))
	if !errors.Is(err, object.ErrNoSpare) {
		return false
	}
	g.close()
	return true
}

func expectAdmitted(t *testing.T, what string, gets []*pending, want int) {
	t.Helper()
	got := 0
	for _, g := range gets {
		if g.fetched != nil {
			got++
		}
	}
	if got != want {
		t.Errorf("%d of %d %s were sent, want %d", got, len(gets), what, want)
	}
}

func TestRequestsGoByKind(t *testing.T) {
	for name, protection := range map[string]Protection{"slots": {MaxRequests: 1}, "rate": {RequestsPerSecond: 1}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := protected(&fakeSource{takes: func(int) time.Duration { return time.Second / 2 }}, protection)
				var order []int
				var mu sync.Mutex
				var all sync.WaitGroup
				var priorities []*object.Priority
				for i, kind := range []object.RequestKind{first, rest, background, background, first, rest, first} {
					priorities = append(priorities, object.NewPriority(kind))
					call := s3client.Call{Attempt: object.Attempt{Priority: priorities[i]}}
					all.Go(func() {
						if _, err := m.Head(t.Context(), object.Key{}, call); err != nil {
							t.Error(err)
						}
						mu.Lock()
						defer mu.Unlock()
						order = append(order, i)
					})
					synctest.Wait()
				}
				priorities[3].Raise(rest)
				all.Wait()
				if want := []int{0, 1, 5, 3, 4, 6, 2}; !slices.Equal(order, want) {
					t.Errorf("got the order %v, want %v", order, want)
				}
			})
		})
	}
}

func TestAFifthOfTheSlotsIsKeptForFirstRequests(t *testing.T) {
	for _, kind := range []object.RequestKind{ahead, background, rest} {
		synctest.Test(t, func(t *testing.T) {
			m := protected(&fakeSource{length: 1 << 20}, Protection{MaxRequests: 10})
			expectAdmitted(t, "other requests", startGets(t, m, kind, 12), 8)
			expectAdmitted(t, "first requests", startGets(t, m, first, 2), 2)
			if _, used, _ := m.slots.load(); used != 10 {
				t.Errorf("%d slots are in use, want 10", used)
			}
		})
	}
}

// Downloads fill the pool, and all break at once.
func TestBrokenBodiesGetTheirSlotsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := protected(&fakeSource{length: 1 << 20}, Protection{MaxRequests: 10})
		for _, g := range startGets(t, m, first, 10) {
			g.close()
		}
		expectAdmitted(t, "GETs of broken bodies", startGets(t, m, object.KindResume, 11), 10)
	})
}

func TestRestOfABodyIsNeverRefusedASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := protected(&fakeSource{}, Protection{MaxRequests: 1})
		held := startGets(t, m, first, 1+waitersPerSlot)[0]
		begun := startGets(t, m, rest, 1)
		<-time.After(time.Hour)
		held.close()
		expectAdmitted(t, "GETs of begun bodies", begun, 1)
	})
}

func TestPartsUseOnlySpareSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := protected(&fakeSource{}, Protection{MaxRequests: 5})
		startGets(t, m, first, 1)
		parts := startGets(t, m, ahead, 4)
		if expectAdmitted(t, "parts", parts, 3); !errors.Is(parts[3].err, object.ErrNoSpare) || m.slots.hasSpare() {
			t.Errorf("the fourth part got %v, want no spare slot", parts[3].err)
		}
		startGets(t, m, first, 1)
		parts[2].priority.Raise(rest) // a reader has reached it
		startGets(t, m, background, 1)
		if slices.ContainsFunc(parts[:3], (*pending).hasLostSlot) {
			t.Error("a part gave its slot to background work, want it kept")
		}
		waiting := startGets(t, m, first, 1)
		got := []bool{parts[0].hasLostSlot(), parts[1].hasLostSlot(), parts[2].hasLostSlot()}
		if want := []bool{false, true, false}; !slices.Equal(got, want) {
			t.Errorf("parts that gave their slots back: got %v, want %v", got, want)
		}
		expectAdmitted(t, "first requests", waiting, 1)
	})
}

func TestPartThatAwaitsItsHeadersGivesItsSlotBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSource{takes: func(n int) time.Duration { return time.Duration(2-n) * time.Hour }}
		m := protected(s, Protection{MaxRequests: 1, Breaker: Breaker{FailureThreshold: 1}})
		part := startGets(t, m, ahead, 1)[0]
		expectAdmitted(t, "first requests", startGets(t, m, first, 1), 1)
		if !errors.Is(part.err, object.ErrNoSpare) {
			t.Errorf("the part got %v, want no spare slot", part.err)
		}
	})
}

func TestRunningBodiesLeaveTheirBucketsSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared := Protection{MaxRequests: 2, Bodies: NewBodies(5)}
		a, b := protected(&fakeSource{length: 1 << 20}, shared), protected(&fakeSource{length: 1 << 20}, shared)
		running := startGets(t, a, first, 8)
		expectAdmitted(t, "GETs of the first bucket", running, 5+2)
		expectAdmitted(t, "GETs of the second bucket", startGets(t, b, first, 1), 1)

		paused := pauseGet(running[0].fetched)
		expectAdmitted(t, "GETs beside a paused body", startGets(t, b, first, 2), 2)
		expectNeeded(t, []pausedGet{paused}, true)
	})
}

func TestRestOfABodyPassesAnOpenBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 2}}, nil)
		o.fail("a/1", "b/2")
		for kind, want := range map[object.RequestKind]error{rest: nil, first: errOpen, background: errOpen, ahead: errOpen} {
			if _, err := o.read(testkit.Context(t), ofKind(kind)); !errors.Is(err, want) {
				t.Errorf("kind %d: got %v, want %v", kind, err, want)
			}
		}
		o.expectRequests(1)
	})
}

// The failure of the first replica must not hide the answer of the healthy one.
func TestRestOfABodyAvoidsAnOpenBreakerBesideAHealthyReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 2, Protection{Breaker: Breaker{FailureThreshold: 1}, probeEvery: time.Hour}, nil)
		o.s3[0].Everything(&s3test.Stub{Status: 500})
		o.mustRead()
		older := object.Fetch{Key: o.key, From: 1, To: 9, IfMatch: `"older"`}
		if _, err := o.Get(testkit.Context(t), older, ofKind(rest)); !errors.Is(err, object.ErrGone) {
			t.Errorf("got %v, want that the version is gone", err)
		}
		o.expectRequests(1, 2)
	})
}

// A balancer that restarts breaks many bodies at once, although S3 works.
func TestBreaksOfWorkingConnectionsDoNotOpenTheBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{Breaker: Breaker{FailureThreshold: 2}}, nil)
		ctx := testkit.Context(t)
		for _, key := range []string{"a/1", "b/2", "c/3"} {
			o.s3[0].Script("b", key, s3test.Stub{End: &s3test.End{After: 2 * trialBytes}})
			if err := o.readOther(ctx, key, object.Attempt{}); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("%s: got %v, want a broken body", key, err)
			}
		}
		o.mustRead()
	})
}
