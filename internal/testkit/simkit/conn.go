package simkit

import (
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// BufferBytes is how many unread bytes a connection takes in each direction.
	BufferBytes = 256 << 10
	// trickleBytes is the size of the packets for a machine with a ReceiveRate.
	trickleBytes = 16 << 10
	// retransmit is the time between attempts to deliver bytes over a link that is cut or silent.
	retransmit = 50 * time.Millisecond
)

// link is what the two ends of a connection share.
type link struct {
	network     *Network
	silentUntil atomic.Pointer[time.Time]

	mu      sync.Mutex // also guards the fields of both ends
	isReset bool
	changed chan struct{} // closed when a guarded field changes; nil while nobody waits
}

// packet is the result of one write. A packet without bytes ends the stream.
type packet struct {
	bytes   int
	arrives time.Time
}

// conn is one end of a connection. It behaves like TCP: bytes arrive late and in order, a writer waits for room, and a
// link that is cut reports no error.
type conn struct {
	*link
	own   *Machine
	other *conn

	unread          queue
	packets         []packet // the parts of unread
	isClosed        bool
	endsWithReset   bool // the other end reads an error in place of io.EOF
	readBy, writeBy time.Time
}

// change calls do while it holds mu, and wakes all waiters.
func (l *link) change(do func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
	l.wake()
}

// wake wakes all waiters. The caller holds mu.
func (l *link) wake() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// wait releases mu until something changes, or until the earlier of two times. A zero time is never.
func (l *link) wait(a, b time.Time) {
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	changed := l.changed
	l.mu.Unlock()
	defer l.mu.Lock()
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		a = b
	}
	if a.IsZero() {
		<-changed
		return
	}
	timer := time.NewTimer(time.Until(a))
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	}
}

// failure returns the error that ends an operation with a deadline, or nil. The caller holds mu.
func (c *conn) failure(op string, deadline time.Time) error {
	var err error
	switch {
	case c.isClosed:
		err = net.ErrClosed
	case !deadline.IsZero() && !time.Now().Before(deadline):
		err = os.ErrDeadlineExceeded
	case c.isReset:
		err = syscall.ECONNRESET
	case op == "write" && c.other.isClosed && len(c.packets) > 0 && c.nextArrival().IsZero():
		err = syscall.EPIPE
	default:
		return nil
	}
	return &net.OpError{Op: op, Net: "tcp", Addr: c.RemoteAddr(), Err: err}
}

// nextArrival returns when to look for the first packet again. It is zero if the packet has arrived, or if there is
// none. The caller holds mu.
func (c *conn) nextArrival() time.Time {
	now, silentUntil := time.Now(), c.silentUntil.Load()
	switch {
	case len(c.packets) == 0:
		return time.Time{}
	case now.Before(c.packets[0].arrives):
		return c.packets[0].arrives
	case silentUntil != nil && now.Before(*silentUntil):
		return *silentUntil
	case !c.network.carries(c.own, c.other.own):
		return now.Add(retransmit)
	}
	return time.Time{}
}

func (c *conn) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		if err := c.failure("read", c.readBy); err != nil || len(p) == 0 {
			return 0, err
		}
		if next := c.nextArrival(); len(c.packets) == 0 || !next.IsZero() {
			c.wait(next, c.readBy)
			continue
		}
		first := &c.packets[0]
		if first.bytes == 0 && c.other.endsWithReset {
			c.isReset = true
			continue
		}
		if first.bytes == 0 {
			return 0, io.EOF
		}
		n := c.unread.pop(p[:min(len(p), first.bytes)])
		if first.bytes -= n; first.bytes == 0 {
			c.packets = c.packets[1:]
		}
		c.wake()
		return n, nil
	}
}

func (c *conn) Write(p []byte) (written int, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for written < len(p) {
		if err := c.failure("write", c.writeBy); err != nil {
			return written, err
		}
		n := min(len(p)-written, BufferBytes-c.other.unread.size())
		if n == 0 {
			c.wait(c.nextArrival(), c.writeBy)
			continue
		}
		c.send(p[written:][:n])
		written += n
	}
	return written, nil
}

// send passes one packet to the other end. The caller holds mu.
func (c *conn) send(p []byte) {
	c.other.unread.push(p)
	arrives := time.Now().Add(c.network.delay(c.own, c.other.own))
	if rate := c.other.own.ReceiveRate.Load(); rate > 0 && len(p) > 0 {
		c.other.trickle(len(p), arrives, rate)
	} else {
		c.other.packets = append(c.other.packets, packet{len(p), arrives})
	}
	c.wake()
}

// trickle lets bytes arrive at a rate, after those before them. The caller holds mu.
func (c *conn) trickle(bytes int, arrives time.Time, rate int64) {
	if n := len(c.packets); n > 0 && c.packets[n-1].arrives.After(arrives) {
		arrives = c.packets[n-1].arrives
	}
	for ; bytes > 0; bytes -= trickleBytes {
		n := min(bytes, trickleBytes)
		arrives = arrives.Add(time.Duration(int64(n) * int64(time.Second) / rate))
		c.packets = append(c.packets, packet{n, arrives})
	}
}

func (c *conn) Close() error {
	c.network.forget(c)
	c.change(func() {
		if !c.isClosed {
			c.isClosed = true
			c.send(nil)
		}
	})
	return nil
}

// SetLinger with 0 makes Close reset the connection, as in TCP. The other end first gets the bytes that were written.
func (c *conn) SetLinger(seconds int) error {
	c.change(func() { c.endsWithReset = seconds == 0 })
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return address(c.own.Name) }
func (c *conn) RemoteAddr() net.Addr { return address(c.other.own.Name) }

func (c *conn) SetDeadline(t time.Time) error {
	c.change(func() { c.readBy, c.writeBy = t, t })
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.change(func() { c.readBy = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.change(func() { c.writeBy = t })
	return nil
}
