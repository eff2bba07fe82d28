package worker

import (
	"context"
	"errors"

	"rookery/internal/object"
)

// errFinished is the cause with which a run ends by itself.
var errFinished = errors.New("the job has finished")

// stopError is the cause with which a run is stopped.
type stopError struct {
	reason endReason
	err    error // for the caller of Do
}

func (e *stopError) Error() string { return e.err.Error() }

// finish ends a run and returns its result. broken is set if the worker cannot be used again.
func (r *run) finish(got reply, broken error) (*Output, error) {
	r.stop(errFinished)
	<-r.watched
	if cause := context.Cause(r.ctx); broken != nil || !errors.Is(cause, errFinished) {
		err := r.fail(cause, broken)
		r.held.Release()
		return nil, err
	}
	r.returnWorker(int64(len(got.output.Body)))
	if got.refusal != nil {
		return nil, got.refusal
	}
	got.output.held = r.held
	return &got.output, nil
}

// fail ends the worker, and returns the error for the caller of Do.
func (r *run) fail(cause, broken error) error {
	w := r.worker
	if errors.Is(cause, errClosed) {
		r.endWorker(endCanceled)
		return errClosed
	}
	if stop, ok := errors.AsType[*stopError](cause); ok {
		r.endWorker(stop.reason)
		if stop.reason != endCanceled {
			r.pool.log.Warn("job stopped", "program", w.name(), "kind", r.job.Kind, "err", stop.err)
		}
		return stop.err
	}
	if _, isTooLarge := errors.AsType[*object.DeriveError](broken); isTooLarge {
		r.endWorker(endMemory)
		return broken
	}
	r.endWorker(endCrashed)
	r.pool.log.Error("worker failed", "program", w.name(), "kind", r.job.Kind, "err", broken,
		"exit", w.cmd.ProcessState.String(), "output", w.printed.drain())
	if errors.Is(broken, object.ErrCannotDerive) {
		return broken
	}
	return crashError()
}

// endWorker kills the worker and waits until its memory is free.
func (r *run) endWorker(reason endReason) {
	r.pool.counters.ends[reason].Inc()
	r.worker.kill()
	<-r.worker.exited
}

// returnWorker makes the worker idle, or ends it if it has grown. Of the reservation it keeps the
// output's bytes.
func (r *run) returnWorker(output int64) {
	p, w := r.pool, r.worker
	footprint := w.footprint(Warmup{})
	resident, ok := residentMemory(w.cmd.Process.Pid)
	if !ok {
		resident = footprint
	}
	if resident > min(footprint+spareBytes, r.memory) {
		r.endWorker(endGrown)
		r.held.Keep(output)
		return
	}
	w.resident = resident
	p.mu.Lock()
	defer p.mu.Unlock()
	r.held.shrink(output)
	p.keepIdle(w)
	p.evictDownTo(p.limits.Memory) // a reload may have lowered it
	p.dispatch()
}
