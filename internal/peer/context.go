package peer

import (
	"context"
	"sync"
	"time"

	"rookery/internal/obs/trace"
)

// responseContext is the context of one response. It ends when the client disconnects, when the server closes, and
// after the response. To detect a disconnect, another goroutine must read from the connection. Hits never wait, so that
// goroutine starts with the first call of Done. Safe for concurrent use.
type responseContext struct {
	session *session
	client  payer

	mu     sync.Mutex
	state  responseState
	waited context.Context // nil until Done is called
	cancel context.CancelFunc
	next   chan *request // gets the next request, or nil after an error; nil if no goroutine reads it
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

// watch reads the next request. It ends the session if the client disconnects or does not wait for the response.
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

// Value looks into the context that Done created, so that contexts derived from this one need no goroutine.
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

// ending is called before the last frames are sent. It reports whether a goroutine reads from the connection. If none
// does, none will be started.
func (c *responseContext) ending() (watched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = responseEnding
	return c.next != nil
}

// close ends the context. If it returns a channel, the caller must receive the next request from that.
func (c *responseContext) close() <-chan *request {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = responseClosed
	if c.waited != nil {
		c.cancel()
	}
	return c.next
}
