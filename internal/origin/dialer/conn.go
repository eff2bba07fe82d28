package dialer

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"rookery/internal/lib/sockets"
)

const (
	// minLifetime is the minimum age at which a connection is retired (gets no further requests). Each connection gets
	// a random lifetime between this value and twice this value, so that connections that were opened together are not
	// all replaced together.
	minLifetime = time.Minute
	// A request that has waited silentAfter without a response counts as a failure of the address, even if its caller
	// then cancels it. Cancellations must count, because a node cancels and repeats a slow request long before the
	// request would time out.
	silentAfter = time.Second
)

// Conn is a connection that a Dialer has opened. A nil *Conn stands for a connection from any other source: such a
// connection is never retired, and its failures are not recorded. Conn is safe for concurrent use.
type Conn struct {
	*net.TCPConn
	dialer  *Dialer
	address string
	// family holds the addresses that the host had when the connection was opened. It has only those in the same IP
	// family (IPv4 or IPv6) as this connection's address.
	family    []string
	opened    time.Time
	lifetime  time.Duration
	hasFailed atomic.Bool
	writes    openWrites
}

func (d *Dialer) newConn(conn net.Conn, address string, family []string) *Conn {
	return &Conn{
		TCPConn: conn.(*net.TCPConn), dialer: d, address: address, family: family, opened: d.now(),
		lifetime: minLifetime + time.Duration(d.random.Int64N(int64(minLifetime))),
	}
}

// ConnOf returns the Conn below wrappers such as TLS, or nil if there is none.
func ConnOf(conn net.Conn) *Conn { return sockets.Find[*Conn](conn) }

// IsRetired reports whether the connection should get no further requests. A connection is retired when it is old or
// has failed. It is also retired when its address has failed since the connection was opened, provided that the host
// has another address without a recent failure. The caller closes a retired connection between two requests.
func (c *Conn) IsRetired() bool {
	if c == nil {
		return false
	}
	now, failures := c.dialer.now(), &c.dialer.failures
	if c.hasFailed.Load() || now.Sub(c.opened) >= c.lifetime {
		return true
	}
	return failures.last(c.address, now).After(c.opened) &&
		slices.ContainsFunc(c.family, func(a string) bool { return failures.last(a, now).IsZero() })
}

func (c *Conn) fail() {
	if c != nil {
		c.hasFailed.Store(true)
		c.dialer.failures.add(c.address, c.dialer.now())
	}
}

// Exchange is a request or a TLS handshake on a Conn. Its result shows whether the address works. The zero value
// records nothing.
type Exchange struct {
	conn     *Conn
	start    time.Time
	isReused bool
}

// Begin starts an Exchange on the connection. isReused is true if the connection was taken from a pool of idle ones.
func (c *Conn) Begin(isReused bool) Exchange {
	if c == nil {
		return Exchange{}
	}
	return Exchange{c, c.dialer.now(), isReused}
}

// Responded records the status of the response, and reports whether the connection has failed. A 503 does not count as
// a failure, because S3 uses it to throttle, and new connections would only add to the load.
func (x Exchange) Responded(status int) (hasFailed bool) {
	switch status {
	case http.StatusInternalServerError, http.StatusBadGateway, http.StatusGatewayTimeout:
		x.conn.fail()
		return true
	}
	return false
}

// Aborted records that the exchange has ended without a response. ctx is the context with which the exchange ran.
//
// This normally counts as a failure of the address. An exchange that has lasted less than silentAfter is excused in two
// cases: the caller has cancelled ctx, or the connection was reused, since a server may close an idle connection at any
// time.
func (x Exchange) Aborted(ctx context.Context) {
	if x.conn == nil {
		return
	}
	mayEndEarly := x.isReused || ctx.Err() != nil
	if !mayEndEarly || x.conn.dialer.now().Sub(x.start) >= silentAfter {
		x.conn.fail()
	}
}
