package peer

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// This file reads the bytes of a response's frames, and decides how long to wait for them.

// freshAfter is the shortest wait after which a frame proves that its node is
// alive. One that is read sooner may have been in the socket since before the node hung.
const freshAfter = keepaliveInterval / 5

// header reads the header of the next frame that is not a keep-alive. Without a deadline,
// the node may be silent for FirstByte. If it shows a sign of life on another connection
// in that time, it is busy or packets were lost, and header waits longer. If those end
// too, header gives up the connection but does not mark the node as silent, because it
// may simply have had no other request since. If the request may be sent again, header
// returns errStuck instead of waiting on a stuck connection.
func (b *body) header(deadline time.Time) (frameType, int, error) {
	c := b.client
	began, left := c.opts.Now(), c.opts.FirstByte
	for asked := began; ; asked = c.opts.Now() {
		b.expect(left, deadline)
		t, length, err := b.conn.readHeader()
		if err == nil {
			b.noteFrame(t, asked)
		}
		switch {
		case err == nil && t == frameWait:
			began, left = c.opts.Now(), c.opts.FirstByte
		case err == nil:
			b.mayResend = false
			return t, length, nil
		case !deadline.IsZero() || !errors.Is(err, os.ErrDeadlineExceeded):
			return t, length, err
		case !errors.Is(err, io.ErrUnexpectedEOF) && b.conn.link.hasUnread(): // this node was late, not the other
			left = c.opts.FirstByte
		case !c.liveness.alive(b.node, began):
			c.lost(b.ctx, b.node, fmt.Errorf("answer: %w", err))
			return t, length, err
		case b.shouldResend(began):
			return t, length, errStuck
		default:
			left = c.silenceLeft(b.node, began)
			if left <= 0 || errors.Is(err, io.ErrUnexpectedEOF) { // in the middle of a header
				return t, length, err
			}
		}
	}
}

// noteFrame records a sign of life if a frame is one. asked is when the wait for it began.
func (b *body) noteFrame(t frameType, asked time.Time) {
	if c := b.client; t == frameHead || c.opts.Now().Sub(asked) >= freshAfter {
		c.liveness.heard(b.node)
	}
}

// fill reads bytes of a data frame. The node may be silent within a frame for as long as before one.
func (b *body) fill(p []byte, deadline time.Time) error {
	c := b.client
	for last := c.opts.Now(); len(p) > 0; {
		n, err := b.conn.readBytes(p, b.data.kind)
		if n > 0 || err == nil { // the next read returns the error again
			p, last = p[n:], c.opts.Now()
			continue
		}
		if !deadline.IsZero() || !b.mayWaitLonger(err, last) {
			return noEOF(err)
		}
	}
	return nil
}

// mayWaitLonger reports whether a read within a frame is repeated after an error, and then sets its deadline. last is
// when the last bytes arrived.
func (b *body) mayWaitLonger(err error, last time.Time) bool {
	c := b.client
	left := max(c.silenceLeft(b.node, last), last.Add(c.opts.FirstByte).Sub(c.opts.Now()))
	if left <= 0 && b.conn.link.hasUnread() {
		left = c.opts.FirstByte
	}
	if left <= 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	b.expect(left, time.Time{})
	return true
}
