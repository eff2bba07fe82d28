package peer

import "context"

// This file measures the round trips to nodes that respond late to many requests at once. The responses do not show
// whether such a node is busy or far away. The time to open a TCP connection does, because the kernel accepts it.

// maxPings limits the pings that wait to be sent.
const maxPings = 16

// askForPing has the round trip to a node measured soon. It does not block.
func (c *Client) askForPing(node string) {
	select {
	case c.pings <- node:
	default: // the node's next late response asks again
	}
}

// sendPings sends the pings of askForPing until ctx ends.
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

// ping opens a connection to a node and closes it. An attempt that fails counts with its time too.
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
