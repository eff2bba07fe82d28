// Package lazyctx has a cancellable context for requests that usually end without anybody waiting on Done.
//
// A context from context.WithCancel allocates a channel and a map as soon as it has a child. All that the
// cancellation of a request to S3 has to do is to close one connection, and a Hook does that without an allocation.
package lazyctx

import (
	"context"
	"sync"
	"time"
)

// Context behaves like a context from context.WithCancelCause, but creates one only when it needs one. It is meant to
// be a field of the request's state. Call Init or InitOwned first. Do not derive a context.WithoutCancel from it and
// give that to a Hook. Safe for concurrent use.
type Context struct {
	parent  context.Context
	isOwned bool // see InitOwned

	mu         sync.Mutex
	full       context.Context // nil until it is needed
	cancel     context.CancelCauseFunc
	isCanceled bool
	hook       *func() // points to the function of the Hook that is set, if any
}

// nearest is the key under which a context returns its nearest *Context.
type nearest struct{}

// Init makes c a child of parent, and returns c.
func (c *Context) Init(parent context.Context) *Context {
	c.parent = parent
	return c
}

// InitOwned is like Init, but the caller promises to call Cancel when parent ends. A Hook then need not register with
// parent, which saves its allocations and the parent's lock.
func (c *Context) InitOwned(parent context.Context) *Context {
	c.isOwned = true
	return c.Init(parent)
}

// Cancel ends the context, like a context.CancelCauseFunc.
func (c *Context) Cancel(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isCanceled {
		return
	}
	if c.full != nil || cause != nil || c.parent.Err() != nil { // only the full context can keep a cause
		c.complete()
		c.cancel(cause)
	}
	c.isCanceled = true
	if c.hook != nil {
		go (*c.hook)()
		c.hook = nil
	}
}

// complete creates the full context. The caller holds mu.
func (c *Context) complete() {
	switch {
	case c.full != nil:
	case c.isCanceled: // c has ended before its parent, so the parent's cause does not apply
		c.full, c.cancel = context.WithCancelCause(context.WithoutCancel(c.parent))
		c.cancel(nil)
	default:
		c.full, c.cancel = context.WithCancelCause(c.parent)
	}
}

// Deadline implements context.Context.
func (c *Context) Deadline() (time.Time, bool) { return c.parent.Deadline() }

// Done implements context.Context.
func (c *Context) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.complete()
	return c.full.Done()
}

// Err implements context.Context.
func (c *Context) Err() error { return c.inUse().Err() }

// Value implements context.Context.
func (c *Context) Value(key any) any {
	if key == (nearest{}) {
		return c
	}
	return c.inUse().Value(key)
}

// inUse returns the context that has c's error and values. That is the parent for as long as c adds nothing to it.
func (c *Context) inUse() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.full == nil && !c.isCanceled {
		return c.parent
	}
	c.complete()
	return c.full
}

// accept makes Cancel call the hook. It reports false if the hook needs the full context instead. That is the case once
// the full context exists, because other cancellable contexts may then lie between c and the hook's context.
func (c *Context) accept(h *Hook) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isOwned || c.full != nil || c.isCanceled || c.hook != nil {
		return false
	}
	c.hook = &h.call
	return true
}

// release undoes accept. It reports false if the hook has been called or released already.
func (c *Context) release(h *Hook) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hook != &h.call {
		return false
	}
	c.hook = nil
	return true
}

// Hook is like context.AfterFunc, but allocates nothing for a Context from InitOwned. It may be set again after Stop
// has returned.
type Hook struct {
	call  func()
	owner *Context    // calls the hook; nil if context.AfterFunc does
	stop  func() bool // from context.AfterFunc
}

// Set arranges for f to be called in its own goroutine when ctx ends.
func (h *Hook) Set(ctx context.Context, f func()) {
	c, isLazy := ctx.Value(nearest{}).(*Context)
	*h = Hook{call: f, owner: c}
	if !isLazy || !c.accept(h) {
		h.owner, h.stop = nil, context.AfterFunc(ctx, f)
	}
}

// Stop reports whether it has prevented the call.
func (h *Hook) Stop() bool {
	if h.owner != nil {
		return h.owner.release(h)
	}
	return h.stop()
}

// Acquire takes a place in a semaphore, and returns false if ctx ends first. It calls ctx.Done only if it must wait.
func Acquire(ctx context.Context, semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	default:
	}
	select {
	case semaphore <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
