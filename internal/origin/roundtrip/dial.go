package roundtrip

import (
	"cmp"
	"context"
	"net"
	"net/url"
)

// dial opens a connection as a Transport would.
func dial(ctx context.Context, t *Transport, to endpoint) (net.Conn, error) {
	u := url.URL{Host: to.host}
	if to.scheme == "http" {
		return t.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
	}
	return t.DialTLSContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443")))
}

// lowest returns the innermost connection, below wrappers such as TLS.
func lowest(c net.Conn) net.Conn {
	if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok {
		return lowest(wrapper.NetConn())
	}
	return c
}
