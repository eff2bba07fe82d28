package gateway

import (
	"net"
	"runtime"
	"sync/atomic"
	"testing"

	"rookery/internal/lib/sockets"
	"rookery/internal/testkit"
)

// watchedConn returns the watch of a connection, and the client's end of that connection.
func watchedConn(t *testing.T) (*clientWatch, *net.TCPConn) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	testkit.Must(t, err)
	accepted, err := ln.Accept()
	testkit.Must(t, err)
	t.Cleanup(func() { _, _ = client.Close(), accepted.Close() })
	socket, err := accepted.(*net.TCPConn).SyscallConn()
	testkit.Must(t, err)
	return &clientWatch{socket: socket, hangups: new(sockets.Hangups)}, client.(*net.TCPConn)
}

// Each of two requests on a connection waits long. The client closes its sending side during the second.
func TestLongWaitForAClientNeedsNoTimer(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the close")
	}
	w, client := watchedConn(t)
	var gone [2]atomic.Bool
	for request := range gone {
		w.Stop()
		w.Start(func() { gone[request].Store(true) })
		testkit.Until(t, "the kernel watches the client", func() bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.state == watchInKernel
		})
		if w.timer.Stop() {
			t.Fatalf("request %d: the timer is running, want it stopped", request)
		}
	}
	defer w.Stop()
	testkit.Must(t, client.CloseWrite())
	testkit.Until(t, "the second request learns that its client has left", gone[1].Load)
	if gone[0].Load() {
		t.Error("the first request got a call after its watch was stopped, want none")
	}
}
