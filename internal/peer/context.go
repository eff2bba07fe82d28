package peer

import (
	"context"
	"sync"
	"time"

	"rookery/internal/obs/trace"
)

// responseContext is the context that the server passes to the handler for one request. It ends when the client
// disconnects, when the server closes, or when the response is complete. Detecting a disconnect needs another goroutine
// that reads from the connection. That goroutine starts only with the first call of Done, so cache hits, which never
// wait, do not pay for it. Safe for concurrent use.
type responseContext struct {
	session *session
	client  payer

	mu     sync.Mutex
	state  responseState
	waited context.Context // the real context, created by the first call of Done
	cancel context.CancelFunc
	next   chan *request // receives the next request, or nil after an error; nil if watch has not been started
}

type responseState uint8

const (
	responseOpen   responseState = iota
	responseEnding               // its last frames are being sent, so the next request may arrive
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
	case responseOpen:
		c.next = make(chan *request, 1)
		// This fails only on a closed connection, and then so does the read.
		_ = c.session.link.SetReadDeadline(time.Time{})
		go c.watch()
	case responseClosed:
		c.cancel()
	}
	return c.waited.Done()
}

// watch reads the next request in the background. It ends the session if the client disconnects, or sends a request
// before the current response has ended.
func (c *responseContext) watch() {
	s := c.session
	r := new(request)
	ok := s.readRequest(r)
	c.mu.Lock()
	early := c.state == responseOpen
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

// Value delegates to the context that Done has created, so that package context can link derived contexts to it without
// a goroutine.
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
// goroutine that watches for a disconnect is running. After this call, Done no longer starts that goroutine.
func (c *responseContext) ending() (watched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = responseEnding
	return c.next != nil
}

// close ends the context. If it returns a channel, the caller must receive the next request from that channel.
func (c *responseContext) close() <-chan *request {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = responseClosed
	if c.waited != nil {
		c.cancel()
	}
	return c.next
}
