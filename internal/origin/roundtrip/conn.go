package roundtrip

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/lib/sockets"
	"rookery/internal/origin/dialer"
)

// errStale means that a reused connection has failed before the first byte of the response.
var errStale = errors.New("a kept connection was closed")

// bufferBytes is the size of a connection's read buffer, and so of the longest body that Gather can wait for.
const bufferBytes = 8 << 10

// conn is a connection, which carries one request at a time.
type conn struct {
	pool      *Pool
	to        endpoint
	top, tcp  net.Conn        // top is the outermost connection, TLS if it is used; tcp is the innermost
	socket    syscall.RawConn // the socket of tcp; nil if tcp does not expose one
	dialed    *dialer.Conn    // nil if the connection was not opened by package dialer
	limited   io.LimitedReader
	in        *bufio.Reader // reads from top, through the LimitedReader above
	idleSince time.Time     // when the connection last became idle; zero before its first response
}

func newConn(p *Pool, to endpoint, top net.Conn) *conn {
	c := &conn{pool: p, to: to, top: top, tcp: lowest(top), dialed: dialer.ConnOf(top)}
	c.socket, c.limited.R = sockets.Of(c.tcp), top
	c.in = bufio.NewReaderSize(&c.limited, bufferBytes)
	return c
}

// close ends reads and writes at once. It sends no TLS alert, which could block.
func (c *conn) close() { _ = c.tcp.Close() }

// roundTrip sends a request and reads the header of its response. After an error it closes the connection. Otherwise
// the connection returns to the pool when the response body ends, and the request's slot in Pool.slots is released.
func (c *conn) roundTrip(r *http.Request, head []byte) (*http.Response, error) {
	ctx, isReused := r.Context(), !c.idleSince.IsZero()
	if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Conn: c.top, Reused: isReused})
	}
	b := &body{conn: c, ctx: ctx}
	b.watch.Set(ctx, c.close)
	exchange := c.dialed.Begin(isReused)
	var res *http.Response
	err := c.send(r, head)
	if err == nil {
		res, err = c.receive(r)
	} else if isReused {
		err = fmt.Errorf("%w: %w", errStale, err)
	}
	if err != nil {
		exchange.Aborted(ctx)
		b.watch.Stop()
		c.close()
		return nil, err
	}
	hasFailed := exchange.Responded(res.StatusCode)
	b.from, b.isLast = res.Body, hasFailed || res.Close || res.StatusCode == http.StatusSwitchingProtocols
	if res.Body == http.NoBody {
		b.end(true)
	} else {
		res.Body = b
	}
	return res, nil
}

// send writes the request, and waits for the first byte of the response. head is the request in encoded form; if it is
// nil, send encodes r.
func (c *conn) send(r *http.Request, head []byte) (err error) {
	if head != nil {
		_, err = c.top.Write(head)
	} else {
		err = r.Write(c.top)
	}
	if err != nil {
		return err
	}
	c.limited.N = c.pool.transport.MaxResponseHeaderBytes
	_, err = c.in.Peek(1)
	return err
}

// receive reads the header of the final response. The headers of 1xx responses count against MaxResponseHeaderBytes
// together with the final header.
func (c *conn) receive(r *http.Request) (*http.Response, error) {
	if res := readPlain(c.in, r); res != nil {
		c.limited.N = math.MaxInt64
		return res, nil
	}
	for {
		res, err := http.ReadResponse(c.in, r)
		switch {
		case err != nil && c.limited.N == 0:
			return nil, fmt.Errorf("the response's header exceeds %d bytes", c.pool.transport.MaxResponseHeaderBytes)
		case err != nil:
			return nil, fmt.Errorf("read the response: %w", err)
		case res.StatusCode/100 != 1 || res.StatusCode == http.StatusSwitchingProtocols:
			c.limited.N = math.MaxInt64
			return res, nil
		}
	}
}

// isDrained reports whether the connection's read buffers are empty after a response. Leftover bytes would be mistaken
// for the next response.
func (c *conn) isDrained() bool {
	if _, isSecure := c.top.(interface{ ConnectionState() tls.ConnectionState }); !isSecure {
		return c.in.Buffered() == 0
	}
	// TLS has a buffer of its own. With a deadline in the past, a read returns only the bytes that are buffered.
	if c.top.SetReadDeadline(time.Unix(1, 0)) != nil {
		return false
	}
	_, err := c.in.Peek(1)
	return errors.Is(err, os.ErrDeadlineExceeded) && c.top.SetReadDeadline(time.Time{}) == nil
}

// isQuiet reports whether the server has neither sent bytes on an idle connection nor closed it.
func (c *conn) isQuiet() (yes bool) {
	if c.socket == nil {
		return true
	}
	_ = c.socket.Control(func(fd uintptr) { // Control fails only on a closed connection
		var one [1]byte
		_, err := sockets.Read(fd, one[:])
		yes = errors.Is(err, syscall.EAGAIN)
	})
	return yes
}

// body is the body of a response. Close may be called during a Read, and interrupts it.
type body struct {
	conn   *conn
	from   io.Reader
	ctx    context.Context
	watch  lazyctx.Hook // closes the connection when ctx ends
	isLast bool         // the connection must be closed after this response
	ended  atomic.Bool
	err    error // the error that the last Read returned
}

func (b *body) Read(p []byte) (n int, err error) {
	switch {
	case b.err != nil:
		return 0, b.err
	case b.ended.Load():
		return 0, http.ErrBodyReadAfterClose
	}
	if n, b.err = b.from.Read(p); b.err != nil {
		isWhole := errors.Is(b.err, io.EOF)
		if cause := context.Cause(b.ctx); cause != nil && !isWhole {
			b.err = cause
		}
		b.end(isWhole)
	}
	return n, b.err
}

// Gather waits until the rest of a response body from a Pool is in its connection's buffer, for at most limit, and
// reports whether it is. It returns false at once for a body that may not fit, and for any other reader.
func Gather(from io.Reader, limit time.Duration) bool {
	b, ok := from.(*body)
	if !ok || b.ended.Load() {
		return false
	}
	plain, ok := b.from.(*plainBody)
	c := b.conn
	switch {
	case !ok || plain.left > bufferBytes:
		return false
	case plain.left <= int64(c.in.Buffered()):
		return true
	case c.top.SetReadDeadline(time.Now().Add(limit)) != nil:
		return false
	}
	_, err := c.in.Peek(int(plain.left))
	return c.top.SetReadDeadline(time.Time{}) == nil && err == nil
}

// Close ends the body. If the body has not been read to its end, Close also closes the connection.
func (b *body) Close() error {
	b.end(false)
	return nil
}

// end gives the connection back to the pool or closes it. Only the first call has an effect.
func (b *body) end(isWhole bool) {
	if b.ended.Swap(true) {
		return
	}
	c := b.conn
	if isOpen := b.watch.Stop(); !isOpen || !isWhole || b.isLast || !c.isDrained() || !c.pool.keep(c) {
		c.close()
	}
	c.pool.leave()
}
