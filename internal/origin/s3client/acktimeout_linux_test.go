package s3client

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

// TestOnlyUploadsSuspendTheAckTimeout reads TCP_USER_TIMEOUT of the node's one connection while S3 has each request.
func TestOnlyUploadsSuspendTheAckTimeout(t *testing.T) {
	for _, start := range []func(http.Handler) *httptest.Server{httptest.NewServer, httptest.NewTLSServer} {
		var conn atomic.Pointer[net.TCPConn]
		limits := make(chan int, 3)
		s3 := start(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			limits <- userTimeout(t, conn.Load())
			_, _ = io.Copy(io.Discard, r.Body)
		}))
		defer s3.Close()
		c := connect(t, s3.URL, func(o *Options) {
			o.MaxConns = 1
			o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				opened, err := o.dialer().DialContext(ctx, network, address)
				if err == nil {
					conn.Store(opened.(*net.TCPConn))
				}
				return opened, err
			}
		})
		c.http.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
		for _, body := range [][]byte{nil, []byte("text"), nil} {
			if _, err := c.Write(within(t), putOf(body), Call{}); err != nil {
				t.Fatal(err)
			}
		}
		if got := []int{<-limits, <-limits, <-limits}; !slices.Equal(got, []int{3000, 0, 3000}) {
			t.Errorf("%s: %v ms before, during and after an upload", s3.URL, got)
		}
	}
}

func userTimeout(t *testing.T, conn *net.TCPConn) (milliseconds int) {
	raw, err := conn.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) {
			milliseconds, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
		})
	}
	if err != nil {
		t.Error(err)
	}
	return milliseconds
}
