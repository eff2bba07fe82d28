// Package sendgate delays large bodies while the processors are busy.
//
// Writing a large body to a fast socket uses a processor for milliseconds. Thousands of such
// writes at once would delay everything else in the process by seconds: heartbeats of the
// council, leases, keep-alives to other nodes, health checks. So when many goroutines wait for a
// processor, large bodies are sent in turns. A body that waits for a slow client does not use a
// processor and so does not count.
package sendgate

import (
	"context"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"

	vm "github.com/VictoriaMetrics/metrics"
)

const (
	// perProcessor is how many goroutines per processor must be waiting before large bodies
	// are delayed.
	perProcessor = 8
	// every is the time between two checks of the load.
	every = time.Millisecond
	// anyway is the number of checks after which one body is sent even under load, because an
	// endless stream of small requests would otherwise block it forever.
	anyway = 8
)

// Gate delays the large bodies of one node. It is safe for concurrent use. A nil Turns
// delays nothing.
type Gate struct {
	runnable func() int // goroutines that wait for a processor
	most     int

	waited *vm.Counter

	mu      sync.Mutex
	waiting []chan struct{} // oldest first; closed when it is the body's turn
}

// New returns the Turns of a node. Each metrics set can have only one.
func New(set *vm.Set) *Gate {
	t := &Gate{
		runnable: runnable, most: perProcessor * runtime.GOMAXPROCS(0),
		waited: set.NewCounter("rookery_large_bodies_waited_total"),
	}
	set.NewGauge("rookery_large_bodies_waiting", func() float64 { return float64(t.size()) })
	return t
}

func (t *Gate) size() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.waiting)
}

// Wait returns when it is the caller's turn, or when ctx ends. It returns at once if the
// processors are not busy.
func (t *Gate) Wait(ctx context.Context) {
	if t == nil {
		return
	}
	t.mu.Lock()
	if len(t.waiting) == 0 && t.runnable() < t.most {
		t.mu.Unlock()
		return
	}
	t.waited.Inc()
	turn := make(chan struct{})
	t.waiting = append(t.waiting, turn)
	if len(t.waiting) == 1 {
		go t.run()
	}
	t.mu.Unlock()
	select {
	case <-turn:
	case <-ctx.Done(): // its turn will pass unused
	}
}

// run gives turns until no body waits.
func (t *Gate) run() {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for looks := 1; ; looks++ {
		<-ticker.C
		n := t.most - t.runnable()
		if looks%anyway == 0 {
			n = max(n, 1)
		}
		if !t.next(n) {
			return
		}
	}
}

// next gives turns to the next n bodies. It returns false if no more are waiting.
func (t *Gate) next(n int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; n > 0 && len(t.waiting) > 0; n-- {
		close(t.waiting[0])
		t.waiting = t.waiting[1:]
	}
	return len(t.waiting) > 0
}

// runnable returns how many goroutines wait for a processor.
func runnable() int {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}
