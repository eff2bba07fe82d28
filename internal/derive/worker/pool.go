package worker

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

const (
	// processBytes is reserved for a worker itself: its runtime, its stacks and its libraries' data.
	processBytes = 24 * mib
	// spareBytes is how far an idle worker may exceed its footprint. Keeping that memory saves the
	// next job its page faults.
	spareBytes = 64 * mib

	defaultIdleTime = time.Minute
	warmIdleFactor  = 10 // a worker with a Warmup is kept this much longer
)

// Limits are the section derive of the configuration.
type Limits struct {
	Memory  int64         // bytes for all workers, idle ones too, and for outputs that the node still holds
	Workers int           // jobs at once
	Queue   int           // jobs that may wait
	Timeout time.Duration // of a job, and again of its wait in the queue
}

// Options configure a Pool.
type Options struct {
	Limits
	// IdleTime is how long a worker is kept without a job; 0 means a minute.
	IdleTime time.Duration
	Log      *slog.Logger // may be nil
	Metrics  *metrics.Set // may be nil
}

// Pool runs jobs in workers. It has neither a process nor a goroutine before its first job. It is
// safe for concurrent use.
type Pool struct {
	idleTime time.Duration
	log      *slog.Logger
	counters counters
	closing  context.Context
	close    context.CancelCauseFunc
	tasks    sync.WaitGroup // jobs, and a goroutine for each process

	mu      sync.Mutex
	limits  Limits
	used    int64 // by reservations and idle workers
	running int   // reservations that have a slot
	queue   []*waiter
	idle    []*process        // the least recently used first
	engines map[string]Engine // by program, from its latest hello
}

// NewPool returns a Pool, which the caller closes.
func NewPool(o Options) *Pool {
	p := &Pool{
		idleTime: cmp.Or(o.IdleTime, defaultIdleTime), log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)),
		limits: o.Limits, engines: map[string]Engine{},
	}
	p.closing, p.close = context.WithCancelCause(context.Background())
	p.register(cmp.Or(o.Metrics, metrics.NewSet()))
	return p
}

// SetLimits changes the limits for all jobs that have not begun.
func (p *Pool) SetLimits(l Limits) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limits = l
	p.evictDownTo(l.Memory)
	p.dispatch()
}

// Close ends all jobs and workers, and waits for them. Waiting, running and later jobs fail with
// object.ErrCannotDerive, so that another node makes their variants.
func (p *Pool) Close() {
	p.mu.Lock()
	p.close(errClosed)
	for len(p.idle) > 0 {
		p.evict(p.idle[0], endIdle)
	}
	p.mu.Unlock()
	p.tasks.Wait()
}

// Engine returns the engine of a program. Only the first call has to start a worker. The error is
// object.ErrCannotDerive if the program is not installed.
func (p *Pool) Engine(ctx context.Context, program string) (Engine, error) {
	if e, ok := p.knownEngine(program); ok {
		return e, nil
	}
	out, err := p.Do(ctx, Job{Program: program})
	if err != nil {
		return Engine{}, err
	}
	out.Release()
	e, _ := p.knownEngine(program)
	return e, nil
}

func (p *Pool) knownEngine(program string) (Engine, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e, ok := p.engines[program]
	return e, ok
}

// recordEngine notes a worker's hello. If the program has been upgraded, its old workers end.
func (p *Pool) recordEngine(w *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.engines[w.program] = w.engine
	for _, old := range slices.Clone(p.idle) {
		if old.program == w.program && old.engine != w.engine {
			p.evict(old, endEvicted)
		}
	}
}

// pickIdle returns the best idle worker for a job, or nil. A job with a Warmup prefers a worker that
// has it, and other jobs leave such workers free. Among equals the most recently used one wins, so
// that the others expire. The caller holds mu.
func (p *Pool) pickIdle(job *Job) (best *process) {
	bestScore := -1
	for _, w := range p.idle {
		score := 0
		if w.has(job.Warmup) {
			score = 2
		} else if len(w.warmups) == 0 {
			score = 1
		}
		if w.program == job.Program && score >= bestScore {
			best, bestScore = w, score
		}
	}
	return best
}

// keepIdle adds a worker to the idle ones, unless it is no longer wanted. The caller holds mu.
func (p *Pool) keepIdle(w *process) {
	p.idle = append(p.idle, w)
	p.used += w.resident
	idleTime := p.idleTime
	if len(w.warmups) > 0 {
		idleTime *= warmIdleFactor
	}
	var expiry *time.Timer
	expiry = time.AfterFunc(idleTime, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if w.expiry == expiry {
			p.evict(w, endIdle)
		}
	})
	w.expiry = expiry
	if p.closing.Err() != nil || w.hasEnded || w.engine != p.engines[w.program] {
		p.evict(w, endEvicted)
	}
}

// removeIdle takes a worker off the list of idle ones and out of the budget. The caller holds mu.
func (p *Pool) removeIdle(w *process) {
	p.idle = slices.DeleteFunc(p.idle, func(other *process) bool { return other == w })
	p.used -= w.resident
	w.expiry.Stop()
	w.expiry = nil
}

// evict ends an idle worker. The caller holds mu.
func (p *Pool) evict(w *process, reason endReason) {
	p.removeIdle(w)
	p.counters.ends[reason].Inc()
	w.dismiss()
}

// evictDownTo ends idle workers until at most limit bytes are in use, those without a Warmup first.
// It returns them. The caller holds mu.
func (p *Pool) evictDownTo(limit int64) (evicted []*process) {
	for p.used > limit && len(p.idle) > 0 {
		w := p.idle[max(0, slices.IndexFunc(p.idle, func(w *process) bool { return len(w.warmups) == 0 }))]
		p.evict(w, endEvicted)
		evicted = append(evicted, w)
	}
	return evicted
}

// processEnded keeps a worker that has died while idle from getting a job.
func (p *Pool) processEnded(w *process) {
	p.counters.processes.Add(-1)
	p.mu.Lock()
	defer p.mu.Unlock()
	w.hasEnded = true
	if w.expiry != nil {
		p.evict(w, endCrashed)
	}
}
