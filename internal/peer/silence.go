package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

// maxSilences limits the wait on a connection that receives nothing while the same node keeps responding on other
// connections. Such a node is busy, not dead, so the client waits longer than FirstByte, but at most maxSilences times
// FirstByte.
const maxSilences = 5

// silenceLeft returns how much longer to wait on a silent connection. The argument began is when the silence started.
// The wait ends when the node has not responded on any connection for FirstByte. In total it lasts at most maxSilences
// times FirstByte.
func (c *Client) silenceLeft(node string, began time.Time) time.Duration {
	until, most := c.liveness.last(node).Add(c.opts.FirstByte), began.Add(maxSilences*c.opts.FirstByte)
	if most.Before(until) {
		until = most
	}
	return until.Sub(c.opts.Now())
}

var errStuck = errors.New("the connection is silent while the node answers on others")

// shouldResend reports whether to send the request again because its connection is stuck. The argument began is when
// the connection fell silent. The connection counts as stuck if the node has responded on another connection more than
// FirstByte/2 after that time. An earlier response does not count, because the whole node may have stopped just after
// sending it.
//
// Connections that survive a network fault can get stuck: TCP mistakes the fault's duration for a round-trip time, and
// may then wait longer than the fault lasted before it retransmits a lost packet.
func (b *body) shouldResend(began time.Time) bool {
	c := b.client
	return b.mayResend && c.liveness.alive(b.node, began.Add(c.opts.FirstByte/2))
}

// handshakeTimer closes a connection if the node is silent for FirstByte during the
// handshake.
type handshakeTimer struct {
	mu    sync.Mutex
	timer *time.Timer
	done  bool // stop has been called, so the timer must do nothing
	over  bool // the timer has closed the connection
}

// watchHandshake starts a timer for the handshake on raw.
func (c *Client) watchHandshake(ctx context.Context, node string, raw net.Conn) *handshakeTimer {
	p := &handshakeTimer{}
	began := c.opts.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(c.opts.FirstByte, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.done {
			return
		}
		alive := c.liveness.alive(node, began)
		if left := c.silenceLeft(node, began); alive && left > 0 {
			p.timer.Reset(left)
			return
		}
		p.over = true
		_ = raw.SetDeadline(time.Unix(1, 0)) // it fails only on a closed connection
		if !alive {
			c.lost(ctx, node, fmt.Errorf("handshake: %w", os.ErrDeadlineExceeded))
		}
	})
	return p
}

// stop stops the timer. It returns false if the timer has closed the connection.
func (p *handshakeTimer) stop() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer.Stop()
	p.done = true
	return !p.over
}
