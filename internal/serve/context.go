package serve

import (
	"context"
	"sync"
	"time"

	"rookery/internal/obs/trace"
)

// requestContext is the context in which a request is answered. It ends when the client has left,
// when the response has been sent, and, until the response begins, at the policy's time limit. Most
// answers come from memory and never wait, so the timer and the watch on the client start with
// the first call of Done. Safe for concurrent use.
type requestContext struct {
	client context.Context // the connection's
	// watch calls gone when the client has left, until stop is called; nil if the client's
	// context ends then.
	watch   func(gone func()) (stop func() bool)
	now     func() time.Time
	started time.Time
	within  time.Duration // 0: no limit
	scope   *trace.Scope  // nil if the request is not observed
	event   *Event        // names the client
	loan    loan

	mu       sync.Mutex
	waited   context.Context // nil until Done is called
	end      context.CancelFunc
	stop     func() bool
	timer    *time.Timer
	answered bool
}

// Deadline is the connection's: the policy's time limit does not apply to bodies.
func (c *requestContext) Deadline() (time.Time, bool) { return c.client.Deadline() }

func (c *requestContext) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited != nil {
		return c.waited.Done()
	}
	c.waited, c.end = context.WithCancel(c.client)
	if c.watch != nil {
		c.stop = c.watch(c.end)
	}
	if c.within > 0 && !c.answered {
		c.timer = time.AfterFunc(c.within-c.now().Sub(c.started), c.end)
	}
	return c.waited.Done()
}

func (c *requestContext) Err() error { return c.inUse().Err() }

// Value looks into the context that Done created, so that contexts derived from this one need no
// goroutine.
func (c *requestContext) Value(key any) any {
	if key == trace.ScopeKey {
		return c.scope
	}
	if key == trace.ClientKey && c.event != nil {
		return c.event
	}
	return c.inUse().Value(key)
}

func (c *requestContext) inUse() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited != nil {
		return c.waited
	}
	return c.client
}

// withoutLimit ends the policy's time limit, if it is not over yet.
func (c *requestContext) withoutLimit() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer == nil || c.timer.Stop() {
		c.within, c.timer = 0, nil
	}
}

// begin marks the response as ready, and reports whether it was in time. From then on the context
// ends only with the client or with close.
func (c *requestContext) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.answered = true
	if c.timer != nil {
		return c.timer.Stop()
	}
	return c.within == 0 || c.now().Sub(c.started) < c.within
}

// close ends the context.
func (c *requestContext) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited == nil {
		return
	}
	if c.stop != nil {
		c.stop()
		c.stop = nil
	}
	c.end()
}

// waitedFor reports whether Done was called: then another goroutine may still use the context.
func (c *requestContext) waitedFor() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waited != nil
}
