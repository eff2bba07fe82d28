package peer

import (
	"context"
	"sync"
	"time"
)

// answerContext is the context of one answer. It ends when the client disconnects, when the server closes, and
// after the answer. To detect a disconnect, another goroutine must read from the connection. Hits never wait, so that
// goroutine starts with the first call of Done. Safe for concurrent use.
type answerContext struct {
	session *session

	mu     sync.Mutex
	state  answerState
	waited context.Context // nil until Done is called
	cancel context.CancelFunc
	next   chan *request // gets the next request, or nil after an error; nil if no goroutine reads it
}

type answerState uint8

const (
	answerOpen   answerState = iota
	answerEnding             // its last frames are being sent, so the next request may arrive
	answerClosed
)

func (c *answerContext) Deadline() (time.Time, bool) { return time.Time{}, false }

func (c *answerContext) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited != nil {
		return c.waited.Done()
	}
	c.waited, c.cancel = context.WithCancel(c.session.ctx)
	switch c.state {
	case answerOpen:
		c.next = make(chan *request, 1)
		_ = c.session.link.SetReadDeadline(time.Time{}) // it fails only on a closed connection, and then so does the read
		go c.watch()
	case answerClosed:
		c.cancel()
	case answerEnding:
	}
	return c.waited.Done()
}

// watch reads the next request. It ends the session if the client disconnects or does not wait for the answer.
func (c *answerContext) watch() {
	s := c.session
	r := new(request)
	ok := s.readAsk(r)
	c.mu.Lock()
	early := c.state == answerOpen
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

func (c *answerContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.waited != nil:
		return c.waited.Err()
	case c.state == answerClosed:
		return context.Canceled
	}
	return c.session.ctx.Err()
}

// Value looks into the context that Done created, so that contexts derived from this one need no goroutine.
func (c *answerContext) Value(key any) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited == nil {
		return nil
	}
	return c.waited.Value(key)
}

// ending is called before the last frames are sent. It reports whether a goroutine reads from the connection. If none
// does, none will be started.
func (c *answerContext) ending() (watched bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = answerEnding
	return c.next != nil
}

// close ends the context. If it returns a channel, the caller must receive the next request from that.
func (c *answerContext) close() <-chan *request {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = answerClosed
	if c.waited != nil {
		c.cancel()
	}
	return c.next
}
