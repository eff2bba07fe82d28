package worker

import (
	"context"
	"io"
	"time"

	"rookery/internal/object"
)

// Self is the Program that names the node's own binary.
const Self = ""

// Engine identifies the code in a worker. The worker sends it in its hello.
type Engine struct {
	Name, Version string
}

// Job is one piece of work.
type Job struct {
	// Program is Self, or the name of a program next to the node's binary or in PATH.
	Program string
	// Engine, if set, must be the worker's. Otherwise the job fails with object.ErrCannotDerive.
	Engine Engine
	// Kind selects the worker's Handler.
	Kind   string
	Params []byte
	Inputs []Input

	// Memory is the most bytes that the Handler needs at once, with its inputs and its output, but
	// without the process itself and Warmup. A worker that exceeds its reservation is killed.
	Memory int64
	// MaxOutput is the size in bytes of the largest acceptable output. It is reserved as well, for
	// the node's copy, so it should not be far above the real size.
	MaxOutput int64
	// Warmup is set if the job needs something that is expensive to prepare once in each process.
	Warmup Warmup
	// MaxWait, if set, shortens the time that the job may wait in the queue.
	MaxWait time.Duration
	// OnQueued, if set, is called when the job begins and ends to wait in the queue. See object.Original.OnQueued.
	OnQueued func(waits bool)
}

// Warmup is state that a worker prepares at its first use and keeps, such as a compiled codec.
// Jobs prefer a worker that has their Warmup, and such a worker is kept longer.
type Warmup struct {
	Name string
	// Memory is the most bytes that the state needs, also while it is being prepared.
	Memory int64
}

// Input is one input of a job. It has either Reader or Open.
type Input struct {
	Size int64
	// Reader must not block: it is for bytes in memory.
	Reader io.Reader
	// Open is called when the job has left the queue, so a waiting job holds no connection and no
	// buffer. Reads must end with ctx. The pool closes the result.
	Open func(ctx context.Context) (io.ReadCloser, error)
}

// Output is the result of a job.
type Output struct {
	Body                         []byte
	ContentType, ContentEncoding string
	// Unchanged means that the first input is the result. Body is then empty.
	Unchanged bool

	held *Reservation // nil in the worker
}

// Release returns the memory of Body to the budget. It may be called more than once.
func (o *Output) Release() {
	if o.held != nil {
		o.held.Release()
	}
}

// Derived returns the output for the node, which then releases it.
func (o *Output) Derived() *object.Derived {
	return &object.Derived{
		Body: o.Body, ContentType: o.ContentType, ContentEncoding: o.ContentEncoding, Unchanged: o.Unchanged,
		Release: o.Release,
	}
}

// Handler does the jobs of one kind in a worker. It refuses bad input with an *object.DeriveError,
// which reaches the client; Refuse makes one. Any other error gives 500. A panic ends the worker.
type Handler = func(params []byte, inputs [][]byte) (Output, error)
