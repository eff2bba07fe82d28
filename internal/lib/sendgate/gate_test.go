package sendgate

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// crowded returns a Gate for which the test sets the number of waiting goroutines.
func crowded(most int) (*Gate, *atomic.Int64) {
	var now atomic.Int64
	gate := New(metrics.NewSet())
	gate.runnable, gate.most = func() int { return int(now.Load()) }, most
	return gate, &now
}

func TestNoDelayWhileProcessorsAreFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, now := crowded(4)
		now.Store(3)
		began := time.Now()
		for range 100 {
			gate.Wait(t.Context())
		}
		(*Gate)(nil).Wait(t.Context())
		if waited := time.Since(began); waited != 0 {
			t.Fatalf("the bodies were delayed by %s", waited)
		}
	})
}

// However long the run queue stays, each round of the scheduler admits the next bodies, and no others.
func TestEachRoundAdmitsTheOldestBodies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const least, clients = 4, 10
		gate, now := crowded(least * leastDivisor)
		now.Store(1_000_000)
		round := make(chan struct{})
		gate.yield = func() { <-round }
		var admitted atomic.Int64 // a bit for each body
		for n := range clients {
			go func() {
				gate.Wait(t.Context())
				admitted.Or(1 << n)
			}()
			synctest.Wait() // keeps the order
		}
		for _, count := range []int{0, least, 2 * least, clients} {
			if count > 0 {
				round <- struct{}{}
			}
			time.Sleep(time.Second)
			if got, want := admitted.Load(), int64(1)<<count-1; got != want {
				t.Fatalf("the bodies %010b are admitted, want %010b", got, want)
			}
		}
	})
}

// A run queue that has become short lets many more bodies pass, so the gate does not limit the throughput.
func TestAShortRunQueueAdmitsMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const most = 16
		gate, now := crowded(most)
		now.Store(most)
		var all sync.WaitGroup
		for range 3 * most {
			all.Go(func() { gate.Wait(t.Context()) })
		}
		synctest.Wait()
		now.Store(0)
		began := time.Now()
		if all.Wait(); time.Since(began) != 3*every {
			t.Errorf("the bodies waited for %v, want %v", time.Since(began), 3*every)
		}
	})
}

func TestACanceledWaiterDoesNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate, now := crowded(4)
		now.Store(4)
		ctx, leave := context.WithCancel(t.Context())
		gone := make(chan struct{})
		go func() {
			gate.Wait(ctx)
			close(gone)
		}()
		synctest.Wait()
		leave()
		<-gone
		now.Store(3)
		began := time.Now()
		gate.Wait(t.Context())
		if waited := time.Since(began); waited > 2*every {
			t.Fatalf("the body was delayed by %s after a canceled one", waited)
		}
	})
}

// TestRunnable checks that the metric counts only goroutines that are ready to run.
func TestRunnable(t *testing.T) {
	var stop atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer stop.Store(true)
	crowd := 20 * runtime.GOMAXPROCS(0)
	for range crowd {
		running.Go(func() {
			for !stop.Load() {
				runtime.Gosched()
			}
		})
	}
	for range 1000 {
		if runtime.Gosched(); runnable() > crowd/2 {
			return
		}
	}
	t.Fatalf("%d goroutines wait for %d processors, and %d are counted", crowd, runtime.GOMAXPROCS(0), runnable())
}

func BenchmarkWait(b *testing.B) {
	gate := New(metrics.NewSet())
	for b.Loop() {
		gate.Wait(b.Context())
	}
}
