package peer

import (
	"context"
	"sync"
	"time"

	"rookery/internal/obs/trace"
)

// watchAfter is how long the handler may wait before the server watches for a disconnect. Most requests to S3 end
// sooner.
const watchAfter = 50 * time.Millisecond

// responseContext is the context that the server passes to the handler for one request. It ends when the client
// disconnects, when the server closes, or when the response is complete. Detecting a disconnect needs another goroutine
// that reads from the connection. That goroutine starts when the handler has waited for watchAfter, or as soon as a
// streamed body waits. So hits and most small misses do not pay for it. Safe for concurrent use.
type responseContext struct {
	session *session
	client  payer

	mu     sync.Mutex
	state  responseState
	waited context.Context // the real context, created by the first call of Done
	cancel context.CancelFunc
	// next is the channel on which the watch goroutine delivers the client's next request, or a nil request after an
	// error. The channel itself is nil until that goroutine has started.
	next chan *request
}

type responseState uint8

const (
	responsePending   responseState = iota // the handler has not returned a body that may block
	responseStreaming                      // such a body is being sent
	responseEnding                         // the last frames are being sent, so the client may send its next request
	responseClosed
)

func (c *responseContext) Deadline() (time.Time, bool) { return time.Time{}, false }

func (c *responseContext) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited != nil {
		return c.waited.Done()
	}
	c.waited, c.cancel = context.WithCancel(c.session.ctx)
	switch c.state {
	case responsePending:
		// The timer is never stopped, because postponing it is cheaper than starting it. If it fires for an earlier
		// response, a watch starts too soon, which is harmless.
		c.session.waiting.Store(c)
		c.session.watchTimer.Reset(watchAfter)
	case responseStreaming:
		c.startWatch()
	case responseClosed:
		c.cancel()
	}
	return c.waited.Done()
}

// streaming is called when the handler has returned a body whose reads may block.
func (c *responseContext) streaming() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = responseStreaming
	if c.waited != nil {
		c.startWatch()
	}
}

// watchIfPending is called by the session's timer.
func (c *responseContext) watchIfPending() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == responsePending {
		c.startWatch()
	}
}

// startWatch starts the watch goroutine, unless it is running. The caller holds mu.
func (c *responseContext) startWatch() {
	if c.next != nil {
		return
	}
	c.next = make(chan *request, 1)
	// Ignore the error. It occurs only on a closed connection, and the read in watch then fails too.
	_ = c.session.link.SetReadDeadline(time.Time{})
	go c.watch()
}

// watch reads the next request in the background. It ends the session if the client disconnects, or sends a request
// before the current response has ended.
func (c *responseContext) watch() {
	s := c.session
	r := new(request)
	ok := s.readRequest(r)
	c.mu.Lock()
	early := c.state < responseEnding
	c.mu.Unlock()
	if ok && early {
		s.server.opts.Log.Warn("a peer has sent a request before the last answer ended", "peer", s.peer)
	}
	if !ok || early {
		s.abort()
		r = nil
	}
	c.next <- r
}

func (c *responseContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.waited != nil:
		return c.waited.Err()
	case c.state == responseClosed:
		return context.Canceled
	}
	return c.session.ctx.Err()
}

// Value delegates to c.waited, the real context that Done has created. Through Value, the standard library finds that
// context and attaches derived contexts directly to it, instead of starting a goroutine for each of them.
func (c *responseContext) Value(key any) any {
	if key == trace.ClientKey && c.client.isClient {
		return &c.client.name
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited == nil {
		return nil
	}
	return c.waited.Value(key)
}

// ending is called before the last frames are sent. It records that the response is ending, and reports whether the
// goroutine that watches for a disconnect is running. After this call, that goroutine is no longer started.
func (c *responseContext) ending() (watched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = responseEnding
	return c.next != nil
}

// close ends the context. If the watch goroutine is already reading the next request, close returns a channel, and the
// caller must receive that request from the channel. Otherwise close returns nil.
func (c *responseContext) close() <-chan *request {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = responseClosed
	if c.waited != nil {
		c.cancel()
	}
	return c.next
}
