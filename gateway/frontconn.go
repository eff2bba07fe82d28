package gateway

import (
	"net"
	"net/netip"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"rookery/gateway/http1"
	"rookery/internal/auth"
	"rookery/internal/serve"
)

// The states of a connection of a Front.
const (
	connIdle    = iota // no request is under way
	connBusy           // a request is being answered
	connStopped        // no more requests are answered here
)

// frontConn is a client's connection while a Front serves it. Only its own goroutine closes it; other
// goroutines call stop.
type frontConn struct {
	net.Conn // the accepted connection, or TLS over it
	clientFacts
	front *Front
	tcp   *net.TCPConn
	state atomic.Int32
	watch clientWatch

	exchange *exchange  // nil while the connection is idle
	next     connAction // the result of onReadable
	used     bool       // onReadable has read bytes before
	checkDue bool       // the read deadline is that of firstIdle
	reads    lazyDeadline
	out      frontSocket
}

// clientFacts is what open finds out about a connection.
type clientFacts struct {
	counted *clientConn     // nil if connections are not counted
	socket  syscall.RawConn // of tcp
	secure  *secureConn     // nil in clear
	hello   *auth.Handshake // nil in clear
	remote  string
	address netip.Addr
}

// requestBytes is the largest head that a Front reads. Longer ones go to net/http.
const requestBytes = 8 << 10

// exchange is the memory for one request.
type exchange struct {
	in      [requestBytes]byte
	held    int // bytes in in
	scanned int // how many of them were parsed as part of an incomplete head
	*retained
	writer writer
}

// retained is the part of an exchange to which the node or a guard may keep pointers after the answer
// was sent.
type retained struct {
	head   http1.Head
	served serve.Exchange
}

var exchanges = sync.Pool{New: func() any { return &exchange{retained: new(retained)} }}

// serve calls open, and answers requests until the connection is closed or handed over.
func (c *frontConn) serve(open func() connAction) {
	defer c.front.leave(c)
	defer c.watch.end() // after a panic, a request may still wait
	defer func() {
		if failure := recover(); failure != nil {
			c.front.log.Error("request failed", "remote", c.remote, "panic", failure, "stack", string(debug.Stack()))
			_ = c.Conn.Close()
		}
	}()
	next := open()
	for next == readOn {
		next = c.read()
	}
	if c.secure != nil {
		c.secure.under.out = nil // from here on others set the deadlines
	}
	if next == handOn && c.state.CompareAndSwap(connIdle, connStopped) {
		c.handOver()
		return
	}
	_ = c.Conn.Close() // its error no longer matters
}

// stop ends the connection from another goroutine: after the request under way, or now.
func (c *frontConn) stop(now bool) {
	if (c.state.CompareAndSwap(connIdle, connStopped) || now) && c.tcp != nil {
		_ = c.tcp.CloseRead() // the goroutine that serves the connection gets an error and closes it
		_ = c.tcp.CloseWrite()
	}
}

// open finds out what type the connection has, and does the TLS handshake.
func (c *frontConn) open() connAction {
	if remote := c.RemoteAddr(); remote != nil { // may wait for the header of the PROXY protocol
		c.remote = remote.String()
	}
	c.address = serve.AddressOf(c.remote)
	c.counted, _ = c.Conn.(*clientConn)
	if c.tcp == nil {
		return handOn
	}
	var err error
	if c.socket, err = c.tcp.SyscallConn(); err != nil {
		return endHere
	}
	c.prepare()
	if c.front.tls != nil {
		return c.handshake()
	}
	c.reads.extend(time.Now(), c.front.timeouts.Header)
	return readOn
}

// prepare connects the parts of c to its socket.
func (c *frontConn) prepare() {
	c.watch.socket, c.watch.hangups, c.reads.set = c.socket, &c.front.hangups, c.tcp.SetReadDeadline
	c.out.open(c.tcp, c.socket, c.front.timeouts)
	c.out.large.slots = c.front.gateway.largeWrites
}

// tcpOf returns the TCP connection inside this package's wrappers, or nil.
func tcpOf(conn net.Conn) *net.TCPConn {
	switch conn := conn.(type) {
	case *net.TCPConn:
		return conn
	case *proxiedConn:
		return conn.TCPConn
	case *clientConn:
		return tcpOf(conn.tcpConn)
	}
	return nil
}

// lazyDeadline is the read deadline of a connection. Setting it costs more than the rest of the
// runtime's work for a small answer. So it is set at most once a second, and may be late by a second
// or by an eighth of the timeout, whichever is less.
type lazyDeadline struct {
	set   func(time.Time) error
	until time.Time
}

func (d *lazyDeadline) extend(now time.Time, by time.Duration) {
	need, late := now.Add(by), min(time.Second, by/8)
	if d.until.Before(need) || d.until.After(need.Add(late)) {
		d.until = need.Add(late)
		_ = d.set(d.until) // fails only on a dead connection
	}
}
