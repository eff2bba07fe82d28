package serve

import (
	"context"
	"sync"
	"time"

	"rookery/internal/obs/trace"
)

// ClientWatch detects that the client of a request has closed its connection. It is safe for concurrent use.
type ClientWatch interface {
	// Start arranges for gone to be called when the client has left. gone must not block.
	Start(gone func())
	// Stop ends the watch. gone is not called after Stop has returned.
	Stop()
}

// requestContext is the context in which a request is served. It ends when the client has left, or if the response has
// not begun within the policy's time limit. It also ends when the response has been sent, unless the exchange is
// reusable, in which case nobody could notice. A hit never waits, so the timer and the watch on the client start with
// the first call of Done. Safe for concurrent use.
type requestContext struct {
	client  context.Context // the connection's
	now     func() time.Time
	started time.Time
	within  time.Duration // 0: no limit
	scope   *trace.Scope  // nil if the request is not observed
	event   *Event        // names the client

	mu sync.Mutex
	cancellation
	watch     ClientWatch // nil if the client's context ends when the client has left, and after close
	hasWaited bool        // Done has been called for this request
	isShared  bool        // another goroutine may use the context after the response
	isTimed   bool        // the timer has been started for this request
	answered  bool
}

// cancellation has the parts of a requestContext that must be allocated. They are created when a request first needs
// them. If the request ends without being cancelled, the exchange's next request uses them again.
type cancellation struct {
	inner  context.Context
	cancel context.CancelFunc
	timer  *time.Timer // calls cancel at the time limit
}

// nodeContext is the request's context as the node gets it for the client's own read. The node's result shows whether
// the node still uses the context (see Reader), so a wait on Done does not keep the exchange from being reused.
type nodeContext struct{ *requestContext }

func (c nodeContext) Done() <-chan struct{} { return c.done(false) }

// Done assumes that the caller may keep the context, so the exchange is not reused.
func (c *requestContext) Done() <-chan struct{} { return c.done(true) }

func (c *requestContext) done(mayKeep bool) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isShared = c.isShared || mayKeep
	if c.hasWaited {
		return c.inner.Done()
	}
	c.hasWaited = true
	if c.inner == nil {
		c.inner, c.cancel = context.WithCancel(c.client)
	}
	if c.watch != nil {
		c.watch.Start(c.cancel)
	}
	if c.within > 0 && !c.answered {
		c.startTimer()
	}
	return c.inner.Done()
}

// startTimer starts the timer for the rest of the time limit. The caller holds mu.
func (c *requestContext) startTimer() {
	c.isTimed = true
	left := c.within - c.now().Sub(c.started)
	if c.timer == nil {
		c.timer = time.AfterFunc(left, c.cancel)
	} else {
		c.timer.Reset(left)
	}
}

// Deadline is the connection's: the policy's time limit does not apply to bodies.
func (c *requestContext) Deadline() (time.Time, bool) { return c.client.Deadline() }

func (c *requestContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasWaited {
		return c.inner.Err()
	}
	return c.client.Err()
}

// Value looks into the inner context. Package context finds that context through Value when it derives a child, and
// then needs no goroutine for the child. A child points to c, and its timer may use that pointer late, so the exchange
// is not reused afterwards.
func (c *requestContext) Value(key any) any {
	if key == trace.ScopeKey {
		return c.scope
	}
	if key == trace.ClientKey && c.event != nil {
		return c.event
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasWaited {
		return c.client.Value(key)
	}
	value := c.inner.Value(key)
	if value == c.inner {
		c.isShared = true
	}
	return value
}

// withoutLimit ends the policy's time limit, if it is not over yet.
func (c *requestContext) withoutLimit() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isTimed || c.timer.Stop() {
		c.within, c.isTimed = 0, false
	}
}

// begin marks the response as ready, and reports whether it was in time. From then on the context
// ends only with the client or with close.
func (c *requestContext) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answered = true
	if !c.isTimed {
		return c.within == 0 || c.now().Sub(c.started) < c.within
	}
	isInTime := c.timer.Stop()
	if !isInTime {
		c.cancel() // the timer's goroutine may not have run yet, and must not cancel a later request
	}
	return isInTime
}

// close stops the watch, and ends the context unless the next request can use its cancellation. isReleased says that
// the node has waited with the context at most for a result after which it no longer uses it.
func (c *requestContext) close(isReleased bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	watch := c.watch
	c.watch = nil // it belongs to the connection's next request now
	if !c.hasWaited {
		return
	}
	if watch != nil {
		watch.Stop()
	}
	c.isShared = c.isShared || !isReleased || c.inner.Err() != nil
	if c.isShared || watch == nil { // without a watch, inner is a child of this request's own context
		c.cancel()
	}
}

// mayBeInUse reports, after close, whether a goroutine that has waited with the context may still use it.
func (c *requestContext) mayBeInUse() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.isShared
}

// unused returns the cancellation if it can serve another request, and otherwise a zero one. The context must be closed
// and no longer in use.
func (c *requestContext) unused() cancellation {
	if c.inner == nil || c.inner.Err() != nil {
		return cancellation{}
	}
	return c.cancellation
}
