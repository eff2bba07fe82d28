package simkit

import (
	"context"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"rookery/internal/lib/pause"
)

// address is a machine's name, with or without a port.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// listener is a port of a machine.
type listener struct {
	address address
	machine *Machine
	dialled chan *conn
	closed  chan struct{}
	close   func()
}

// Listen opens a port of a machine. It replaces an earlier listener of that port.
func (n *Network) Listen(m *Machine, port string) net.Listener {
	l := &listener{address: address(m.Name + ":" + port), machine: m, dialled: make(chan *conn)}
	l.closed = make(chan struct{})
	l.close = sync.OnceFunc(func() { close(l.closed) })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[l.address.String()] = l
	return l
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.dialled:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.close()
	return nil
}

// Dial connects the process of a machine to an address such as "s3:80". It is refused unless processes run on both
// machines and the port is open. While the other machine cannot be reached, Dial waits, at most for timeout.
func (n *Network) Dial(ctx context.Context, from *Machine, to string, timeout time.Duration) (net.Conn, error) {
	fail := func(err error) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: address(to), Err: err}
	}
	n.mu.Lock()
	l := n.listeners[to]
	n.mu.Unlock()
	if l == nil {
		return fail(syscall.ECONNREFUSED)
	}
	if err := n.handshake(ctx, from, l.machine, time.Now().Add(timeout)); err != nil {
		return fail(err)
	}
	if from.life.Load() == 0 || l.machine.life.Load() == 0 {
		return fail(syscall.ECONNREFUSED)
	}
	here := n.connect(from, l.machine)
	select {
	case l.dialled <- here.other:
		return here, nil
	case <-l.closed:
		n.forget(here)
		n.forget(here.other)
		return fail(syscall.ECONNREFUSED)
	}
}

// handshake waits until a message has passed between two machines, and the reply has covered their distance.
func (n *Network) handshake(ctx context.Context, from, to *Machine, deadline time.Time) error {
	for wait := n.delay(from, to) + distance(to, from); ; wait = retransmit {
		if err := pause.For(ctx, min(wait, time.Until(deadline))); err != nil {
			return err
		}
		if !time.Now().Before(deadline) {
			return os.ErrDeadlineExceeded
		}
		if n.carries(from, to) {
			return nil
		}
	}
}

// carries reports whether bytes pass between two machines at present.
func (n *Network) carries(a, b *Machine) bool {
	return !a.Gate.isStopped() && !b.Gate.isStopped() && n.Reaches(a.Name, b.Name)
}

// connect returns the first machine's end of a new connection.
func (n *Network) connect(a, b *Machine) *conn {
	l := &link{network: n}
	here, there := &conn{link: l, own: a}, &conn{link: l, own: b}
	here.other, there.other = there, here
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns[here], n.conns[there] = true, true
	return here
}

func (n *Network) forget(c *conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.conns, c)
}

// connsOf returns the ends of connections that a machine has not closed.
func (n *Network) connsOf(m *Machine) (all []*conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.own == m {
			all = append(all, c)
		}
	}
	return all
}

// Reset breaks the open connections of a machine. Both ends get an error at once, and lose their unread bytes.
func (n *Network) Reset(m *Machine) {
	for _, c := range n.connsOf(m) {
		c.change(func() { c.isReset = true })
	}
}

// Silence lets the open connections of a machine deliver nothing for some time. New connections work.
func (n *Network) Silence(m *Machine, lasts time.Duration) {
	until := time.Now().Add(lasts)
	for _, c := range n.connsOf(m) {
		c.silentUntil.Store(&until)
	}
}
