package dialer

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// minLifetime is the minimum age at which a connection is retired. Each connection gets a random lifetime of up to
	// twice this value, so that connections that were opened together are not all renewed together.
	minLifetime = time.Minute
	// A request that has waited silentAfter without a response counts as a failure of the address, even if its caller
	// then cancels it. Cancellations must count, because a node cancels and repeats a slow request long before the
	// request would time out.
	silentAfter = time.Second
)

// Conn is a connection that a Dialer has opened. A nil *Conn can be used for any other connection: it is never retired,
// and its failures are not recorded. Conn is safe for concurrent use.
type Conn struct {
	*net.TCPConn
	dialer    *Dialer
	address   string
	family    []string // the host's addresses in the same IP family, when the connection was opened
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

// ConnOf returns the Conn below all wrappers that have a NetConn method, such as TLS, or nil if there is none.
func ConnOf(conn net.Conn) *Conn {
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return ConnOf(wrapper.NetConn())
	}
	c, _ := conn.(*Conn)
	return c
}

// IsRetired reports whether the connection should get no further requests. That is true if it is old or has failed, or
// if its address has failed since it was opened and the host has another address that has not failed recently. The
// caller closes a retired connection between two requests.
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

// Begin starts an Exchange. isReused says that the connection has been idle before.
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

// Aborted records that the exchange, which ran with ctx, has ended without a response. That counts as a failure of the
// address, unless the exchange has lasted less than silentAfter and either the caller has cancelled ctx or the
// connection was reused. Reused connections are excused because servers may close an idle connection at any time.
func (x Exchange) Aborted(ctx context.Context) {
	if x.conn == nil {
		return
	}
	mayEndEarly := x.isReused || ctx.Err() != nil
	if !mayEndEarly || x.conn.dialer.now().Sub(x.start) >= silentAfter {
		x.conn.fail()
	}
}
