package peer

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"rookery/internal/object"
)

// longDials is how often the client tries to connect before it gives up on a node, for a range of at least longRange
// bytes or for a request with the role object.TreeReport. One attempt is not enough, because a link that many readers
// have saturated drops some packets, including connection attempts. Giving up on an owner is costly, because the next
// node in the ring would fetch the bytes from S3 again.
const longDials, longRange = 3, 2 << 20

// dialsFor returns how many times the client dials for req before the node counts as unresponsive. A probe, which tests
// whether an unresponsive node has recovered, gets one attempt.
func dialsFor(req *object.ReadRequest, isProbe bool) int {
	isLong := req.Range.Kind == object.FromTo && req.Range.Last-req.Range.First >= longRange-1
	if !isProbe && (isLong || req.Tree.Role == object.TreeReport) {
		return longDials
	}
	return 1
}

// dial opens a TCP connection, and repeats an attempt that exceeds ConnectTimeout. It normally makes the given number
// of attempts, but keeps trying if the node has responded on another connection during the last attempt. It starts no
// further attempt once maxSilences times FirstByte has passed.
func (c *Client) dial(ctx context.Context, node, addr string, attempts int) (net.Conn, error) {
	for first := time.Now(); ; attempts-- {
		began := c.opts.Now()
		raw, err := c.opts.Dial(ctx, addr, c.opts.ConnectTimeout)
		if err == nil || ctx.Err() != nil || !errors.Is(err, os.ErrDeadlineExceeded) {
			return raw, err
		}
		mayTryAgain := attempts > 1 || c.liveness.alive(node, began)
		if !mayTryAgain || time.Since(first) > maxSilences*c.opts.FirstByte {
			return nil, err
		}
	}
}

// dialTCP opens a TCP connection, and gives up if it is not established within timeout. When the timeout expires, it
// asks the kernel whether the socket is connected. Package net's own timeout is not used, because it could close a
// connection that was established in time: with thousands of runnable goroutines, the dialing goroutine may not run
// until after the deadline.
func dialTCP(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
	// Dial with a context that ends with ctx but has no deadline. Package net would apply ctx's deadline itself, and
	// fail slightly before ctx reports that it is done.
	own, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() { cancel(ctx.Err()) })()
	var socket atomic.Pointer[syscall.RawConn]
	timer := time.AfterFunc(timeout, func() {
		if s := socket.Load(); s == nil || !connected(*s) {
			cancel(os.ErrDeadlineExceeded)
		}
	})
	defer timer.Stop()
	d := net.Dialer{
		FallbackDelay: -1, // try one address at a time, so that the timer has only one socket to check
		Control: func(_, _ string, s syscall.RawConn) error {
			socket.Store(&s)
			return nil
		},
	}
	conn, err := d.DialContext(own, "tcp", addr)
	if err != nil && errors.Is(context.Cause(own), os.ErrDeadlineExceeded) {
		return nil, os.ErrDeadlineExceeded
	}
	return conn, err
}

// connected reports whether the socket is connected.
func connected(s syscall.RawConn) (yes bool) {
	err := s.Control(func(fd uintptr) {
		_, err := syscall.Getpeername(int(fd))
		yes = err == nil
	})
	return yes && err == nil
}
