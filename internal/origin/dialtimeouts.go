package origin

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// cutOffFor is how long a replica counts as unreachable after a connection attempt has timed out. If the replica stays
// unreachable, further requests and probes time out and renew that period before it ends.
const cutOffFor = 10 * time.Second

type dial = func(ctx context.Context, network, address string) (net.Conn, error)

// cutOff detects from dial timeouts that a replica is unreachable. The breaker would notice much later, because each
// request keeps trying to connect until the request's own timeout. Safe for concurrent use.
type cutOff struct {
	now      func() time.Time
	timedOut atomic.Pointer[time.Time] // time of the last dial timeout; nil if a connection has opened since
}

// watch wraps a dial function, and records its timeouts and successes.
func (c *cutOff) watch(plain dial) dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := plain(ctx, network, address)
		if err == nil {
			c.timedOut.Store(nil)
		} else if os.IsTimeout(err) && ctx.Err() == nil {
			c.timedOut.Store(new(c.now()))
		}
		return conn, err
	}
}

func (c *cutOff) is() bool {
	at := c.timedOut.Load()
	return at != nil && c.now().Sub(*at) < cutOffFor
}
