package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"rookery/internal/object"
)

// spareAddressSpace is what a Command may map beside its Memory: libraries, stacks and unused heaps.
const spareAddressSpace = 2048 * mib

// commandWatchInterval is longer than a worker's, because a command runs for seconds and each
// measurement wakes the node.
const commandWatchInterval = 5 * watchInterval

// Command is one run of a program that reads its standard input and writes its standard output.
type Command struct {
	Program string // as in a Job, or an absolute path
	Args    []string
	// Input, if set, returns the pieces of the standard input. It is called when the command has left
	// the queue, and must end with ctx.
	Input func(ctx context.Context) ([][]byte, error)
	// Convert, if set, turns the standard output into the result.
	Convert  func(output []byte) ([]byte, error)
	OnQueued func(waits bool) // as in a Job

	Memory    int64 // the most bytes of the process; it is killed above them
	Buffers   int64 // the bytes that Input and Convert allocate in the node
	MaxOutput int64 // the most bytes of the standard output; they are allocated at once
}

// Reservation returns the bytes that Run reserves for the command.
func (c *Command) Reservation() int64 {
	return clampSize(c.Memory) + clampSize(c.Buffers) + clampSize(c.MaxOutput)
}

// ExitError says that a Command has ended by itself with a status other than 0.
type ExitError struct {
	Status  int
	Printed string // the beginning of its standard error
}

func (e *ExitError) Error() string { return fmt.Sprintf("exit status %d: %q", e.Status, e.Printed) }

// Run runs a command in a new process, after it has waited for a slot and for its memory. The process
// is treated as a worker is. On Linux it also cannot write to files or open more than 32, and its CPU
// time and address space are limited before it gets its input. The caller releases the output.
//
// The error is one of those of Do, that of Convert, or an *ExitError.
func (p *Pool) Run(ctx context.Context, c Command) (*Output, error) {
	if err := p.beginTask(ctx); err != nil {
		return nil, err
	}
	defer p.tasks.Done()
	c.Memory, c.MaxOutput = clampSize(c.Memory), clampSize(c.MaxOutput)
	held, err := p.Reserve(ctx, c.Reservation(), c.OnQueued)
	if err != nil {
		return nil, err
	}
	r := &run{pool: p, job: &Job{Program: c.Program, Kind: "command"}, held: held, memory: c.Memory}
	body, err := r.command(ctx, &c)
	if err == nil && c.Convert != nil {
		body, err = c.Convert(body)
	}
	if err != nil {
		held.Release()
		return nil, err
	}
	held.Keep(int64(cap(body)))
	return &Output{Body: body, held: held}, nil
}

// command returns the standard output of c. The process has ended when it returns.
func (r *run) command(ctx context.Context, c *Command) ([]byte, error) {
	if err := r.startWorker(c.Args...); err != nil {
		return nil, err
	}
	w := r.worker
	defer w.closePipes()
	r.ctx, r.stop = context.WithCancelCause(r.pool.closing)
	r.watched = make(chan struct{})
	go r.watch(r.held.Timeout, commandWatchInterval)
	defer context.AfterFunc(ctx, func() { r.stop(&stopError{endCanceled, ctx.Err()}) })()

	output, err := r.exchange(ctx, c)
	if err != nil {
		r.stop(&stopError{endCanceled, err})
	}
	<-w.exited
	r.stop(errFinished)
	<-r.watched
	status := w.cmd.ProcessState.ExitCode()
	if cause := context.Cause(r.ctx); !errors.Is(cause, errFinished) || status < 0 {
		return nil, r.fail(cause, errors.New("killed by a signal"))
	}
	if status != 0 {
		exit := &ExitError{Status: status, Printed: w.printed.drain()}
		r.pool.log.Warn("command failed", "program", w.name(), "err", exit)
		return nil, exit
	}
	return output, nil
}

// exchange sends the input, and reads the output to its end.
func (r *run) exchange(ctx context.Context, c *Command) (output []byte, err error) {
	w := r.worker
	if err := restrict(w.cmd.Process.Pid, c.Memory+spareAddressSpace, r.held.Timeout); err != nil {
		return nil, fmt.Errorf("%w: limit %s: %w", object.ErrCannotDerive, w.name(), err)
	}
	var input net.Buffers
	if c.Input != nil {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(r.ctx, cancel)()
		if input, err = c.Input(ctx); err != nil {
			return nil, fmt.Errorf("read the input: %w", err)
		}
	}
	r.pool.tasks.Go(func() {
		_, _ = input.WriteTo(w.requests) // a program may end before its input does
		w.requests.Close()
	})
	output = make([]byte, c.MaxOutput+1)
	n, err := io.ReadFull(w.replies, output)
	switch {
	case err == nil:
		r.stop(&stopError{endMemory, outputError(c.MaxOutput)})
	case !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		return nil, fmt.Errorf("read the output: %w", err)
	}
	return output[:n], nil
}
