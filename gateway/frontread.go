package gateway

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"rookery/gateway/http1"
	"rookery/internal/lib/sockets"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// connAction is what a Front does next with a connection.
type connAction uint8

const (
	readOn  connAction = iota // read more bytes
	handOn                    // hand the connection over to net/http
	endHere                   // close it
)

// read waits for bytes from the client and answers all complete requests.
func (c *frontConn) read() connAction {
	if c.secure == nil && !c.buffered() {
		c.next = endHere
		if err := c.socket.Read(c.onReadable); err != nil {
			return c.recheck(err)
		}
		return c.next
	}
	if c.exchange == nil {
		c.exchange = exchanges.Get().(*exchange)
	}
	x := c.exchange
	n, err := c.Conn.Read(x.in[x.held:])
	if x.held += n; n == 0 && err != nil {
		return endHere
	}
	return c.advance()
}

// buffered reports whether bytes of the client were read together with the PROXY protocol header.
func (c *frontConn) buffered() bool {
	conn := c.Conn
	if c.counted != nil {
		conn = c.counted.tcpConn
	}
	proxied, ok := conn.(*proxiedConn)
	return ok && (proxied.rest != nil || proxied.err != nil)
}

// onReadable is called by the runtime's poller, first at once and then whenever bytes have arrived,
// until it returns true. It answers requests before it returns, since another call of RawConn.Read
// would begin with a read that finds nothing. While it runs the connection cannot be closed, only
// stopped.
func (c *frontConn) onReadable(fd uintptr) bool {
	c.out.fd = fd
	defer func() { c.out.fd = 0 }()
	for {
		x := c.exchange
		if x == nil {
			x = exchanges.Get().(*exchange)
			c.exchange = x
		}
		room := len(x.in) - x.held
		n, err := sockets.Read(fd, x.in[x.held:])
		switch {
		case err == nil && n > 0:
		case errors.Is(err, syscall.EINTR):
			continue
		case errors.Is(err, syscall.EAGAIN):
			c.putBack()
			return false
		default:
			c.next = endHere
			return true
		}
		x.held += n
		c.next = c.advance()
		if c.next != readOn {
			return true
		}
		if n < room && c.used { // the socket was empty, so further bytes wake the poller (epoll(7))
			c.putBack()
			return false
		}
		c.used = true
	}
}

// firstIdle is the time after which an idle connection is checked once. A client that closes its end
// together with its last request wakes the poller only once, so the close can go unnoticed. After
// the first request of a connection, where that is most common, there is a second read at once.
// Connections with TLS need no check, because they always read before they wait.
const firstIdle = 5 * time.Second

// recheck lets a connection whose first deadline has passed stay idle if its client is still
// connected.
func (c *frontConn) recheck(err error) connAction {
	if !errors.Is(err, os.ErrDeadlineExceeded) || c.exchange != nil || !c.checkDue || closedByClient(c.socket) {
		return endHere
	}
	c.checkDue = false
	c.reads.extend(time.Now(), c.front.timeouts.Idle-firstIdle)
	return readOn
}

// putBack returns the exchange to the pool if it holds no bytes.
func (c *frontConn) putBack() {
	if x := c.exchange; x.held == 0 {
		c.exchange = nil
		exchanges.Put(x)
	}
}

// advance answers the complete requests among the bytes read.
func (c *frontConn) advance() connAction {
	x := c.exchange
	for x.held > 0 {
		n, parsed := x.head.Parse(x.in[:x.held], x.scanned)
		switch {
		case parsed == http1.Plain && c.front.isForServer(x.head.Target):
			return handOn
		case parsed == http1.Plain:
			if !c.answer(n) || !c.rest() {
				return endHere
			}
			continue
		case parsed == http1.Other, x.held == len(x.in):
			return handOn
		case x.scanned == 0: // the rest of an incomplete head has its own deadline
			c.reads.until = time.Time{}
			c.reads.extend(time.Now(), c.front.timeouts.Header)
		}
		x.scanned = x.held
		break
	}
	return readOn
}

// answer answers the request whose head was read, and reports whether the connection can be used
// for another. The head has n bytes.
func (c *frontConn) answer(n int) bool {
	if !c.state.CompareAndSwap(connIdle, connBusy) {
		return false
	}
	if c.counted != nil {
		c.counted.setState(busy)
	}
	x, core := c.exchange, c.front.gateway.core
	x.held, x.scanned = copy(x.in[:], x.in[n:x.held]), 0
	c.watch.readsRange.Store(x.head.Values("Range") != nil)
	served := &x.served
	served.Request = serve.Request{
		Method: x.head.Method, Target: x.head.Target, Host: x.head.Host, Header: &x.head, HeaderBytes: x.head.Size,
		Remote: c.remote, RemoteAddr: c.address, Secure: c.secure != nil, Handshake: c.hello, Watch: &c.watch,
		SendsSpans: c.secure == nil,
	}
	core.Serve(context.Background(), served)
	last := x.head.Close || !core.IsReady() || c.front.closing.Load() || served.Status == s3api.StatusClientGone
	x.writer.begin(c, served, last)
	err := x.writer.sendBody(served) // Send logs the error
	if err != nil {
		x.writer.head = nil // a short answer must not look complete
	}
	return x.writer.end() == nil && err == nil && !last
}

// rest makes the connection idle until the next request.
func (c *frontConn) rest() bool {
	x := c.exchange
	if x.served.IsReusable() {
		x.served.Reset()
	} else {
		x.retained = new(retained)
	}
	// time.Now would also read the wall clock, which deadlines do not need.
	now := c.front.began.Add(time.Since(c.front.began))
	if c.counted != nil {
		c.counted.setState(c.counted.all.at(now))
	}
	idle := c.front.timeouts.Idle
	if c.checkDue = c.used && idle > firstIdle; c.checkDue {
		idle = firstIdle
	}
	c.reads.extend(now, idle)
	c.state.CompareAndSwap(connBusy, connIdle)
	return !c.front.closing.Load()
}
