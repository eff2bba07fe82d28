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
	url    *url.URL
	tls    *tls.Config // the client's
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
		MaxConnsPerHost:     1,
		MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Hour, MaxResponseHeaderBytes: 8 << 10,
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	s := &server{url: &url.URL{Scheme: scheme, Host: ln.Addr().String()}, first: make(chan net.Conn, 1)}
	if scheme == "https" {
		certified := httptest.NewTLSServer(nil)
		certified.Close()
		s.tls = &tls.Config{RootCAs: certified.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: "127.0.0.1"}
		ln = tls.NewListener(ln, &tls.Config{Certificates: certified.TLS.Certificates, DynamicRecordSizingDisabled: true})
	}
	s.pool = New(&Transport{transport}, new(net.Dialer).DialContext, s.handshake)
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

func (s *server) handshake(ctx context.Context, below net.Conn, _ string) (*tls.Conn, error) {
	conn := tls.Client(below, s.tls)
	err := conn.HandshakeContext(ctx)
	if err != nil {
		below.Close()
	}
	return conn, err
}

// serve never answers /silent. Except for a connection's first request, it closes the connection at /hangup, does not
// answer /withheld, and sends the query of /late before its answer.
func (s *server) serve(conn net.Conn, once *sync.Once, first string) {
	defer s.closed.Add(1)
	defer conn.Close()
	for in, n := bufio.NewReader(conn), 0; ; n++ {
		r, err := http.ReadRequest(in)
		if err != nil || n > 0 && r.URL.Path == "/hangup" {
			return
		}
		switch r.URL.Path {
		case "/late":
			if n > 0 {
				_, _ = io.WriteString(conn, r.URL.Query().Get("body"))
			}
		case "/withheld":
			if n > 0 {
				continue
			}
		case "/silent":
			continue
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

// request is a Request with a timeout for each wait.
type request struct {
	ctx     context.Context
	line    string
	timeout time.Duration
}

func (r *request) AppendTo(b []byte) []byte {
	return append(b, r.line+" HTTP/1.1\r\nHost: s3\r\n\r\n"...)
}
func (r *request) Deadline(since, _ time.Time) time.Time { return since.Add(r.timeout) }
func (r *request) Opening() context.Context              { return nil }
func (r *request) StartTimer() context.Context           { return r.ctx }

func (s *server) send(ctx context.Context, method, path string) (*Response, error) {
	return s.pool.Send(ctx, s.url, &request{ctx, method + " " + path, time.Hour})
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

// The body that a server wrongly sends after a HEAD may arrive only after the next request has been written.
func TestALateBodyDoesNotFailTheNextRequest(t *testing.T) {
	inBothSchemes(t, func(t *testing.T, start func(string) *server) {
		for _, body := range []string{"x", "H", "two\nlines\n", "\r\n", strings.Repeat("x", 10_000)} {
			s := start("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n")
			_, err := s.read(t.Context(), "HEAD", "/")
			testkit.Must(t, err)
			s.expectRight(t, "/late?body="+url.QueryEscape(body), 2)
		}
	})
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
	s.tls.RootCAs = nil
	_, err := s.read(t.Context(), "GET", "/")
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); !ok {
		t.Error(err)
	}
}

// postponed leaves a short deadline on the connection, as an earlier request can, and calls answer when that has passed.
type postponed struct {
	request
	answer func()
	isSet  bool
}

func (r *postponed) Deadline(since, now time.Time) time.Time {
	if !r.isSet {
		r.isSet = true
		return now.Add(100 * time.Millisecond)
	}
	r.answer()
	return r.request.Deadline(since, now)
}

// The deadline of one request neither ends the next request on the connection, nor keeps that one from timing out.
func TestEachRequestHasItsOwnDeadline(t *testing.T) {
	inBothSchemes(t, func(t *testing.T, start func(string) *server) {
		s := start(ok)
		s.expectRight(t, "/", 1)
		conn := <-s.first
		answer := sync.OnceFunc(func() { _, _ = io.WriteString(conn, ok) })
		res, err := s.pool.Send(t.Context(), s.url, &postponed{request{t.Context(), "GET /withheld", time.Hour}, answer, false})
		testkit.Must(t, err)
		if text, err := io.ReadAll(res.Body); string(text) != "right" || err != nil {
			t.Errorf("got %q and %v after an earlier deadline, want right", text, err)
		}
		res.Body.Close()
		_, err = s.pool.Send(t.Context(), s.url, &request{t.Context(), "GET /silent", 300 * time.Millisecond})
		if !errors.Is(err, ErrSilent) {
			t.Errorf("got %v from a silent server, want ErrSilent", err)
		}
	})
}
