package roundtrip

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/testkit"
)

const ok = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nright"

// server answers the first request with a text, and all later ones with ok.
type server struct {
	url    string
	pool   *Pool
	first  chan net.Conn // gets the connection when the text is sent
	conns  atomic.Int64
	closed atomic.Int64
}

// inBothSchemes runs a test without TLS and with it. start starts a server with this first answer.
func inBothSchemes(t *testing.T, test func(t *testing.T, start func(first string) *server)) {
	t.Helper()
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) { test(t, func(first string) *server { return startServer(t, scheme, first) }) })
	}
}

func startServer(t *testing.T, scheme, first string) *server {
	t.Helper()
	transport := &http.Transport{
		DialContext: new(net.Dialer).DialContext, MaxConnsPerHost: 1,
		MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Hour, MaxResponseHeaderBytes: 8 << 10,
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	if scheme == "https" {
		certified := httptest.NewTLSServer(nil)
		certified.Close()
		trusting := &tls.Dialer{Config: certified.Client().Transport.(*http.Transport).TLSClientConfig}
		transport.DialTLSContext = trusting.DialContext
		ln = tls.NewListener(ln, &tls.Config{Certificates: certified.TLS.Certificates, DynamicRecordSizingDisabled: true})
	}
	s := &server{url: scheme + "://" + ln.Addr().String(), pool: New(&Transport{transport}), first: make(chan net.Conn, 1)}
	var once sync.Once
	go func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			s.conns.Add(1)
			go s.serve(conn, &once, first)
		}
	}()
	t.Cleanup(func() { ln.Close(); s.pool.CloseIdleConnections() })
	return s
}

// serve closes the connection instead of answering a request for /hangup, unless that is the connection's first.
func (s *server) serve(conn net.Conn, once *sync.Once, first string) {
	defer s.closed.Add(1)
	defer conn.Close()
	for in, n := bufio.NewReader(conn), 0; ; n++ {
		r, err := http.ReadRequest(in)
		if err != nil || n > 0 && r.URL.Path == "/hangup" {
			return
		}
		answer := ok
		once.Do(func() { answer = first })
		_, _ = io.WriteString(conn, answer)
		select {
		case s.first <- conn:
		default:
		}
	}
}

func (s *server) send(ctx context.Context, method, path string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, s.url+path, nil)
	if err != nil {
		return nil, err
	}
	return s.pool.RoundTrip(r)
}

func (s *server) read(ctx context.Context, method, path string) (string, error) {
	res, err := s.send(ctx, method, path)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return string(text), err
}

// expectRight expects the usual answer, with so many connections in all.
func (s *server) expectRight(t *testing.T, path string, conns int64) {
	t.Helper()
	if text, err := s.read(t.Context(), "GET", path); text != "right" || err != nil || s.conns.Load() != conns {
		t.Errorf("%q and %v with %d connections, want %d", text, err, s.conns.Load(), conns)
	}
}

// Whatever the first response is, the next request gets its own, and on the same connection if that is safe.
func TestTheNextResponseIsRight(t *testing.T) {
	const wrong = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nwrong"
	long := strings.Repeat("x", 10_000)
	for _, c := range []struct {
		name, method, first, text string
		fails                     bool
		conns                     int64
	}{
		{"a length", "GET", ok, "right", false, 1},
		{"chunks", "GET", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n", "a", false, 1},
		{"a HEAD", "HEAD", "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n", "", false, 1},
		{"a 304", "GET", "HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n", "", false, 1},
		{"an interim response", "GET", "HTTP/1.1 103 Early Hints\r\n\r\n" + ok, "right", false, 1},
		{"a body above the header's limit", "GET", "HTTP/1.1 200 OK\r\nContent-Length: 10000\r\n\r\n" + long, long, false, 1},
		{"Connection: close", "GET", "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 1\r\n\r\na", "a", false, 2},
		{"an upgrade", "GET", "HTTP/1.1 101 Switching Protocols\r\n\r\n", "", false, 2},
		{"a second response", "GET", ok + wrong, "right", false, 2},
		{"a second one after a long body", "GET", "HTTP/1.1 200 OK\r\nContent-Length: 10000\r\n\r\n" + long + wrong, long, false, 2},
		{"a body after a HEAD", "HEAD", "HTTP/1.1 200 OK\r\n\r\n" + wrong, "", false, 2},
		{"a long header", "GET", "HTTP/1.1 200 OK\r\nX: " + long + "\r\n\r\n", "", true, 2},
		{"endless interim responses", "GET", strings.Repeat("HTTP/1.1 100 Continue\r\n\r\n", 500) + ok, "", true, 2},
		{"no HTTP", "GET", "SSH-2.0\r\n", "", true, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBothSchemes(t, func(t *testing.T, start func(string) *server) {
				s := start(c.first)
				if text, err := s.read(t.Context(), c.method, "/"); text != c.text || err != nil != c.fails {
					t.Errorf("%.20q, %v", text, err)
				}
				s.expectRight(t, "/", c.conns)
			})
		})
	}
}

func TestBytesOnAnIdleConnectionAreNoResponse(t *testing.T) {
	inBothSchemes(t, func(t *testing.T, start func(string) *server) {
		s := start(ok)
		s.expectRight(t, "/", 1)
		_, err := io.WriteString(<-s.first, "HTTP/1.1 408 Request Timeout\r\nContent-Length: 0\r\n\r\n") // loopback delivers at once
		testkit.Must(t, err)
		s.expectRight(t, "/", 2)
	})
}

func TestARequestIsRepeatedIfAKeptConnectionCloses(t *testing.T) {
	inBothSchemes(t, func(t *testing.T, start func(string) *server) {
		s := start(ok)
		s.expectRight(t, "/", 1)
		s.expectRight(t, "/hangup", 2)
	})
}

// The end of the context, and Close, end the wait for a header, for a body and for a free connection.
func TestWaitsEnd(t *testing.T) {
	cause := errors.New("the cause")
	inBothSchemes(t, func(t *testing.T, start func(string) *server) {
		for _, first := range []string{"HTTP/1.1 2", ok[:len(ok)-1]} {
			s := start(first)
			ctx, cancel := context.WithCancelCause(t.Context())
			go func() { <-s.first; cancel(cause) }()
			if _, err := s.read(ctx, "GET", "/"); !errors.Is(err, cause) {
				t.Errorf("after %q: %v", first, err)
			}
			s.expectRight(t, "/", 2)
		}
		s := start(ok[:len(ok)-1])
		res, err := s.send(t.Context(), "GET", "/")
		testkit.Must(t, err)
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Millisecond, cause)
		defer cancel()
		if _, err := s.read(ctx, "GET", "/"); !errors.Is(err, cause) {
			t.Errorf("above the limit: %v", err)
		}
		go res.Body.Close()
		if _, err := io.ReadAll(res.Body); err == nil {
			t.Error("a closed body is complete")
		}
		s.expectRight(t, "/", 2)
	})
}

func TestIdleConnectionsAreClosed(t *testing.T) {
	s := startServer(t, "http", ok)
	s.pool.transport.IdleConnTimeout = time.Millisecond
	for n := range int64(2) {
		s.expectRight(t, "/", n+1)
		testkit.Until(t, "the connection is closed", func() bool { return s.closed.Load() == n+1 })
	}
}

func TestAnUnknownCertificateIsRefused(t *testing.T) {
	s := startServer(t, "https", ok)
	s.pool.transport.DialTLSContext = new(tls.Dialer).DialContext
	_, err := s.read(t.Context(), "GET", "/")
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); !ok {
		t.Error(err)
	}
}

func TestAProxyGetsTheRequests(t *testing.T) {
	proxy := startServer(t, "http", ok)
	at, err := url.Parse(proxy.url)
	testkit.Must(t, err)
	s := startServer(t, "http", ok)
	s.pool.transport.Proxy = http.ProxyURL(at)
	defer s.pool.transport.CloseIdleConnections()
	s.expectRight(t, "/", 0)
}
