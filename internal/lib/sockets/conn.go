package sockets

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// UnsentBytes is the usual limit for LimitUnsent. By default Linux buffers up to 4 MiB (net.ipv4.tcp_wmem). A few
// hundred slow readers would then use all of the kernel's memory for TCP (tcp_mem), which every connection of the
// machine needs.
const UnsentBytes = 128 << 10

// Conn is a connection whose Read and Write use this package's system calls. An ordinary call would wake the runtime's
// monitor thread after each idle moment, and that costs more than a short message does. Safe for concurrent use.
type Conn struct {
	net.Conn
	// Socket is nil if the connection has no socket. The Conn then passes all calls on.
	Socket syscall.RawConn

	in, out transfer
}

// transfer is the state of a read or a write. It is part of the Conn, so that a call allocates nothing.
type transfer struct {
	mu      sync.Mutex
	onReady func(fd uintptr) bool // the callback for the runtime's poller
	bytes   Message               // a read fills First
	read    func(fd uintptr, p []byte) (int, error)
	onSent  func()
	done    int
	failed  error
}

// NewConn wraps a connection.
func NewConn(conn net.Conn) *Conn {
	c := &Conn{Conn: conn, Socket: Of(conn)}
	c.in.onReady, c.out.onReady = c.in.receive, c.out.send
	return c
}

// Of returns the socket of a connection, or nil if it has none.
func Of(conn net.Conn) syscall.RawConn {
	if tcp, ok := conn.(syscall.Conn); ok {
		if socket, err := tcp.SyscallConn(); err == nil {
			return socket
		}
	}
	return nil
}

// Find returns the outermost connection of type T in conn, or T's zero value. It looks below all wrappers that have a
// NetConn method, such as TLS.
func Find[T any](conn net.Conn) T {
	found, ok := conn.(T)
	if wrapper, isWrapper := conn.(interface{ NetConn() net.Conn }); isWrapper && !ok {
		return Find[T](wrapper.NetConn())
	}
	return found
}

func (c *Conn) Read(p []byte) (int, error) {
	if c.Socket == nil || len(p) == 0 {
		return c.Conn.Read(p)
	}
	return c.Receive(p, Read)
}

// Receive is like Read, but lets the function read make the system call. It calls read at once, and again whenever
// bytes arrive, until read returns something other than syscall.EAGAIN. The connection must have a socket.
func (c *Conn) Receive(p []byte, read func(fd uintptr, p []byte) (int, error)) (int, error) {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	c.in.bytes.First, c.in.read = p, read
	n, err := c.end(&c.in, "read", c.Socket.Read(c.in.onReady))
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *Conn) Write(p []byte) (int, error) { return c.Send(Message{First: p}, nil) }

// Send writes a message, and returns the number of bytes sent. It calls onSent whenever it has filled the socket and
// must wait, and after the last byte. onSent may be nil. Without a socket, the message may only have First.
func (c *Conn) Send(m Message, onSent func()) (int, error) {
	if c.Socket == nil {
		return c.Conn.Write(m.First)
	}
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.out.bytes, c.out.onSent = m, onSent
	return c.end(&c.out, "write", c.Socket.Write(c.out.onReady))
}

// end returns the result of a transfer, and clears its state. err is the poller's error.
func (c *Conn) end(t *transfer, op string, err error) (int, error) {
	if err == nil && t.failed != nil {
		failed := os.NewSyscallError(op, t.failed)
		err = &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: failed}
	}
	n := t.done
	t.bytes, t.read, t.onSent, t.done = Message{}, nil, nil, 0
	return n, err
}

func (t *transfer) receive(fd uintptr) bool {
	for {
		if n, err := t.read(fd, t.bytes.First); !errors.Is(err, syscall.EINTR) {
			t.done, t.failed = max(n, 0), err
			return !errors.Is(err, syscall.EAGAIN)
		}
	}
}

func (t *transfer) send(fd uintptr) bool {
	n, err := t.bytes.Send(fd)
	if n > 0 && t.onSent != nil {
		t.onSent()
	}
	t.done, t.failed = t.done+int(n), err
	return !errors.Is(err, syscall.EAGAIN)
}
