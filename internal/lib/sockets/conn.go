package sockets

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// Conn is a connection whose Read and Write use this package's system calls. An ordinary call would wake the runtime's
// monitor thread after each idle moment, and that costs more than a short message does. Safe for concurrent use.
type Conn struct {
	net.Conn
	// OnSent is called whenever the socket has accepted bytes, so that a long Write can show its progress. It may be
	// nil. Set it before the first Write.
	OnSent func()

	socket  syscall.RawConn // nil if the connection has no socket
	in, out transfer
}

// transfer is the state of a Read or a Write. It is part of the Conn, so that a call allocates nothing.
type transfer struct {
	mu      sync.Mutex
	onReady func(fd uintptr) bool // the callback for the runtime's poller
	buffer  []byte
	done    int
	failed  error
}

// NewConn wraps a connection. If that has no socket, the Conn passes all calls on.
func NewConn(conn net.Conn) *Conn {
	c := &Conn{Conn: conn, socket: Of(conn)}
	c.in.onReady, c.out.onReady = c.in.read, c.write
	return c
}

// Of returns the socket of a connection, or nil if it has none.
func Of(conn net.Conn) syscall.RawConn {
	tcp, ok := conn.(syscall.Conn)
	if !ok {
		return nil
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	return socket
}

func (c *Conn) Read(p []byte) (int, error) {
	if c.socket == nil || len(p) == 0 {
		return c.Conn.Read(p)
	}
	n, err := c.run(&c.in, "read", c.socket.Read, p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *Conn) Write(p []byte) (int, error) {
	if c.socket == nil {
		return c.Conn.Write(p)
	}
	return c.run(&c.out, "write", c.socket.Write, p)
}

// run lets the poller call t.onReady until that returns true.
func (c *Conn) run(t *transfer, op string, poll func(func(uintptr) bool) error, p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buffer, t.done, t.failed = p, 0, nil
	err := poll(t.onReady)
	if t.buffer = nil; t.failed != nil {
		failed := os.NewSyscallError(op, t.failed)
		err = &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: failed}
	}
	return t.done, err
}

func (t *transfer) read(fd uintptr) bool {
	for {
		if n, err := Read(fd, t.buffer); !errors.Is(err, syscall.EINTR) {
			t.done = max(n, 0)
			return t.endsWith(err)
		}
	}
}

func (c *Conn) write(fd uintptr) bool {
	for t := &c.out; t.done < len(t.buffer); {
		n, err := Write(fd, t.buffer[t.done:])
		if n > 0 && c.OnSent != nil {
			c.OnSent()
		}
		if t.done += max(n, 0); err != nil && !errors.Is(err, syscall.EINTR) {
			return t.endsWith(err)
		}
	}
	return true
}

// endsWith records the result of a system call, and returns false if the transfer must wait for the socket.
func (t *transfer) endsWith(err error) bool {
	if errors.Is(err, syscall.EAGAIN) {
		return false
	}
	t.failed = err
	return true
}
