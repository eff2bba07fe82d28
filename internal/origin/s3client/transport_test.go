package s3client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// lossy is a connection that the network cuts off when the answer should come.
type lossy struct{ net.Conn }

func (c lossy) Read([]byte) (int, error) {
	return 0, &net.OpError{Op: "read", Net: "tcp", Err: os.NewSyscallError("read", syscall.ETIMEDOUT)}
}

// TestUnacknowledgedRequestsAreSentAgain covers a network that loses new connections, and requests on open ones.
func TestUnacknowledgedRequestsAreSentAgain(t *testing.T) {
	var dials atomic.Int32
	s := script(t, 1000, s3test.Meta{}, func(o *Options) {
		o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			attempt := dials.Add(1)
			if attempt == 1 {
				return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("connect", syscall.ETIMEDOUT)}
			}
			c, err := new(net.Dialer).DialContext(ctx, network, address)
			if err == nil && attempt < 4 {
				return lossy{c}, nil
			}
			return c, err
		}
	})
	fetched, err := s.Get(within(t), object.Fetch{Key: s.key}, Call{})
	if err != nil {
		t.Fatal(err)
	}
	defer fetched.Body.Close()
	if got, err := io.ReadAll(fetched.Body); err != nil || len(got) != 1000 {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
	if got := dials.Load(); got != 4 {
		t.Errorf("%d connections were tried, want 4", got)
	}
}

// TestRequestsEndWhileTheNetworkLosesThem checks that sending again does not outlast the client.
func TestRequestsEndWhileTheNetworkLosesThem(t *testing.T) {
	ctx, cancel := context.WithCancel(within(t))
	defer cancel()
	var dials atomic.Int32
	s := script(t, 1000, s3test.Meta{}, func(o *Options) {
		o.Dial = func(context.Context, string, string) (net.Conn, error) {
			if dials.Add(1) == 3 {
				cancel()
			}
			return nil, os.NewSyscallError("connect", syscall.ETIMEDOUT)
		}
	})
	if _, err := s.Get(ctx, object.Fetch{Key: s.key}, Call{}); err == nil {
		t.Error("got an answer without a connection")
	}
	if got := dials.Load(); got != 3 {
		t.Errorf("%d connections were tried, want 3", got)
	}
}

// A proxy's refusal counts as an unreachable S3, so stale objects are served and no client is asked for its password.
func TestAProxyThatWantsCredentials(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusProxyAuthRequired)
	}))
	defer proxy.Close()
	c := connect(t, "http://s3.test", nil)
	c.http.Proxy = func(*http.Request) (*url.URL, error) { return url.Parse(proxy.URL) }
	key := object.Key{Name: "k"}
	_, head := c.Head(within(t), key, Call{})
	_, get := c.Get(within(t), object.Fetch{Key: key}, Call{})
	for _, err := range []error{head, get} {
		failed, ok := errors.AsType[*object.OriginError](err)
		if !ok || failed.Status != http.StatusBadGateway || !strings.Contains(err.Error(), "HTTP_PROXY") {
			t.Error(err)
		}
	}
}
