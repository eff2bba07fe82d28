package s3client

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/sockets"
)

// earlyAnswer is how long to wait for S3's response after a write to the connection has failed.
const earlyAnswer = time.Second

// lenientConn lets http.Transport read a response that S3 sends before it has read the whole request. Some servers
// refuse an upload and close the connection while the body is still being sent. If Transport saw the write error first,
// it would report that error instead of S3's response. So a failed Write delays its error until Transport closes the
// connection. Transport closes it after reading the response, or after failing to read one.
type lenientConn struct {
	*sockets.Conn
	onSent  func() // the method value c.restartTimeout, allocated once
	closing sync.Once
	closed  chan struct{}
	pieces  *pieces                 // shared by all the Client's connections
	sender  atomic.Pointer[attempt] // the upload that has begun last; nil when it has ended

	mu sync.Mutex
	// uploads counts the uploads in progress. It may be 2, because Transport can reuse a connection before the previous
	// request has returned.
	uploads int
}

type dial func(ctx context.Context, network, address string) (net.Conn, error)

// lenient wraps a dial function so that it returns lenientConns.
func lenient(plain dial) dial {
	sizes := newPieces(maxLargeUploads, maxHugeUploads)
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := plain(ctx, network, address)
		if err != nil {
			return nil, err
		}
		c := &lenientConn{Conn: sockets.NewConn(conn), closed: make(chan struct{}), pieces: sizes}
		c.onSent = c.restartTimeout
		return c, nil
	}
}

// restartTimeout restarts an upload's timeout when S3 has accepted bytes. On a slow link, a whole piece may take longer
// than the timeout.
func (c *lenientConn) restartTimeout() {
	if a := c.sender.Load(); a != nil && a.state.Load() == attemptReading {
		a.silence.arm()
	}
}

func (c *lenientConn) Write(p []byte) (int, error) {
	n, err := c.Send(sockets.Message{First: p}, c.onSent)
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

// NetConn returns the wrapped connection.
func (c *lenientConn) NetConn() net.Conn { return c.Conn.Conn }

func (c *lenientConn) Close() error {
	c.closing.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *lenientConn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

// beginUpload turns off the kernel's limit on unacknowledged data (ackTimeout) until endUpload is called. With the
// limit, the kernel would end the connection even if S3 is alive and has merely stopped reading for a while (tcp(7),
// TCP_USER_TIMEOUT). During an upload, Options.Timeout limits such a pause instead.
func (c *lenientConn) beginUpload(a *attempt) {
	c.sender.Store(a)
	c.countUploads(1)
}

func (c *lenientConn) endUpload(a *attempt) {
	c.sender.CompareAndSwap(a, nil)
	c.countUploads(-1)
}

func (c *lenientConn) countUploads(change int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := ackTimeout
	if c.uploads += change; c.uploads > 0 {
		limit = 0
	}
	if c.Socket != nil {
		_ = limitAcks(c.Socket, limit) // fails only on a closed connection
	}
}
