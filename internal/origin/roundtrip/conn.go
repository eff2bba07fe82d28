package roundtrip

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"syscall"
	"time"

	"rookery/internal/lib/sockets"
	"rookery/internal/origin/dialer"
)

// errStale means that a reused connection has failed before the response began.
var errStale = errors.New("a kept connection was closed")

// bufferBytes is the size of a connection's read buffer.
const bufferBytes = 8 << 10

// conn is a connection, which carries one request at a time. The parser's buffer holds first the encoded request, and
// then the header of the response.
type conn struct {
	parser
	pool      *Pool
	to        endpoint
	socket    timedSocket
	top       net.Conn     // the TLS connection above socket, or socket itself
	dialed    *dialer.Conn // nil if the connection was not opened by package dialer
	idleSince time.Time    // when the connection last became idle; zero before its first response

	isUnsent bool  // onReadable has not yet tried to write the current request
	sendErr  error // why onReadable could not write it

	// These are the method values c.close and c.onReadable, allocated once.
	closeFunc      func()
	onReadableFunc func(fd uintptr) bool
}

// dial opens a connection.
func dial(ctx context.Context, p *Pool, to endpoint) (*conn, error) {
	u, defaultPort := url.URL{Host: to.host}, "80"
	if to.isTLS {
		defaultPort = "443"
	}
	raw, err := p.dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPort)))
	if err != nil {
		return nil, err
	}
	c := &conn{pool: p, to: to, socket: timedSocket{Conn: sockets.NewConn(raw)}, dialed: dialer.ConnOf(raw)}
	c.top, c.closeFunc, c.onReadableFunc = &c.socket, c.close, c.onReadable
	if to.isTLS {
		if c.top, err = p.handshake(ctx, &c.socket, u.Hostname()); err != nil {
			return nil, err
		}
	}
	c.in = bufio.NewReaderSize(c.top, bufferBytes)
	return c, nil
}

// close ends reads and writes at once. It sends no TLS alert, which could block.
func (c *conn) close() { _ = c.socket.Close() }

func (c *conn) isReused() bool { return !c.idleSince.IsZero() }

// roundTrip sends a request and reads the header of its response. After an error it closes the connection. Otherwise
// the connection returns to the pool when the response body ends, and the request's slot in Pool.slots is released.
func (c *conn) roundTrip(ctx context.Context, r Request) (*Response, error) {
	b := &body{conn: c, ctx: ctx}
	b.onCancel.Set(ctx, c.closeFunc)
	c.socket.request, c.buffer = r, r.AppendTo(c.buffer[:0])
	isHead := bytes.HasPrefix(c.buffer, []byte("HEAD "))
	exchange := c.dialed.Begin(c.isReused())
	var ignoreBreaker func() bool
	if opening := r.Opening(); opening != nil {
		ignoreBreaker = context.AfterFunc(opening, c.closeFunc)
	}
	err := c.send()
	if err == nil {
		err = c.awaitResponse()
	}
	if err == nil {
		b.isLast, err = c.readResponse(&b.response, isHead, int(c.pool.transport.MaxResponseHeaderBytes))
	} else if c.isReused() && !errors.Is(err, ErrSilent) {
		err = fmt.Errorf("%w: %w", errStale, err)
	}
	if ignoreBreaker != nil && !ignoreBreaker() {
		err = ErrSilent
	}
	if err != nil {
		exchange.Aborted(ctx)
		b.onCancel.Stop()
		c.close()
		return nil, err
	}
	if hasFailed := exchange.Responded(b.response.StatusCode); hasFailed {
		b.isLast = true
	}
	b.begin(isHead)
	return &b.response, nil
}

// awaitResponse waits until the response begins. Other bytes in its place are left over from the previous response:
// some servers send a body after the header of a HEAD, which may arrive after the next request was written.
func (c *conn) awaitResponse() error {
	const start = "HTTP/"
	got, err := c.in.Peek(len(start))
	if err == nil && c.isReused() && string(got) != start {
		return errors.New("the server has sent bytes after its previous response")
	}
	return err
}

// send writes the request that is in c.buffer.
//
// An ordinary read makes one system call that finds no bytes, and only then waits. send makes that call before it
// writes, where it also checks that the server has neither closed the idle connection nor sent bytes on it. The write
// must then happen inside the poller's read callback, so that the poller cannot miss the response.
func (c *conn) send() error {
	now := time.Now()
	if err := c.socket.updateDeadline(now, now); err != nil {
		return err
	}
	if c.socket.Socket == nil {
		_, err := c.top.Write(c.buffer)
		return err
	}
	c.isUnsent = true
	if err := c.socket.Socket.Read(c.onReadableFunc); c.isUnsent {
		return err
	}
	return c.sendErr // if the wait has failed, the next read finds the same error
}

// onReadable is called by the runtime's poller: once at the start, and, if it returns false, again when bytes have
// arrived. The first call writes the request.
func (c *conn) onReadable(fd uintptr) (isDone bool) {
	if !c.isUnsent {
		return true
	}
	c.isUnsent = false
	if c.isReused() && !isQuiet(fd) {
		c.sendErr = errors.New("the server has closed the idle connection, or sent bytes on it")
		return true
	}
	c.socket.fd, c.socket.hasFD = fd, true
	_, c.sendErr = c.top.Write(c.buffer)
	c.socket.hasFD = false
	// The poller reports only new bytes. A new connection may have unread ones, such as a TLS session ticket.
	return c.sendErr != nil || !c.isReused()
}

// isQuiet reports whether a socket is open and has no unread bytes.
func isQuiet(fd uintptr) bool {
	var one [1]byte
	_, err := sockets.Read(fd, one[:])
	return errors.Is(err, syscall.EAGAIN)
}

// isDrained reports whether the connection's read buffers, including that of TLS, are empty after a response. Leftover
// bytes would be mistaken for the next response.
func (c *conn) isDrained() bool {
	c.socket.isSuspended = true
	_, err := c.in.Peek(1)
	c.socket.isSuspended = false
	return errors.Is(err, os.ErrDeadlineExceeded)
}
