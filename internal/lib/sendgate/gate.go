// Package sendgate delays large bodies while the processors are busy.
//
// Writing a large body to a fast socket uses a processor for milliseconds. Thousands of such
// writes at once would delay everything else in the process by seconds: heartbeats of the
// council, leases, keep-alives to other nodes, health checks. So when many goroutines wait for a
// processor, large bodies wait at a gate, which admits a few each time that the scheduler has run the waiting
// goroutines. Bodies for fast clients make such a round long, and so delay the next ones. Small requests and bodies
// for slow clients keep it short, however many there are.
//
// Yielding the processor between the pieces of a body is no alternative: it made 5,000 parallel bodies three times
// slower.
//
// Bodies from 256 KiB wait for CPU while more than 8 goroutines per processor are runnable.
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
	// leastDivisor gives the share of that number that is admitted in a round under load. With more, the sockets of a
	// herd hold more memory.
	leastDivisor = 4
	// every is the least time between two admissions.
	every = time.Millisecond
)

// Gate delays the large bodies of one node. It is safe for concurrent use. A nil Gate
// delays nothing.
type Gate struct {
	runnable func() int // goroutines that wait for a processor
	yield    func()     // runtime.Gosched
	most     int

	waited *vm.Counter

	mu      sync.Mutex
	waiting []chan struct{} // oldest first; closed when the body is admitted
}

// New returns the Gate of a node. Each metrics set can have only one.
func New(set *vm.Set) *Gate {
	g := &Gate{
		runnable: runnable, yield: runtime.Gosched, most: perProcessor * runtime.GOMAXPROCS(0),
		waited: set.NewCounter("rookery_large_bodies_waited_total"),
	}
	set.NewGauge("rookery_large_bodies_waiting", func() float64 { return float64(g.size()) })
	return g
}

func (g *Gate) size() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.waiting)
}

// Wait returns when the caller's body is admitted, or when ctx ends. It returns at once if the
// processors are not busy.
func (g *Gate) Wait(ctx context.Context) {
	if g == nil {
		return
	}
	g.mu.Lock()
	if len(g.waiting) == 0 && g.runnable() < g.most {
		g.mu.Unlock()
		return
	}
	g.waited.Inc()
	admitted := make(chan struct{})
	g.waiting = append(g.waiting, admitted)
	if len(g.waiting) == 1 {
		go g.admitAll()
	}
	g.mu.Unlock()
	select {
	case <-admitted:
	case <-ctx.Done(): // the body stays in the queue, and its admission is not used
	}
}

// admitAll admits bodies until none waits: as many as fill the run queue, and at least a few in each round of the
// scheduler, because a steady stream of small requests keeps the queue full.
func (g *Gate) admitAll() {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	for least := max(1, g.most/leastDivisor); ; {
		<-ticker.C
		n := g.most - g.runnable()
		if n < least {
			g.yield() // a timer puts its goroutine at the head of the run queue
		}
		if !g.admit(max(n, least)) {
			return
		}
	}
}

// admit admits the next n bodies. It returns false if no more are waiting.
func (g *Gate) admit(n int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for ; n > 0 && len(g.waiting) > 0; n-- {
		close(g.waiting[0])
		g.waiting = g.waiting[1:]
	}
	return len(g.waiting) > 0
}

// runnable returns how many goroutines wait for a processor.
func runnable() int {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}
