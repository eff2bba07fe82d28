package worker

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
)

// watchInterval is the time between measurements of a busy worker. One thread touches about 10 MiB
// of new memory in that time.
const watchInterval = 10 * time.Millisecond

// warmupTimeFactor extends the time of a worker that warms up, though not the wait of the job's caller.
// Otherwise a busy node could kill each worker before it is warm.
const warmupTimeFactor = 4

// Do runs a job, after it has waited for a slot and for its memory. The caller releases the output.
//
// The error is the context's, an input's, object.ErrCannotDerive if this node lacks the program, the
// engine or the kind, or an *object.DeriveError: the Handler's, or one with a code of this package.
func (p *Pool) Do(ctx context.Context, job Job) (*Output, error) {
	if err := p.beginTask(ctx); err != nil {
		return nil, err
	}
	defer p.tasks.Done()
	job.MaxOutput, job.Warmup.Memory = clampSize(job.MaxOutput), clampSize(job.Warmup.Memory)
	var inputs int64
	for _, in := range job.Inputs {
		inputs += clampSize(in.Size)
	}
	held, err := p.reserve(ctx, &waiter{job: &job, bytes: max(clampSize(job.Memory), inputs), onQueued: job.OnQueued})
	if err != nil {
		return nil, err
	}
	r := &run{pool: p, job: &job, held: held, worker: held.worker, memory: held.bytes - job.MaxOutput}
	if job.Warmup.Name == "" || r.worker.has(job.Warmup) {
		return r.do(ctx, held.Timeout)
	}
	hurried, cancel := context.WithTimeout(ctx, held.Timeout)
	defer cancel()
	output, err := r.do(hurried, warmupTimeFactor*held.Timeout)
	if err != nil && hurried.Err() != nil && ctx.Err() == nil {
		err = timeoutError(held.Timeout)
	}
	return output, err
}

// beginTask makes Close wait for the caller, who then calls tasks.Done.
func (p *Pool) beginTask(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing.Err() != nil {
		return errClosed
	}
	if ctx.Err() == nil {
		p.tasks.Add(1)
	}
	return ctx.Err()
}

// run is a job that has left the queue.
type run struct {
	pool   *Pool
	job    *Job
	held   *Reservation
	worker *process
	memory int64 // the worker's part of the reservation

	// ctx ends when the job must stop, with the reason as its cause.
	ctx     context.Context
	stop    context.CancelCauseFunc
	watched chan struct{} // closed when watch has returned
}

type result struct {
	output *Output
	err    error
}

// do runs the job, and kills the worker after the given time.
func (r *run) do(ctx context.Context, limit time.Duration) (*Output, error) {
	isNew := r.worker == nil
	if isNew {
		if err := r.startWorker(command); err != nil {
			r.held.Release()
			return nil, err
		}
	}
	r.ctx, r.stop = context.WithCancelCause(r.pool.closing)
	r.watched = make(chan struct{})
	go r.watch(limit, watchInterval)
	if isNew {
		if err := r.greet(); err != nil {
			return r.finish(reply{}, err)
		}
	}
	if want := r.job.Engine; want != (Engine{}) && want != r.worker.engine {
		err := fmt.Errorf("%w: the engine is %v, not %v", object.ErrCannotDerive, r.worker.engine, want)
		return r.finish(reply{refusal: err}, nil)
	}
	if r.job.Kind == "" { // Engine wants only the hello
		return r.finish(reply{}, nil)
	}
	if unread, err := r.send(ctx); unread != nil || err != nil {
		return r.finish(reply{refusal: unread}, err)
	}
	return r.await(ctx)
}

func (r *run) startWorker(args ...string) (err error) {
	p := r.pool
	if r.worker, err = startProcess(r.job.Program, args, &p.tasks, p.processEnded); err != nil {
		return fmt.Errorf("%w: start a worker: %w", object.ErrCannotDerive, err)
	}
	p.counters.processes.Add(1)
	p.counters.starts.Inc()
	_ = r.worker.demote() // greet repeats it, for threads that are just starting, and reports a failure
	return nil
}

func (r *run) greet() (err error) {
	w := r.worker
	if w.engine, err = readHello(w.replies); err != nil {
		return fmt.Errorf("%w: %s sent no hello: %w", object.ErrCannotDerive, w.name(), err)
	}
	if err := w.demote(); err != nil {
		r.pool.log.Warn("lowering a worker's priority failed", "program", w.name(), "err", err)
	}
	r.pool.recordEngine(w)
	return nil
}

// watch kills the worker if the job exceeds its time or its memory, or is stopped for another reason.
func (r *run) watch(limit, interval time.Duration) {
	defer close(r.watched)
	deadline, tick := time.NewTimer(limit), time.NewTicker(interval)
	defer deadline.Stop()
	defer tick.Stop()
	for {
		select {
		case <-deadline.C:
			r.stop(&stopError{endTimeout, timeoutError(r.held.Timeout)})
		case <-tick.C:
			if resident, _ := residentMemory(r.worker.cmd.Process.Pid); resident > r.memory {
				r.stop(&stopError{endMemory, overdrawnError(r.memory)})
			}
		case <-r.ctx.Done():
			if !errors.Is(context.Cause(r.ctx), errFinished) {
				r.worker.kill()
			}
			return
		}
	}
}

// send sends the request and the inputs. If it cannot read an input, it returns that error as
// unread, and the worker is ready for another job.
func (r *run) send(ctx context.Context) (unread, err error) {
	w := r.worker
	w.printed.drain()
	keep := w.footprint(r.job.Warmup) + spareBytes/2
	q := request{kind: r.job.Kind, params: r.job.Params, memory: r.memory, keep: keep}
	for _, in := range r.job.Inputs {
		q.sizes = append(q.sizes, in.Size)
	}
	if err := q.write(w.requests); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	frame := make([]byte, pieceBytes)
	for _, in := range r.job.Inputs {
		if unread, err = sendInput(ctx, w.requests, in, frame); err != nil {
			return nil, err
		}
		if unread != nil {
			return fmt.Errorf("read an input: %w", unread), writeFrame(w.requests, nil)
		}
	}
	return nil, nil
}

// sendInput sends in as frames, for which it uses the given buffer.
func sendInput(ctx context.Context, to io.Writer, in Input, frame []byte) (unread, err error) {
	if in.Open != nil && in.Size > 0 {
		body, err := in.Open(ctx)
		if err != nil {
			return err, nil
		}
		defer body.Close()
		in.Reader = body
	}
	for rest := in.Size; rest > 0; {
		n, err := io.ReadFull(in.Reader, frame[4:4+min(rest, int64(len(frame)-4))])
		if err != nil {
			return err, nil
		}
		binary.LittleEndian.PutUint32(frame, uint32(n))
		if _, err := to.Write(frame[:4+n]); err != nil {
			return nil, err
		}
		rest -= int64(n)
	}
	return nil, nil
}

// await returns the job's result, or the error of ctx. Only ending a worker stops its job. A worker
// with a Warmup is too expensive for that, so it completes a job that nobody waits for.
func (r *run) await(ctx context.Context) (*Output, error) {
	if warmup := r.job.Warmup; warmup.Name != "" {
		r.worker.warmups[warmup.Name] = warmup.Memory
	}
	if len(r.worker.warmups) == 0 {
		defer context.AfterFunc(ctx, func() { r.stop(&stopError{endCanceled, ctx.Err()}) })()
		return r.finish(readReply(r.worker.replies, r.job.MaxOutput))
	}
	done := make(chan result)
	r.pool.tasks.Go(func() {
		output, err := r.finish(readReply(r.worker.replies, r.job.MaxOutput))
		select {
		case done <- result{output, err}:
		case <-ctx.Done():
			r.held.Release()
		}
	})
	select {
	case got := <-done:
		return got.output, got.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
