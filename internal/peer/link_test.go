package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

// calls counts the system calls that transfer bytes on connections.
type calls struct {
	polled atomic.Int64 // by link.transfer, which makes one each time
	plain  atomic.Int64 // calls of package net, each with at least one
}

type callsConn struct {
	*net.TCPConn
	of *calls
}

func (c callsConn) Read(p []byte) (int, error) {
	c.of.plain.Add(1)
	return c.TCPConn.Read(p)
}

func (c callsConn) Write(p []byte) (int, error) {
	c.of.plain.Add(1)
	return c.TCPConn.Write(p)
}

func (c callsConn) SyscallConn() (syscall.RawConn, error) {
	socket, err := c.TCPConn.SyscallConn()
	return callsSocket{socket, c.of}, err
}

type callsSocket struct {
	syscall.RawConn
	of *calls
}

func (s callsSocket) Read(f func(uintptr) bool) error {
	return s.RawConn.Read(func(fd uintptr) bool {
		s.of.polled.Add(1)
		return f(fd)
	})
}

type callsListener struct {
	net.Listener
	of *calls
}

func (l callsListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return callsConn{conn.(*net.TCPConn), l.of}, nil
}

func (c *calls) dial(ctx context.Context, addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := dialTCP(ctx, addr, timeout)
	if err != nil {
		return nil, err
	}
	return callsConn{conn.(*net.TCPConn), c}, nil
}

// tookTwo reports whether there were two system calls since its last call.
func (c *calls) tookTwo() bool {
	polled, plain := c.polled.Swap(0), c.plain.Swap(0)
	return polled == 2 && plain == 0
}

// closedPort returns an address of loopback that no other test uses.
func closedPort(t *testing.T) string {
	t.Helper()
	addr, err := ports.TakeAddress()
	testkit.Must(t, err)
	return addr
}

func listenOnLoopback(t *testing.T) net.Listener { return listenAt(t, "127.0.0.1:0") }

func listenAt(t *testing.T, addr string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// The first exchanges, and those that a busy machine delays, take more calls.
func TestASmallAnswerTakesOneWriteAndOneRead(t *testing.T) {
	for _, size := range []int64{0, 1, 5000, 15_000} {
		o := testObject(size)
		var requester, owner calls
		s := startServer(t, ServerOptions{Listener: callsListener{listenOnLoopback(t), &owner}, Handler: fromMemory(o)})
		client := startClient(t, s.Addr().String(), ClientOptions{Dial: requester.dial})
		const exchanges = 100
		short := 0
		for range exchanges {
			a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
			if err != nil {
				t.Fatal(err)
			}
			checkResult(t, a, o, 0, size)
			if here, there := requester.tookTwo(), owner.tookTwo(); here && there {
				short++
			}
		}
		if short < exchanges/2 {
			t.Errorf("%d bytes: %d of %d exchanges took two system calls on each side", size, short, exchanges)
		}
	}
}

func TestAHeldMessageWaitsForRoomInTheSendBuffer(t *testing.T) {
	listener := listenOnLoopback(t)
	near, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	l := newLink(near, newBuffers(0, "client", metrics.NewSet()), 20*time.Second)
	full := make(chan struct{})
	l.slow = watchFunc(func() {
		l.slow = nil
		close(full)
	})
	o := testObject(1 << 30)
	var sent int64
	received := make(chan error)
	go func() {
		<-full
		_, err := o.CheckReader(io.LimitReader(far, sent), 0, sent)
		_, failed := far.Write([]byte("reply"))
		received <- errors.Join(err, failed)
	}()
	_ = near.SetReadDeadline(time.Now().Add(20 * time.Second))
	for isFull := false; !isFull; { // messages without a reply, until one does not fit
		l.hold(maxHeldBytes)
		_, _ = l.Write(o.Bytes(sent, sent+maxHeldBytes))
		sent += maxHeldBytes
		if err := l.Socket.Control(func(fd uintptr) { _, _ = l.transfer(fd, nil) }); err != nil {
			t.Fatal(err)
		}
		isFull = l.held != nil
	}
	l.flush()
	reply := make([]byte, len("reply"))
	if _, err := io.ReadFull(l, reply); err != nil || !bytes.Equal(reply, []byte("reply")) {
		t.Errorf("the reply is %q: %v", reply, err)
	}
	if err := <-received; err != nil {
		t.Error(err)
	}
	if used := l.buffers.Used.Load(); used != 0 {
		t.Errorf("%d bytes of buffers held", used)
	}
}

type watchFunc func()

func (f watchFunc) watch() { f() }

// The server begins to drain while a response is prepared, so no read of a next request writes it.
func TestShutdownSendsAHeldAnswer(t *testing.T) {
	o := testObject(100)
	var server atomic.Pointer[Server]
	client, s := startPair(t, func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
		server.Load().drain()
		return fromMemory(o)(ctx, req)
	})
	server.Store(s)
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
}

func TestShutdownClosesIdleConnections(t *testing.T) {
	client, s := startPair(t, fromMemory(testObject(100)))
	if err := headOf(t, client); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		t.Error(err)
	}
}

// The owner is frozen after a prompt response on the same connection.
func TestASilentOwnerIsGivenUpOnASocket(t *testing.T) {
	var requests atomic.Int64
	s := startServer(t, ServerOptions{
		keepalive: time.Hour,
		Handler: handlerFunc(func(ctx context.Context, _ *object.ReadRequest) (*object.Result, error) {
			if requests.Add(1) > 1 {
				<-ctx.Done()
			}
			return &object.Result{}, ctx.Err()
		}),
	})
	client := startClient(t, s.Addr().String(), ClientOptions{})
	if err := headOf(t, client); err != nil {
		t.Fatal(err)
	}
	client.opts.FirstByte = 5 * promptTime
	began := time.Now()
	err := headOf(t, client)
	if !errors.Is(err, object.ErrUnreachable) || !errors.Is(err, os.ErrDeadlineExceeded) || client.liveness.silent() != 1 {
		t.Errorf("%d silent nodes after %v", client.liveness.silent(), err)
	}
	if took := time.Since(began); took < client.opts.FirstByte {
		t.Errorf("the owner was given up after %v", took)
	}
}
