package mesh

import (
	"net"
	"sync"
)

// listener passes the connections that other nodes open for HTTP requests to an http.Server.
// The peer server has checked their certificates.
type listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newListener() *listener {
	return &listener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener. Connections come from the peer port, so there is no address.
func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }

// serve hands a connection to Accept, and returns when the connection is closed.
func (l *listener) serve(conn net.Conn) {
	passed := &passedConn{Conn: conn, closed: make(chan struct{})}
	select {
	case l.conns <- passed:
		<-passed.closed
	case <-l.closed:
		conn.Close()
	}
}

// passedConn is a connection that was passed to the http.Server. Its Close method also notifies listener.serve, which
// waits until the connection is closed.
type passedConn struct {
	net.Conn
	closed chan struct{}
	once   sync.Once
}

// Close implements net.Conn.
func (c *passedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
