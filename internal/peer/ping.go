package peer

import "context"

// This file measures the round-trip time to nodes that respond late to many concurrent requests. The responses do not
// show whether such a node is busy or far away. The time to open a TCP connection does show it, because the kernel
// accepts the connection however busy the node is.

// maxPings limits the pings that wait to be sent.
const maxPings = 16

// askForPing schedules a measurement of the round-trip time to a node. It does not block.
func (c *Client) askForPing(node string) {
	select {
	case c.pings <- node:
	default: // the queue is full, so drop this ping; the node's next late response schedules another
	}
}

// sendPings sends the pings that askForPing has scheduled, until ctx ends.
func (c *Client) sendPings(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case node := <-c.pings:
			c.done.Go(func() { c.ping(ctx, node) })
		}
	}
}

// ping opens a connection to a node, records how long that took, and closes it. It also records the duration of a
// failed attempt.
func (c *Client) ping(ctx context.Context, node string) {
	addr, ok := c.opts.Resolve(node)
	if !ok {
		return
	}
	began := c.opts.Now()
	conn, err := c.opts.Dial(ctx, addr, c.opts.FirstByte)
	now := c.opts.Now()
	c.opts.Speeds.Peer(node).EndPing(now.Sub(began), now)
	if err == nil {
		conn.Close()
	}
}
