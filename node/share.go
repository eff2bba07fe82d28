package node

import (
	"context"
	"fmt"
	"runtime/debug"

	"rookery/internal/lib/stack"
	"rookery/internal/object"
)

// share is one reader's reference to an info fetch.
type share struct {
	*infoFetch
	joined   bool // true if another reader started the info fetch
	predates bool // true if the info fetch sent its request before this reader arrived
	// lender is the reader's context if the fetch has no goroutine yet, and otherwise nil.
	lender lender
}

// lender is a reader's context whose goroutine may execute an info fetch. That goroutine cannot return before S3 has
// responded, so the context must have no other reason to end than that its client has left.
type lender interface {
	// Lend reports whether the goroutine is free to wait for S3. If so, it calls gone when the client has left.
	Lend(gone func()) bool
	// TakeBack ends the loan. If gone has been called or is about to be, it ends the context and returns its error.
	TakeBack() error
}

// await waits until the info fetch has published its answer, or until ctx ends. It executes the fetch if that has no
// goroutine yet. After an error the reader has released the fetch.
func (f share) await(ctx context.Context, key object.Key) error {
	wait := f.span.Await(ctx, f.joined)
	defer wait.End()
	switch {
	case f.lender == nil:
	case f.lender.Lend(f.infoFetch.loseLender):
		f.execute(key)
		if err := f.lender.TakeBack(); err != nil {
			f.table.Gate.Resume()
			return err
		}
	default:
		f.detach(key)
	}
	select { // ctx.Done starts timers, so it is called only for a real wait
	case <-f.done:
		return nil
	default:
	}
	select {
	case <-f.done:
		return nil
	case <-ctx.Done():
		f.leaveEarly()
		return ctx.Err()
	}
}

// loseLender is called when the client of the executing reader has left. The reader then no longer counts as waiting.
func (f *infoFetch) loseLender() {
	f.table.Gate.Leave()
	f.leaveEarly()
}

// detach executes the fetch on a goroutine of its own.
func (f *infoFetch) detach(key object.Key) {
	go func() { stack.Grow(); f.table.resolve(f, key, false) }()
}

// execute executes the fetch on its first reader's goroutine. A panic ends the process, as it does in a detached fetch.
// If the server recovered from it, all later readers of the key would wait for the fetch for ever.
func (f *infoFetch) execute(key object.Key) {
	defer func() {
		if failure := recover(); failure != nil {
			go panic(fmt.Sprintf("%v\n%s", failure, debug.Stack()))
			select {}
		}
	}()
	f.table.resolve(f, key, true)
}
