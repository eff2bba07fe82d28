package s3client

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rookery/internal/object"
	"rookery/internal/origin/dialer"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
)

// queuedBytes is the size of a body that fits into the node's socket, but not into that of an S3 that reads nothing.
const queuedBytes = 256 << 10

// schemes are those of S3 and of the proxy in front of it, if there is one.
type schemes struct{ s3, proxy string }

// TestAbandonedWriteIsNotSentLater gives up a write when the kernel has all of it. Only then does S3 go on reading.
func TestAbandonedWriteIsNotSentLater(t *testing.T) {
	files := certtest.Write(t, t.TempDir(), 1, time.Now().Add(time.Hour))
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	testkit.Must(t, err)
	for wayName, via := range map[string]schemes{
		"plain": {"http", ""}, "TLS": {"https", ""}, "a proxy": {"http", "http"}, "a tunnel": {"https", "http"},
		"a proxy with TLS": {"http", "https"}, "a tunnel with TLS": {"https", "https"},
	} {
		signed := signedWrite(http.MethodPut)
		signed.Body, signed.Length = bytes.NewReader(numbered(queuedBytes)), queuedBytes
		for name, w := range map[string]*object.Write{
			"a PUT": putOf(numbered(queuedBytes)), "a client's own PUT": signed, "an empty PUT": putOf(nil),
			"a DELETE": {Method: http.MethodDelete, Key: object.Key{Name: "k"}}, "a client's own DELETE": signedWrite(http.MethodDelete),
		} {
			t.Run(wayName+"/"+name, func(t *testing.T) {
				socket := abandon(t, via, w, files.Cert, &tls.Config{Certificates: []tls.Certificate{pair}})
				n, err := io.Copy(io.Discard, socket)
				if !errors.Is(err, syscall.ECONNRESET) || n > queuedBytes/2 {
					t.Errorf("S3 got %d more bytes and then the error %v, want a reset before half of the body", n, err)
				}
			})
		}
	}
}

// abandon sends a write and cancels it. It returns S3's socket, from which only the request's header has been read.
func abandon(t *testing.T, via schemes, w *object.Write, caFile string, secure *tls.Config) net.Conn {
	ln := listenWithSmallBuffer(t)
	c := connect(t, via.s3+"://"+ln.Addr().String(), func(o *Options) { o.CAFile = caFile })
	if via.proxy != "" {
		c.http.Proxy = http.ProxyURL(&url.URL{Scheme: via.proxy, Host: ln.Addr().String()})
	}
	written, ended := make(chan struct{}), make(chan error, 1)
	ctx, giveUp := context.WithCancel(httptrace.WithClientTrace(within(t), &httptrace.ClientTrace{
		GotConn:      func(got httptrace.GotConnInfo) { _ = dialer.ConnOf(got.Conn).SetWriteBuffer(2 * queuedBytes) },
		WroteRequest: func(httptrace.WroteRequestInfo) { close(written) },
	}))
	defer giveUp()
	go func() {
		_, err := c.Write(ctx, w, Call{})
		ended <- err
	}()
	socket, err := ln.Accept()
	testkit.Must(t, err, socket.SetDeadline(time.Now().Add(testkit.Patience)))
	t.Cleanup(func() { socket.Close() })
	readHeader(t, socket, via, secure)
	<-written
	giveUp()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Fatalf("the write ended with %v, want its cancellation", err)
	}
	return socket
}

func listenWithSmallBuffer(t *testing.T) net.Listener {
	config := net.ListenConfig{Control: func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, 32<<10) })
	}}
	ln, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln
}

// readHeader acts as the proxy and as S3, until it has the header of a request for S3.
func readHeader(t *testing.T, conn net.Conn, via schemes, secure *tls.Config) {
	if via.proxy == "https" {
		conn = tls.Server(conn, secure)
	}
	if via.proxy != "" && via.s3 == "https" {
		readHeader(t, conn, schemes{}, nil) // of the CONNECT
		_, err := io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		testkit.Must(t, err)
	}
	if via.s3 == "https" {
		conn = tls.Server(conn, secure)
	}
	_, err := http.ReadRequest(bufio.NewReader(conn))
	testkit.Must(t, err)
}

// TestOnlyOpenWritesResetTheirConnection reads SO_LINGER of the node's one connection while S3 has each request. The
// option must be set by then, because a node that crashes closes nothing itself.
func TestOnlyOpenWritesResetTheirConnection(t *testing.T) {
	var conn atomic.Pointer[dialer.Conn]
	var status atomic.Int64
	resets := make(chan bool, 1)
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		resets <- resetsOnClose(t, conn.Load())
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(int(status.Load()))
	}))
	defer s3.Close()
	c := connect(t, s3.URL, func(o *Options) { o.MaxConns = 1 })
	ctx := httptrace.WithClientTrace(within(t), &httptrace.ClientTrace{
		GotConn: func(got httptrace.GotConnInfo) { conn.Store(dialer.ConnOf(got.Conn)) },
	})
	for _, step := range []struct {
		name   string
		w      *object.Write
		status int64
		want   []bool // during the request, and after it
	}{
		{"a client's own read", signedWrite(http.MethodGet), 200, []bool{false, false}},
		{"a write that is done", putOf([]byte("text")), 200, []bool{true, false}},
		{"a write that is refused", putOf([]byte("text")), 412, []bool{true, false}},
		{"a deletion", signedWrite(http.MethodDelete), 204, []bool{true, false}},
		{"a write with an unknown result", putOf([]byte("text")), 503, []bool{true, true}},
	} {
		status.Store(step.status)
		if _, err := c.Write(ctx, step.w, Call{}); err != nil && asOriginError(err) == nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if got := []bool{<-resets, resetsOnClose(t, conn.Load())}; !slices.Equal(got, step.want) {
			t.Errorf("%s: a close during and after it resets the connection: %v, want %v", step.name, got, step.want)
		}
	}
}

func resetsOnClose(t *testing.T, conn *dialer.Conn) bool {
	linger := new(unix.Linger)
	raw, err := conn.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) { linger, err = unix.GetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER) })
	}
	if err != nil {
		t.Error(err)
	}
	return linger.Onoff != 0 && linger.Linger == 0
}
