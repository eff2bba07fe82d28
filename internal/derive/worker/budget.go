package worker

import (
	"context"
	"slices"
	"time"
)

// Reservation is a slot among the jobs that run at once, and a share of the memory.
type Reservation struct {
	// Timeout is how long the work may take.
	Timeout time.Duration

	pool    *Pool
	bytes   int64 // guarded by pool.mu, as is hasSlot
	hasSlot bool

	worker  *process   // an idle worker that now belongs to the job; nil if it must start one
	evicted []*process // the workers whose memory it got
}

// waiter is a job in the queue.
type waiter struct {
	job      *Job             // nil for work that needs no worker
	bytes    int64            // without the worker's footprint
	onQueued func(waits bool) // may be nil
	decided  chan struct{}
	admitted *Reservation
	err      error
}

// Reserve waits in the queue of the jobs for a slot and for memory bytes. It is for work that does
// not run in a worker, such as another program or a call to a server. It fails as Do does before a
// job begins. The caller keeps to the reservation and releases it. onQueued is as in a Job.
func (p *Pool) Reserve(ctx context.Context, memory int64, onQueued func(waits bool)) (*Reservation, error) {
	return p.reserve(ctx, &waiter{bytes: clampSize(memory), onQueued: onQueued})
}

// MostMemory returns the greatest Job.Memory with which a job is not refused at once.
func (p *Pool) MostMemory(job *Job) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.limits.Memory - (&waiter{job: job}).need(nil)
}

// clampSize keeps sums of estimates from overflowing.
func clampSize(n int64) int64 { return min(max(n, 0), maxSize) }

// Keep ends the work: it frees the slot and all but the given bytes, which are for its result.
func (r *Reservation) Keep(bytes int64) {
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	r.shrink(bytes)
	r.pool.dispatch()
}

// Release frees everything. It may be called more than once.
func (r *Reservation) Release() { r.Keep(0) }

// shrink is Keep for callers that hold pool.mu and dispatch.
func (r *Reservation) shrink(bytes int64) {
	bytes = min(bytes, r.bytes)
	r.pool.used -= r.bytes - bytes
	r.bytes = bytes
	if r.hasSlot {
		r.hasSlot = false
		r.pool.running--
	}
}

func (p *Pool) reserve(ctx context.Context, w *waiter) (*Reservation, error) {
	maxWait, err := p.enqueue(w)
	if err != nil {
		return nil, err
	}
	select {
	case <-w.decided:
	default:
		if w.onQueued != nil {
			w.onQueued(true)
			defer w.onQueued(false)
		}
	}
	start := time.Now()
	timer := time.NewTimer(maxWait)
	defer timer.Stop()
	select {
	case <-w.decided:
	case <-timer.C:
		p.leaveQueue(w, busyError("The job has waited too long for a worker."))
	case <-ctx.Done():
		p.leaveQueue(w, ctx.Err())
	case <-p.closing.Done():
		p.leaveQueue(w, errClosed)
	}
	p.counters.waited.Add(time.Since(start).Seconds())
	if w.err != nil {
		return nil, w.err
	}
	for _, e := range w.admitted.evicted {
		<-e.exited // it has been killed, and its memory is free only now
	}
	return w.admitted, nil
}

// enqueue adds w to the queue, and returns how long it may wait.
func (p *Pool) enqueue(w *waiter) (time.Duration, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if need := w.need(nil); need > p.limits.Memory {
		return 0, neverFitsError(need, p.limits.Memory)
	}
	w.decided = make(chan struct{})
	p.queue = append(p.queue, w)
	p.dispatch()
	if last := len(p.queue) - 1; last >= p.limits.Queue {
		p.queue = slices.Delete(p.queue, last, last+1)
		return 0, busyError("The queue of jobs is full (derive.queue).")
	}
	if w.job != nil && w.job.MaxWait > 0 {
		return min(w.job.MaxWait, p.limits.Timeout), nil
	}
	return p.limits.Timeout, nil
}

// leaveQueue fails w with err, unless it has left the queue already.
func (p *Pool) leaveQueue(w *waiter, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.queue, w); i >= 0 {
		p.queue = slices.Delete(p.queue, i, i+1)
		w.err = err
		p.dispatch()
	}
}

// dispatch admits jobs in the order of their arrival. A small job never overtakes a large one, which
// could otherwise wait forever. The caller holds mu.
func (p *Pool) dispatch() {
	for len(p.queue) > 0 {
		w := p.queue[0]
		if need := w.need(nil); need > p.limits.Memory { // a reload has lowered the limit
			w.err = neverFitsError(need, p.limits.Memory)
		} else if w.admitted = p.admit(w); w.admitted == nil {
			return
		}
		p.queue = slices.Delete(p.queue, 0, 1)
		close(w.decided)
	}
}

// admit returns a reservation for w, or nil if it has to wait. Idle workers give up their memory for
// it. The caller holds mu.
func (p *Pool) admit(w *waiter) *Reservation {
	available := p.limits.Memory - p.used
	for _, idle := range p.idle {
		available += idle.resident
	}
	if p.running >= p.limits.Workers || w.need(nil) > available {
		return nil
	}
	r := &Reservation{Timeout: p.limits.Timeout, pool: p, hasSlot: true}
	if w.job != nil {
		if idle := p.pickIdle(w.job); idle != nil && w.need(idle) <= available {
			r.worker = idle
			p.removeIdle(idle)
		}
	}
	r.bytes = w.need(r.worker)
	r.evicted = p.evictDownTo(p.limits.Memory - r.bytes)
	p.used += r.bytes
	p.running++
	return r
}

// need returns the bytes that w must reserve to run in the given worker; nil stands for a new one.
func (w *waiter) need(in *process) int64 {
	if w.job == nil {
		return w.bytes
	}
	memory := in.footprint(w.job.Warmup) + w.bytes
	if in != nil {
		memory = max(memory, in.resident+processBytes) // it reuses what it has, but may grow a little first
	}
	return memory + w.job.MaxOutput
}
