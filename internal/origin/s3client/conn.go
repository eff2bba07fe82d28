package s3client

import (
	"context"
	"net"
	"sync"
	"syscall"
	"time"
)

// earlyAnswer is how long to wait for S3's response after a write to the connection has failed.
const earlyAnswer = time.Second

// lenientConn lets http.Transport read a response that S3 has sent before it stopped reading the request. Some servers
// refuse an upload and close the connection while the body is still being sent. Transport would then report the write
// error instead of S3's response, if it saw the error first. So a failed Write waits until Transport closes the
// connection, which Transport does once it has read the response or has failed to read it.
type lenientConn struct {
	net.Conn
	closing sync.Once
	closed  chan struct{}
	large   largeUploads // shared by the Client's connections

	mu      sync.Mutex
	uploads int // may be 2, since Transport reuses a connection before the previous request has returned
}

type dial func(ctx context.Context, network, address string) (net.Conn, error)

// lenient wraps a dial function so that it returns lenientConns.
func lenient(plain dial) dial {
	large := make(largeUploads, maxLargeUploads)
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := plain(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &lenientConn{Conn: conn, closed: make(chan struct{}), large: large}, nil
	}
}

func (c *lenientConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil {
		late := time.NewTimer(earlyAnswer)
		defer late.Stop()
		select {
		case <-c.closed:
		case <-late.C:
		}
	}
	return n, err
}

// NetConn returns the connection below.
func (c *lenientConn) NetConn() net.Conn { return c.Conn }

func (c *lenientConn) Close() error {
	c.closing.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// lenientOf returns the lenientConn below a connection of Transport, which may wrap it in up to two layers of TLS.
func lenientOf(conn net.Conn) *lenientConn {
	switch conn := conn.(type) {
	case *lenientConn:
		return conn
	case interface{ NetConn() net.Conn }:
		return lenientOf(conn.NetConn())
	}
	return nil
}

func (c *lenientConn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

// beginUpload suspends ackTimeout until endUpload. The kernel would otherwise end the connection even if S3 is alive
// and has merely stopped reading for a while (tcp(7), TCP_USER_TIMEOUT). Options.Timeout limits such a pause instead.
func (c *lenientConn) beginUpload() { c.countUploads(1) }

func (c *lenientConn) endUpload() { c.countUploads(-1) }

func (c *lenientConn) countUploads(change int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := ackTimeout
	if c.uploads += change; c.uploads > 0 {
		limit = 0
	}
	if socket, ok := c.Conn.(syscall.Conn); ok {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = limitAcks(raw, limit) // fails only on a closed connection
		}
	}
}
