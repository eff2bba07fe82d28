package peer

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// This file reads the bytes of a response's frames, and decides how long to wait for them.

// freshAfter is how long the client must have waited for a frame before the frame counts as a sign of life. A frame
// that is read sooner may have been in the socket since before the node hung.
const freshAfter = keepaliveInterval / 5

// patience returns how long the client waits for bytes on this connection. The wait may be extended if the node
// responds on other connections.
func (b *body) patience() time.Duration { return b.pauses.patience(b.client.opts.FirstByte) }

// header reads the header of the next frame that is not a keep-alive.
func (b *body) header(deadline time.Time) (frameType, int, error) {
	for {
		n, asked, err := b.awaitFrame(deadline)
		if err != nil {
			return 0, 0, err
		}
		if err := b.fill(b.conn.header[n:], inTLS, deadline); err != nil {
			return 0, 0, fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err)
		}
		t, length, err := parseHeader(&b.conn.header)
		if err != nil {
			return t, length, err
		}
		if b.noteFrame(t, asked); t != frameWait {
			b.mayResend = false
			return t, length, nil
		}
	}
}

// awaitFrame reads the first bytes of the next frame's header. It returns their number, and the time at which the
// successful read began.
//
// If deadline is zero, awaitFrame waits for b.patience, and then marks the node as unresponsive. The exception is a
// node that has responded on another connection during the wait. Such a node is busy, or packets were lost, so
// awaitFrame waits longer. If the other connections then fall silent too, awaitFrame gives up on this connection, but
// does not mark the node, because the node may simply have had no other requests. If this connection is stuck (see
// shouldResend) and the request may be sent again, awaitFrame returns errStuck instead of waiting longer.
func (b *body) awaitFrame(deadline time.Time) (int, time.Time, error) {
	c := b.client
	began, left := c.opts.Now(), b.patience()
	for asked := began; ; asked = c.opts.Now() {
		b.expect(left, deadline)
		n, err := io.ReadAtLeast(b.conn, b.conn.header[:], 1)
		switch {
		case !deadline.IsZero() || !errors.Is(err, os.ErrDeadlineExceeded):
			return n, asked, err
		case b.conn.link.hasUnread(): // the bytes have arrived; this goroutine was scheduled late
			left = b.patience()
		case b.pauses.shouldResume():
			return 0, asked, err
		case !c.liveness.alive(b.node, began):
			c.lost(b.ctx, b.node, fmt.Errorf("answer: %w", err))
			return 0, asked, err
		case b.shouldResend(began):
			return 0, asked, errStuck
		default:
			if left = c.silenceLeft(b.node, began); left <= 0 {
				return 0, asked, err
			}
		}
	}
}

// noteFrame records that the node is alive, if a frame proves it. A head always does. Any other frame does if the
// client has waited at least freshAfter for it. asked is when the wait for the frame began.
func (b *body) noteFrame(t frameType, asked time.Time) {
	if c := b.client; t == frameHead || c.opts.Now().Sub(asked) >= freshAfter {
		c.liveness.heard(b.node)
	}
}

// payload reads the payload of a frame into buf. It fails if t, the type in the frame's header, differs from want.
func (b *body) payload(want, t frameType, length int, buf []byte, deadline time.Time) ([]byte, error) {
	if err := t.mustBe(want); err != nil {
		return nil, err
	}
	return buf[:length], b.fill(buf[:length], inTLS, deadline)
}

// fill reads the next len(p) bytes of a frame into p. The timeout within a frame is the same as the timeout for a new
// frame.
func (b *body) fill(p []byte, from channel, deadline time.Time) error {
	for len(p) > 0 {
		n, err := b.readSome(p, from, deadline)
		if err != nil {
			return noEOF(err)
		}
		p = p[n:]
	}
	return nil
}

// readSome waits for at least one byte within a frame.
func (b *body) readSome(p []byte, from channel, deadline time.Time) (int, error) {
	for last := b.client.opts.Now(); ; {
		n, err := b.conn.readBytes(p, from)
		if n > 0 || err == nil { // err can be dropped after some bytes: the next read returns it again
			return n, nil
		}
		if !deadline.IsZero() || !b.mayWaitLonger(err, last) {
			return 0, err
		}
	}
}

// mayWaitLonger reports whether a read within a frame should be retried after err. If so, it sets a new read deadline.
// last is when the last bytes arrived.
func (b *body) mayWaitLonger(err error, last time.Time) bool {
	c := b.client
	left := last.Add(b.patience()).Sub(c.opts.Now())
	if !b.pauses.shouldResume() {
		left = max(left, c.silenceLeft(b.node, last))
	}
	if left <= 0 && b.conn.link.hasUnread() {
		left = b.patience()
	}
	if left <= 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	b.expect(left, time.Time{})
	return true
}
