package gateway_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// stallOnly has one short timeout. Its MinRate is so high that a client may fall behind by no more than Stall.
var stallOnly = gateway.Timeouts{Header: testkit.Patience, Idle: testkit.Patience, Stall: 500 * time.Millisecond, MinRate: 4 << 20}

func withStallOnly(o *gatewaytest.Options) { o.Timeouts = stallOnly }

func startWithTimeouts(t *testing.T, timeouts gateway.Timeouts) *gatewaytest.Gateway {
	t.Helper()
	return gatewaytest.StartBehind(t, gateway.ServerOptions{Timeouts: timeouts}, func(o *gatewaytest.Options) { o.Timeouts = timeouts })
}

// onBothEngines runs a test with the timeouts stallOnly: with net/http in bubbles, and with a Front on real sockets. A
// Front starts a client's time only when the send buffer is full, so no delay of the machine cuts the bytes before that.
func onBothEngines(t *testing.T, test func(*testing.T, *site)) {
	t.Parallel()
	inBubbles(t, withStallOnly, test)
	if gatewaytest.OnNetHTTP {
		return
	}
	t.Run("Front in clear", func(t *testing.T) {
		t.Parallel()
		f := startWithTimeouts(t, stallOnly)
		test(t, &site{node: f.Node, metrics: f.Metrics, client: f.Client, url: f.Server.URL})
	})
	t.Run("Front with TLS", func(t *testing.T) {
		t.Parallel()
		f := startWithTimeouts(t, stallOnly)
		h1, _ := f.Secure()
		test(t, &site{node: f.Node, metrics: f.Metrics, client: h1, url: f.SecureURL})
	})
}

// ends waits until the other end closes the connection, and discards the bytes before that.
func ends(t *testing.T, what string, conn net.Conn) {
	t.Helper()
	_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, err := io.Copy(io.Discard, conn); err != nil && !strings.Contains(err.Error(), "reset") {
		t.Errorf("%s: %v", what, err)
	}
}

// A request must be complete within its time, even if bytes keep arriving.
func TestSlowRequestsAreClosed(t *testing.T) {
	t.Parallel()
	f := startWithTimeouts(t, gateway.Timeouts{Header: 300 * time.Millisecond, Idle: 400 * time.Millisecond, Stall: testkit.Patience})
	f.Node.Hold(gatewaytest.Key("o"), "v", 100)
	f.Secure()
	clear, overTLS := f.Server.Listener.Addr().String(), strings.TrimPrefix(f.SecureURL, "https://")
	for name, c := range map[string]struct{ address, first, then string }{
		"silent":             {clear, "", ""},
		"half a header":      {clear, "GET /public/o HTTP/1.1\r\nX: ", ""},
		"a dribbled header":  {clear, "GET /public/o HTTP/1.1\r\nX: ", "x"},
		"a second request":   {clear, "GET /public/o HTTP/1.1\r\nHost: h\r\n\r\nGET /public/o HT", "x"},
		"idle":               {clear, "GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n", ""},
		"silent to TLS":      {overTLS, "", ""},
		"half a handshake":   {overTLS, "\x16\x03\x01", ""},
		"a handshake slowly": {overTLS, "\x16\x03\x01\x40\x00", "\x01"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			conn, err := net.Dial("tcp", c.address)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := io.WriteString(conn, c.first); err != nil {
				t.Fatal(err)
			}
			dribbled := make(chan struct{})
			go func() {
				defer close(dribbled)
				tick := time.NewTicker(50 * time.Millisecond)
				defer tick.Stop()
				for range tick.C {
					if _, err := io.WriteString(conn, c.then); err != nil || c.then == "" {
						return
					}
				}
			}()
			ends(t, name, conn)
			conn.Close()
			<-dribbled
		})
	}
}

// A client that accepts no bytes is aborted, with every protocol, and counted separately from
// clients that leave.
func TestStalledClientsAreAborted(t *testing.T) {
	onBothEngines(t, func(t *testing.T, s *site) {
		o := s.node.Hold(gatewaytest.Key("large"), "v", 64<<20)
		counter := s.metrics.GetOrCreateCounter(`rookery_bodies_aborted_total{reason="slow"}`)
		res, err := s.client.Do(requestWith(t.Context(), t, s.url+"/public/large"))
		testkit.Must(t, err)
		defer res.Body.Close()
		if _, err := o.Pattern.CheckReader(io.LimitReader(res.Body, 1000), 0, 1000); err != nil {
			t.Error(err)
		}
		testkit.Until(t, "the client is aborted", func() bool { return counter.Get() == 1 })
		if n, err := io.Copy(io.Discard, res.Body); err == nil || n >= o.Pattern.Size-1000 {
			t.Errorf("got %d more bytes and the error %v, want a body that is cut", n, err)
		}
	})
}

// Time spent waiting for S3 does not count against the client.
func TestSlowSourcesDoNotAbortClients(t *testing.T) {
	onBothEngines(t, func(t *testing.T, s *site) {
		o := s.node.Hold(gatewaytest.Key("o"), "v", 300_000) // fits into the buffers of loopback
		s.node.Body = func(ctx context.Context, rest io.Reader) io.Reader {
			return io.MultiReader(io.LimitReader(rest, 200_000), &late{ctx: ctx, rest: rest, by: 2 * stallOnly.Stall})
		}
		got := s.get(t, "/public/o")
		if err := o.Pattern.Check(got.Body, 0); err != nil || got.Err != nil || len(got.Body) != 300_000 {
			t.Errorf("got %d bytes and the errors %v and %v, want the whole body", len(got.Body), got.Err, err)
		}
	})
}

// late is a source that pauses before it continues.
type late struct {
	ctx  context.Context
	rest io.Reader
	by   time.Duration
}

func (l *late) Read(p []byte) (int, error) {
	if l.by > 0 {
		timer := time.NewTimer(l.by)
		defer timer.Stop()
		l.by = 0
		select {
		case <-timer.C:
		case <-l.ctx.Done():
			return 0, l.ctx.Err()
		}
	}
	return l.rest.Read(p)
}

// A client that reads at exactly the minimum rate gets the whole body.
func TestClientsAtTheMinimumRateGetTheWholeBody(t *testing.T) {
	timeouts := stallOnly
	timeouts.MinRate = 64 << 10
	inBubbles(t, func(o *gatewaytest.Options) { o.Timeouts = timeouts }, func(t *testing.T, s *site) {
		o := s.node.Hold(gatewaytest.Key("o"), "v", 8<<20)
		res, err := s.client.Do(requestWith(t.Context(), t, s.url+"/public/o"))
		testkit.Must(t, err)
		defer res.Body.Close()
		readSteadily(t, res.Body, o.Pattern, timeouts.MinRate)
	})
	t.Run("above it on a socket", func(t *testing.T) {
		timeouts.Stall, timeouts.MinRate = time.Millisecond, 4<<10 // the rate lets a client fall behind by two minutes
		f := startWithTimeouts(t, timeouts)
		o := f.Node.Hold(gatewaytest.Key("o"), "v", 8<<20)
		conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := conn.(*net.TCPConn).SetReadBuffer(16 << 10); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(conn, "GET /public/o HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		res, err := http.ReadResponse(bufio.NewReaderSize(conn, 4096), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		readSteadily(t, res.Body, o.Pattern, 16<<20)
	})
}

// readSteadily reads and checks a whole object at a rate in bytes a second.
func readSteadily(t *testing.T, body io.Reader, o pattern.Object, rate int64) {
	t.Helper()
	const piece = 32 << 10
	tick := time.NewTicker(time.Second / time.Duration(rate/piece))
	defer tick.Stop()
	for at := int64(0); at < o.Size; at += piece {
		<-tick.C
		if n, err := o.CheckReader(io.LimitReader(body, piece), at, at+piece); n != piece || err != nil {
			t.Fatalf("at %d: %d bytes, %v", at, n, err)
		}
	}
}

// AnswerWithin does not limit the body, and the context of the body ends after it was sent.
func TestTimeLimitEndsWithTheFirstByte(t *testing.T) {
	const within = 300 * time.Millisecond
	inBubbles(t, func(o *gatewaytest.Options) { o.Policy.AnswerWithin = within }, func(t *testing.T, s *site) {
		o := s.node.Hold(gatewaytest.Key("o"), "v", 300_000)
		asked := make(chan context.Context, 1)
		s.node.Body = func(ctx context.Context, rest io.Reader) io.Reader {
			asked <- ctx
			return io.MultiReader(io.LimitReader(rest, 200_000), &late{ctx: ctx, rest: rest, by: 3 * within})
		}
		got := s.get(t, "/public/o")
		if err := o.Pattern.Check(got.Body, 0); err != nil || got.Err != nil || len(got.Body) != 300_000 {
			t.Errorf("%d bytes, %v, %v", len(got.Body), got.Err, err)
		}
		<-(<-asked).Done()

		s.node.Body = nil
		s.node.Before = func(int, *object.ReadRequest) { <-time.NewTimer(2 * within).C } // the answer arrives when the time is already over
		got = s.get(t, "/public/o")
		if got.Status != 504 || !strings.Contains(string(got.Body), "<Code>ServiceUnavailable</Code>") || got.Header.Get("Etag") != "" {
			t.Errorf("%d %v %s", got.Status, got.Header, got.Body)
		}
	})
}
