package congestion

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

// After more than surelyBack turns without a throttle, a retry.Queue takes the store to have recovered.
const surelyBack = 8

// queue records the ends of the waits at a Traffic.
type queue struct {
	*Traffic
	began     time.Time
	throttles map[int]int // of each read

	lock sync.Mutex
	ends []end
}

type end struct {
	read   int
	at     time.Duration
	mayTry bool
}

// inQueue runs a test with a store that has just served a request.
func inQueue(t *testing.T, test func(*testing.T, *queue)) {
	synctest.Test(t, func(t *testing.T) {
		q := &queue{Traffic: NewTraffic(), began: time.Now()}
		q.succeed(Get)
		test(t, q)
	})
}

func (q *queue) begin(class Class) *Ticket {
	ticket := new(Ticket)
	q.Begin(ticket, class)
	return ticket
}

func (q *queue) succeed(class Class) {
	q.begin(class).End(Accepted)
	synctest.Wait()
}

// run sends a GET, which ends after the given time.
func (q *queue) run(takes time.Duration, outcome Outcome) {
	request := q.begin(Get)
	time.Sleep(takes)
	request.End(outcome)
	synctest.Wait()
}

// wait starts a read that has been waiting for as many milliseconds less as its number says.
func (q *queue) wait(ctx context.Context, read int, isWanted bool) {
	go func() {
		mayTry := q.Queue.AwaitTurn(ctx, q.began.Add(time.Duration(read)*ms), q.throttles[read], func() bool { return isWanted })
		q.lock.Lock()
		defer q.lock.Unlock()
		q.ends = append(q.ends, end{read, time.Since(q.began), mayTry})
	}()
	synctest.Wait()
}

// expect checks the ends since the last call. Those of the same moment have no order.
func (q *queue) expect(t *testing.T, want ...end) {
	t.Helper()
	synctest.Wait()
	q.lock.Lock()
	defer q.lock.Unlock()
	slices.SortFunc(q.ends, func(a, b end) int { return a.read - b.read })
	if !slices.Equal(q.ends, want) {
		t.Errorf("got %v, want %v", q.ends, want)
	}
	q.ends = nil
}

func TestEachSuccessPaysForOneTurnInOrder(t *testing.T) {
	inQueue(t, func(t *testing.T, q *queue) {
		q.begin(List)
		for _, read := range []int{2, 3, 1, 4} {
			q.wait(t.Context(), read, true)
		}
		for _, outcome := range []Outcome{Throttled, TimedOut, Unknown} {
			q.begin(Get).End(outcome)
		}
		const waited = quietAfter - ms
		time.Sleep(waited)
		q.expect(t)
		for read, class := range []Class{Head, Get, List, Write} {
			q.succeed(class)
			q.expect(t, end{read + 1, waited, true})
		}
	})
}

func TestTwoTurnsOfThreeGoToTheFewestRefusals(t *testing.T) {
	inQueue(t, func(t *testing.T, q *queue) {
		q.begin(Get)
		q.throttles = map[int]int{1: 5, 2: 5, 3: 4, 4: 2, 5: 1, 6: 1}
		for read := 1; read <= 6; read++ {
			q.wait(t.Context(), read, true)
		}
		for _, read := range []int{1, 5, 6, 2, 4, 3} {
			q.succeed(Get)
			q.expect(t, end{read, 0, true})
		}
	})
}

// Each success takes 10 ms, which is short if a throttle takes more than 1 ms.
func TestSuccessesPayForSeveralTurnsOnlyWhileNothingIsRefused(t *testing.T) {
	const first, later = surelyBack + 1, 20 - surelyBack - 1
	for _, c := range []struct {
		throttleEvery int
		roundTrip     time.Duration
		want          int
	}{{1, ms, 20}, {first, ms, 20}, {first, 2 * ms, 20}, {100, ms, first + 3*later}, {100, 2 * ms, first + 2*later}} {
		inQueue(t, func(t *testing.T, q *queue) {
			q.begin(Get)
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			for read := range 50 {
				q.wait(ctx, read, true)
			}
			for i := range 20 {
				if i%c.throttleEvery == 0 {
					q.run(c.roundTrip, Throttled)
					time.Sleep(ms)
				}
				q.run(10*ms, Accepted)
			}
			if len(q.ends) != c.want {
				t.Errorf("got %d turns for 20 successes, want %+v", len(q.ends), c)
			}
		})
	}
}

// The store is full, and all its requests end together. Turns beyond its places would only be throttled again.
// More than 27 successes would pay for nine turns, and so do count as a recovery.
func TestRequestsThatEndTogetherShowNoRecovery(t *testing.T) {
	for places, want := range map[int]int{12: 4, 18: 6, 27: 9} {
		inQueue(t, func(t *testing.T, q *queue) {
			q.begin(Get)
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			running := make([]*Ticket, places)
			for i := range running {
				running[i] = q.begin(Get)
			}
			for read := range 100 {
				q.run(ms, Throttled)
				q.wait(ctx, read, true)
			}
			for _, request := range running {
				request.End(Accepted)
			}
			if synctest.Wait(); len(q.ends) != want {
				t.Errorf("got %d turns for %d successes, want %d", len(q.ends), places, want)
			}
		})
	}
}

// Each success takes 10 ms, and a request is throttled during each.
func TestWhileTheStoreRefusesThreeSuccessesPayForOneTurn(t *testing.T) {
	for _, c := range []struct {
		throttled Class
		roundTrip time.Duration
		want      int
	}{{Head, 0, 4}, {Get, ms, 4}, {List, ms, 4}, {Write, ms, 4}, {Get, 2 * ms, 12}} {
		inQueue(t, func(t *testing.T, q *queue) {
			q.begin(Get)
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			for read := range 20 {
				q.wait(ctx, read, true)
			}
			for range 12 {
				served := q.begin(Get)
				time.Sleep(10*ms - c.roundTrip)
				throttled := q.begin(c.throttled)
				time.Sleep(c.roundTrip)
				throttled.End(Throttled)
				served.End(Accepted)
			}
			if synctest.Wait(); len(q.ends) != c.want {
				t.Errorf("got %d turns for 12 successes, want %+v", len(q.ends), c)
			}
		})
	}
}

func TestASlowRequestStrandsNoRead(t *testing.T) {
	for _, slow := range []Class{Head, Get, List} {
		inQueue(t, func(t *testing.T, q *queue) {
			q.begin(slow)
			var turns []time.Duration
			for len(turns) < 3 && q.Queue.AwaitTurn(t.Context(), q.began, 1, func() bool { return true }) {
				turns = append(turns, time.Since(q.began))
				q.begin(Get).End(Throttled)
			}
			if want := []time.Duration{1175 * ms, 1375 * ms, 1575 * ms}; !slices.Equal(turns, want) {
				t.Errorf("beside a request of class %d: got turns at %v, want %v", slow, turns, want)
			}
		})
	}
}

func TestReadsWithoutClientsUseNoTurn(t *testing.T) {
	inQueue(t, func(t *testing.T, q *queue) {
		q.begin(Get)
		canceled, cancel := context.WithCancel(t.Context())
		q.wait(canceled, 1, true)
		q.wait(t.Context(), 2, false)
		q.wait(t.Context(), 3, true)
		cancel()
		q.expect(t, end{1, 0, false})
		q.succeed(Get)
		q.expect(t, end{2, 0, false}, end{3, 0, true})
	})
}

func TestOneReadTriesUnpaidUntilTheStoreIsDown(t *testing.T) {
	inQueue(t, func(t *testing.T, q *queue) {
		q.begin(Write) // an upload may take hours
		for read := 1; read <= 3; read++ {
			q.wait(t.Context(), read, true)
		}
		time.Sleep(firstPause)
		q.expect(t, end{1, firstPause, true})
		attempt := q.begin(Get)
		time.Sleep(quietAfter - firstPause - ms)
		q.expect(t)
		time.Sleep(2*time.Second + ms)
		q.expect(t, end{2, 1175 * ms, true}, end{3, 1375 * ms, true})
		q.wait(t.Context(), 4, true)
		attempt.End(Throttled)
		q.expect(t, end{4, 3 * time.Second, false})
	})
}

func TestUnpaidTurnsBecomeRare(t *testing.T) {
	inQueue(t, func(t *testing.T, q *queue) {
		attempts := 0
		for q.Queue.AwaitTurn(t.Context(), q.began, 1, func() bool { return true }) {
			attempts++
			q.begin(Get).End(Throttled)
		}
		if took := time.Since(q.began); attempts != 12 || took < longSilence || took > longSilence+longestPause {
			t.Errorf("got %d attempts in %v, want 12 in two seconds", attempts, took)
		}
	})
}

// The throttles overlap, so that some read is always running.
func TestABusyStoreIsDownOnlyIfItWorksOnNothing(t *testing.T) {
	for _, isWorking := range []bool{false, true} {
		inQueue(t, func(t *testing.T, q *queue) {
			time.Sleep(time.Hour)
			if isWorking {
				q.begin(Get)
			}
			previous := q.begin(Get)
			for at := 10 * ms; at <= 3*time.Second; at += 10 * ms {
				time.Sleep(10 * ms)
				next := q.begin(Get)
				previous.End(Throttled)
				if previous = next; q.IsDown() != (at > longSilence && !isWorking) {
					t.Fatalf("with a read in work: %t: the store is down after %v: %t", isWorking, at, q.IsDown())
				}
			}
		})
	}
}
