package gateway_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/gatewaytest"
)

const second = "GET /public/second HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"

// Reads have no body. A request that announces one is refused, whether the body arrives or not, and
// bytes in the body are never taken for a request.
var bodies = []struct {
	name, head, body, status, code string
}{
	{"a length", "GET /public/o HTTP/1.1\r\nContent-Length: 3", "abc", "400", "InvalidRequest"},
	{"a request within", "GET /public/o HTTP/1.1\r\nContent-Length: 65", second, "400", "InvalidRequest"},
	{"a length that never comes", "GET /public/o HTTP/1.1\r\nContent-Length: 100", "", "400", "InvalidRequest"},
	{"a long one that never comes", "GET /public/o HTTP/1.1\r\nContent-Length: 1000", "", "400", "InvalidRequest"},
	{"too long", "GET /public/o HTTP/1.1\r\nContent-Length: 1001", "", "413", "EntityTooLarge"},
	{"far too long", "GET /public/o HTTP/1.1\r\nContent-Length: 9223372036854775807", "abc", "413", "EntityTooLarge"},
	{"chunks", "GET /public/o HTTP/1.1\r\nTransfer-Encoding: chunked", "3\r\nabc\r\n0\r\n\r\n", "400", "InvalidRequest"},
	{"no chunk", "GET /public/o HTTP/1.1\r\nTransfer-Encoding: chunked", "0\r\n\r\n", "400", "InvalidRequest"},
	{"chunks that never come", "GET /public/o HTTP/1.1\r\nTransfer-Encoding: chunked", "", "400", "InvalidRequest"},
	{"HEAD", "HEAD /public/o HTTP/1.1\r\nContent-Length: 3", "abc", "400", ""},
	{"a list", "GET /public?list-type=2 HTTP/1.1\r\nContent-Length: 3", "abc", "400", "InvalidRequest"},
	{"all buckets", "GET / HTTP/1.1\r\nContent-Length: 3", "abc", "400", "InvalidRequest"},
	{"no such bucket", "GET /nowhere/o HTTP/1.1\r\nContent-Length: 3", "abc", "400", "InvalidRequest"},
	{"a probe", "GET /health HTTP/1.1\r\nContent-Length: 3", "abc", "400", "InvalidRequest"},
	{
		"a preflight", "OPTIONS /public/o HTTP/1.1\r\nOrigin: https://a.test\r\nAccess-Control-Request-Method: GET\r\nContent-Length: 3",
		"abc", "400", "InvalidRequest",
	},
	{"nobody is told to go on", "GET /public/o HTTP/1.1\r\nContent-Length: 100\r\nExpect: 100-continue", "", "400", "InvalidRequest"},
	{"nor with chunks", "GET /public/o HTTP/1.1\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue", "", "400", "InvalidRequest"},
	{"another method", "POST /public/o HTTP/1.1\r\nContent-Length: 3", "abc", "405", "MethodNotAllowed"},
	{"another that waits", "PUT /public/o HTTP/1.1\r\nContent-Length: 1000000\r\nExpect: 100-continue", "", "405", "MethodNotAllowed"},
	{"another without a length", "POST /public/o HTTP/1.1", "abc", "405", "MethodNotAllowed"},
	{"CONNECT", "CONNECT /public/o HTTP/1.1", "abc", "405", "MethodNotAllowed"},
	{"HTTP/1.0", "GET /public/o HTTP/1.0\r\nConnection: keep-alive", "", "200", ""},
	{"chunks in HTTP/1.0", "GET /public/o HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked", "0\r\n\r\n", "200", ""},
	{"a body in HTTP/1.0", "GET /public/o HTTP/1.0\r\nConnection: keep-alive\r\nContent-Length: 3", "abc", "400", "InvalidRequest"},
}

func TestBodiesAreRefused(t *testing.T) {
	for _, c := range bodies {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.MaxBodyBytes = 1000 })
			f.Node.Hold(gatewaytest.Key("o"), "v", 7)
			f.Node.Hold(gatewaytest.Key("second"), "v", 8)
			got := f.Raw(c.head + "\r\nHost: h\r\n\r\n" + c.body + second)
			header, body, _ := strings.Cut(got, "\r\n\r\n")
			if !strings.HasPrefix(header[len("HTTP/1.x"):], " "+c.status+" ") ||
				!strings.Contains(header, "\r\nConnection: close") || strings.Count(got, "HTTP/1.") != 1 {
				t.Errorf("%.300s\nwant one %s and the end", got, c.status)
			}
			if c.code != "" && !strings.Contains(body, "<Code>"+c.code+"</Code>") {
				t.Errorf("%s, want %s", body, c.code)
			}
			served := 0
			if c.status == "200" {
				served = 1
			}
			if reads := f.Node.ReadRequests(); len(reads) != served {
				t.Errorf("the node was asked for %+v", reads)
			}
		})
	}
}

// Content-Length: 0 counts as no body.
func TestRequestsWithoutABodyAreServed(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Hold(gatewaytest.Key("o"), "v", 7)
	f.Node.Hold(gatewaytest.Key("second"), "v", 8)
	got := f.Raw("GET /public/o HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n" + second)
	if n := strings.Count(got, "HTTP/1.1 200 OK"); n != 2 || len(f.Node.ReadRequests()) != 2 {
		t.Errorf("%d answers to two requests on one connection: %s", n, got)
	}
}

// A client that sends a body byte by byte gets its answer before the body ends, and its connection is
// closed.
func TestRequestBodyEndsItsConnection(t *testing.T) {
	t.Parallel()
	for name, head := range map[string]string{
		"a length": "Content-Length: 200000", "more than is discarded": "Content-Length: 300000",
		"chunks": "Transfer-Encoding: chunked", "told to wait": "Content-Length: 200000\r\nExpect: 100-continue",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := gatewaytest.Start(t, nil)
			conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
			if _, err := io.WriteString(conn, "GET /public/o HTTP/1.1\r\nHost: h\r\n"+head+"\r\n\r\n"); err != nil {
				t.Fatal(err)
			}
			r := bufio.NewReader(conn)
			answer, err := http.ReadResponse(r, nil)
			if err != nil || answer.StatusCode != 400 || !answer.Close {
				t.Fatalf("%+v %v", answer, err)
			}
			answer.Body.Close()
			dribble := time.NewTicker(50 * time.Millisecond)
			defer dribble.Stop()
			for range dribble.C {
				if _, err := io.WriteString(conn, "1"); err != nil {
					if e, late := err.(net.Error); late && e.Timeout() {
						t.Error("the connection stays")
					}
					return
				}
			}
		})
	}
}

// A client that is still sending its body needs time to read the refusal. A slow machine only adds to that time.
func TestARefusalIsNotFollowedByAResetAtOnce(t *testing.T) {
	t.Parallel()
	for name, head := range map[string]string{
		"keep-alive":     "PUT /public/o HTTP/1.1\r\nContent-Length: 200000",
		"close":          "PUT /public/o HTTP/1.1\r\nConnection: close\r\nContent-Length: 200000",
		"a large body":   "POST /public/o HTTP/1.1\r\nConnection: close\r\nContent-Length: 9000000",
		"a GET":          "GET /public/o HTTP/1.1\r\nConnection: close\r\nContent-Length: 200000",
		"version 1.0":    "PUT /public/o HTTP/1.0\r\nContent-Length: 200000",
		"Expect":         "PUT /public/o HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 9000000",
		"Expect, chunks": "PUT /public/o HTTP/1.1\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conn, err := net.Dial("tcp", gatewaytest.Start(t, nil).Server.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			began := time.Now()
			_ = conn.SetDeadline(began.Add(20 * time.Second))
			_, err = io.WriteString(conn, head+"\r\nHost: h\r\n\r\n")
			for dribble := time.Tick(10 * time.Millisecond); err == nil; <-dribble {
				_, err = io.WriteString(conn, "1")
			}
			if took := time.Since(began); took < 400*time.Millisecond {
				t.Errorf("sending failed after only %v: %v", took, err)
			}
		})
	}
}

// In HTTP/2 only the stream ends, not the connection.
func TestBodiesOfStreams(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.MaxBodyBytes = 1 << 20 })
	f.Node.Hold(gatewaytest.Key("o"), "v", 7)
	_, h2 := f.Secure()
	send := func(body io.Reader, length int64) gatewaytest.Response {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, f.SecureURL+"/public/o", body)
		if err != nil {
			t.Fatal(err)
		}
		r.ContentLength = length
		return gatewaytest.Send(t, h2, r)
	}
	for range 20 { // more than a connection has room for
		if got := send(strings.NewReader(strings.Repeat("x", 60_000)), 60_000); got.Status != 400 {
			t.Fatalf("%d %s", got.Status, got.Body)
		}
	}
	never := func() io.Reader {
		r, w := io.Pipe()
		t.Cleanup(func() { w.Close() })
		return r
	}
	if got := send(never(), 5); got.Status != 400 || !strings.Contains(string(got.Body), "<Code>InvalidRequest</Code>") {
		t.Errorf("a body that never comes: %d %s", got.Status, got.Body)
	}
	if got := send(never(), 1<<20+1); got.Status != 413 || !strings.Contains(string(got.Body), "<Code>EntityTooLarge</Code>") {
		t.Errorf("a body that is too long: %d %s", got.Status, got.Body)
	}
	if len(f.Node.ReadRequests()) != 0 {
		t.Errorf("asked for %+v", f.Node.ReadRequests())
	}
	if got := send(nil, 0); got.Status != 200 || len(got.Body) != 7 {
		t.Errorf("no body: %d", got.Status)
	}
}
