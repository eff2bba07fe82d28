package gateway

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"

	"rookery/internal/serve"
)

// Values of clientConn.since that are not times.
const (
	busy  = 0  // a request is under way
	ended = -1 // the connection is being closed to make room for another
)

// gone is the index of a connection that is no longer counted.
const gone = -1

// clientConn is a client's connection. It is counted until it is closed.
type clientConn struct {
	tcpConn
	all *Connections
	// since is when the connection became idle. Sending a request's header still counts as idle,
	// because net/http reads the whole header before it reports the connection active.
	since atomic.Int64
	named sync.Once

	index int        // index in all.open; guarded by all.mu, as is from
	from  netip.Addr // the address that limits count; the zero Addr if there is none
}

// RemoteAddr is first called by net/http in the connection's own goroutine, since it may have to
// wait for a PROXY protocol header. It closes the connection if the client has too many.
func (c *clientConn) RemoteAddr() net.Addr {
	remote := c.tcpConn.RemoteAddr()
	c.named.Do(func() {
		if p, ok := c.tcpConn.(*proxiedConn); ok && p.own() {
			return
		}
		replaced, ok := c.all.name(c, serve.AddressOf(remote.String()))
		if !ok {
			_ = c.Close() // the next read fails
		}
		if replaced != nil {
			_ = replaced.Close() // it has already sent its last response
		}
	})
	return remote
}

func (c *clientConn) Close() error {
	c.all.leave(c)
	return c.tcpConn.Close()
}

// end shuts the connection down so that the goroutine that serves it closes it. Close could
// block on that goroutine, and the caller of end must go on accepting connections.
func (c *clientConn) end() {
	_ = c.CloseWrite() // fails only if it is closed already
	_ = c.CloseRead()
}

func (c *clientConn) waits() bool { return c.since.Load() > busy }

// setState marks the connection as busy, or as idle since a time. It leaves a connection that is
// being closed as it is.
func (c *clientConn) setState(to int64) {
	if was := c.since.Load(); was != ended {
		c.since.CompareAndSwap(was, to)
	}
}

// connState is the http.Server's ConnState callback. An HTTP/2 connection is active while it has
// streams.
func connState(conn net.Conn, state http.ConnState) {
	c, ok := underneath(conn).(*clientConn)
	switch {
	case !ok:
	case state == http.StateActive:
		c.setState(busy)
	case state == http.StateIdle:
		c.setState(c.all.now())
	}
}

// underneath removes the wrappers that NewServer's and the Front's listeners put around a connection.
func underneath(conn net.Conn) net.Conn {
	switch conn := conn.(type) {
	case *tls.Conn:
		return underneath(conn.NetConn())
	case *replayedTLS:
		return underneath(conn.NetConn())
	case *bundleConn:
		return underneath(conn.tcpConn)
	case *replayedConn:
		return conn.tcpConn
	case *recordConn:
		return underneath(conn.Conn)
	case *gatheringConn:
		return conn.Conn
	}
	return conn
}
