package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// TestInvalidAnswersOfTheHandler checks that the client never takes an invalid result for
// a complete one, and that the owner logs what is wrong.
func TestInvalidAnswersOfTheHandler(t *testing.T) {
	o := testObject(1000)
	huge := infoOf(o)
	huge.Header = []object.Field{{Name: "X", Value: strings.Repeat("v", object.MaxInfoBytes)}}
	for _, c := range []struct {
		name string
		give object.Result
		log  string
	}{
		{
			"a short body",
			object.Result{Info: infoOf(o), Length: 1000, Body: io.NopCloser(io.LimitReader(o.Reader(), 999))},
			"unexpected EOF",
		},
		{"a long body", object.Result{Info: infoOf(o), Length: 1000, Body: io.NopCloser(testObject(1001).Reader())}, "longer"},
		{"no body", object.Result{Info: infoOf(o), Length: 1000}, "unexpected EOF"},
		{"headers that are too long", object.Result{Info: huge, Length: 1000, Body: io.NopCloser(o.Reader())}, "larger than"},
		{
			"another offset", object.Result{
				Info: infoOf(o), Offset: 1, Length: 999, Body: io.NopCloser(io.NewSectionReader(o.Reader(), 1, 999)),
			}, "",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log bytes.Buffer
			s := startServer(t, ServerOptions{
				Log:     slog.New(slog.NewTextHandler(&log, nil)),
				Handler: handlerFunc(func(context.Context, *object.ReadRequest) (*object.Result, error) { return &c.give, nil }),
			})
			reader := startClient(t, s.Addr().String(), ClientOptions{})
			a, err := reader.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o), RequestID: "r-1"})
			if err == nil {
				_, err = io.Copy(io.Discard, a.Body)
				a.Body.Close()
			}
			if !errors.Is(err, object.ErrUnreachable) {
				t.Errorf("error %v", err)
			}
			s.Close()
			if c.log != "" && (!strings.Contains(log.String(), c.log) || !strings.Contains(log.String(), "request=r-1")) {
				t.Errorf("the log has no %q:\n%s", c.log, &log)
			}
		})
	}
}

// TestTheOwnerLogsFaultsWithTheRequest checks which errors the owner logs, so that the id of a
// client's request leads from the log of one node to the log of the other.
func TestTheOwnerLogsFaultsWithTheRequest(t *testing.T) {
	for _, c := range []struct {
		name   string
		err    error
		logged bool
	}{
		{"S3 failed", &object.OriginError{Status: 503, Code: "SlowDown"}, true},
		{"S3's answer was inconsistent", object.ErrBroken, true},
		{"the node failed", errors.New("disk"), true},
		{"S3 failed before", &object.OriginError{Status: 503, Remembered: time.Second}, false},
		{"S3 was not asked", &object.OriginError{Status: 503, Unsent: true}, false},
		{"no such object", &object.OriginError{Status: 404, Code: "NoSuchKey"}, false},
		{"not stored", object.ErrNotHeld, false},
		{"busy", object.ErrBusy, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log bytes.Buffer
			s := startServer(t, ServerOptions{
				Log:     slog.New(slog.NewTextHandler(&log, nil)),
				Handler: handlerFunc(func(context.Context, *object.ReadRequest) (*object.Result, error) { return nil, c.err }),
			})
			if _, err := startClient(t, s.Addr().String(), ClientOptions{}).Open(t.Context(), "owner",
				&object.ReadRequest{Key: keyOf(testObject(1)), RequestID: "r-1"}); err == nil {
				t.Error("no error")
			}
			s.Close()
			if strings.Contains(log.String(), "request=r-1") != c.logged {
				t.Errorf("want a line: %t. The log:\n%s", c.logged, &log)
			}
		})
	}
}

func TestALargeHeadAndItsBody(t *testing.T) {
	o := testObject(3 * maxDataBytes)
	for _, headers := range []int{usualHeadBytes - 300, usualHeadBytes + 300, object.MaxInfoBytes - 500} {
		info := infoOf(o)
		info.Header = []object.Field{{Name: "X", Value: strings.Repeat("v", headers)}}
		client, _ := startPair(t, func(context.Context, *object.ReadRequest) (*object.Result, error) {
			return &object.Result{Info: info, Length: o.Size, Body: io.NopCloser(o.Reader())}, nil
		})
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err != nil {
			t.Fatal(err)
		}
		if a.Info.Get("X") != info.Header[0].Value {
			t.Errorf("a header of %d bytes came as %d", headers, len(a.Info.Get("X")))
		}
		checkResult(t, a, o, 0, o.Size)
	}
}

// counted is a listener that counts the writes on its connections.
type counted struct {
	net.Listener
	writes atomic.Int64
}

type countedConn struct {
	net.Conn
	of *counted
}

func (l *counted) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &countedConn{c, l}, err
}

func (c *countedConn) Write(p []byte) (int, error) {
	c.of.writes.Add(1)
	return c.Conn.Write(p)
}

// TestWritesPerAnswer checks that the head, the bytes and the end of a response are sent
// together.
func TestWritesPerAnswer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	count := &counted{Listener: l}
	o := testObject(1 << 20)
	s := startServer(t, ServerOptions{Listener: count, Handler: holder(o)})
	client := startClient(t, s.Addr().String(), ClientOptions{})
	if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{HeadOnly: true}); err != nil { // connects
		t.Fatal(err)
	}
	for bytes, want := range map[int64]int64{1: 1, 4 << 10: 1, 64 << 10: 1, 64<<10 + 1: 2, 1 << 20: 16} {
		before := count.writes.Load()
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Range: object.Range{Kind: object.FromTo, Last: bytes - 1}})
		if err != nil {
			t.Fatal(err)
		}
		checkResult(t, a, o, 0, bytes)
		if n := count.writes.Load() - before; n != want {
			t.Errorf("%d bytes left in %d writes, want %d", bytes, n, want)
		}
	}
}

func TestABodyOfSingleBytes(t *testing.T) {
	o := testObject(100)
	client, _ := startPair(t, func(context.Context, *object.ReadRequest) (*object.Result, error) {
		drops := &script{closed: make(chan struct{})}
		for i := range o.Size {
			drops.reads = append(drops.reads, fails(nil), gives(o, i, i+1))
		}
		return &object.Result{Info: infoOf(o), Length: o.Size, Body: drops}, nil
	})
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
}

func TestMalformedRequestsCloseTheConnection(t *testing.T) {
	s := startServer(t, ServerOptions{Handler: holder(testObject(1))})
	self := hello{protocol: Protocol, minProtocol: MinProtocol, name: "asker", want: "owner"}
	for name, frame := range map[string][]byte{
		"another frame":       endFrame(beginFrame(nil, frameEnd), 0),
		"an unknown type":     {0, 0, 0, 0, 99},
		"a malformed request": endFrame(append(beginFrame(nil, frameRequest), 1, 2, 3), 0),
		"a frame too large":   {0, 0, 0, 1, byte(frameRequest)},
		"half a frame header": {0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := hand(t, s)
			if err := w.send(endFrame(self.append(beginFrame(nil, frameHello)), 0), time.Minute); err != nil {
				t.Fatal(err)
			}
			if _, err := w.readFrame(frameWelcome, new([bufferBytes]byte)[:]); err != nil {
				t.Fatal(err)
			}
			if err := w.send(frame, time.Minute); err != nil {
				t.Fatal(err)
			}
			if err := w.Conn.(*tls.Conn).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			if n, err := w.Read(make([]byte, 1)); n != 0 || err == nil {
				t.Errorf("%d bytes in answer to a malformed request", n)
			}
		})
	}
}

func TestHandshakesAreResumed(t *testing.T) {
	o := testObject(100)
	s := startServer(t, ServerOptions{Handler: holder(o)})
	client := startClient(t, s.Addr().String(), ClientOptions{})
	for i, want := range []bool{false, true} {
		if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{HeadOnly: true}); err != nil {
			t.Fatal(err)
		}
		conn := idleTo(t, client)
		state := conn.Conn.(*tls.Conn).ConnectionState()
		if state.DidResume != want || state.Version != tls.VersionTLS13 || state.NegotiatedProtocol != alpn {
			t.Errorf("connection %d: resumed %v, version %x, protocol %q", i, state.DidResume, state.Version, state.NegotiatedProtocol)
		}
		client.pool.drop(conn)
	}
}

func TestMetrics(t *testing.T) {
	o := testObject(1000)
	set := metrics.NewSet() // a node's own: client and server together
	s := startServer(t, ServerOptions{
		Metrics: set,
		Handler: handlerFunc(func(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
			if req.OnlyIfHave {
				return nil, object.ErrNotHeld
			}
			return holder(o)(ctx, req)
		}),
	})
	client := startClient(t, s.Addr().String(), ClientOptions{Metrics: set})
	a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
	if err != nil {
		t.Fatal(err)
	}
	checkResult(t, a, o, 0, o.Size)
	if _, err := client.Open(t.Context(), "owner",
		&object.ReadRequest{Key: keyOf(o), OnlyIfHave: true}); !errors.Is(err, object.ErrNotHeld) {
		t.Fatal(err)
	}
	var page bytes.Buffer
	set.WritePrometheus(&page)
	for _, role := range []string{"client", "server"} {
		for _, want := range []string{
			`rookery_peer_requests_total{role="` + role + `"} 2`,
			`rookery_peer_body_bytes_total{role="` + role + `"} 1000`,
			`rookery_peer_errors_total{role="` + role + `",kind="not_held"} 1`,
			`rookery_peer_errors_total{role="` + role + `",kind="unreachable"} 0`,
			`rookery_peer_refused_total{role="` + role + `",reason="fingerprint"} 0`,
			`rookery_peer_connections{role="` + role + `"} 1`,
		} {
			if !strings.Contains(page.String(), want+"\n") {
				t.Errorf("no %s", want)
			}
		}
	}
}

// TestConnectTimeoutIsCountedAsUnreachable checks that a connect timeout is not counted
// as canceled by the caller.
func TestConnectTimeoutIsCountedAsUnreachable(t *testing.T) {
	set := metrics.NewSet()
	client := startClient(t, "nowhere:1", ClientOptions{
		Metrics: set, ConnectTimeout: time.Millisecond,
		Dial: func(context.Context, string, time.Duration) (net.Conn, error) { return nil, os.ErrDeadlineExceeded },
	})
	if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{}); !errors.Is(err, object.ErrUnreachable) {
		t.Fatal(err)
	}
	var page bytes.Buffer
	set.WritePrometheus(&page)
	if want := `rookery_peer_errors_total{role="client",kind="unreachable"} 1`; !strings.Contains(page.String(), want+"\n") {
		t.Errorf("no %s in\n%s", want, page.String())
	}
}

// countingGate counts the bodies that have waited at it.
type countingGate struct{ waited atomic.Int64 }

func (g *countingGate) Wait(context.Context) { g.waited.Add(1) }

// A node waits only briefly for another node's stored bytes. If these queued behind a crowd of clients, it would fetch
// them from S3 again.
func TestOnlyLargeBodiesForClientsWaitAtTheGate(t *testing.T) {
	for name, c := range map[string]struct {
		size int64
		req  object.ReadRequest
		want int64
	}{
		"a large body for a client": {gatedBytes, object.ReadRequest{}, 1},
		"a small body for a client": {gatedBytes - 1, object.ReadRequest{}, 0},
		"a copy of a chunk":         {object.ChunkBytes, object.ReadRequest{OnlyIfHave: true, IsOnlySource: true}, 0},
		"a former owner's bytes":    {4 * object.ChunkBytes, object.ReadRequest{OnlyIfHave: true}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			o, gate := testObject(c.size), new(countingGate)
			answer := func(context.Context, *object.ReadRequest) (*object.Result, error) {
				body := io.NopCloser(o.Reader())
				return &object.Result{Info: infoOf(o), Length: o.Size, Body: body}, nil
			}
			s := startServer(t, ServerOptions{Handler: handlerFunc(answer), SendGate: gate})
			res, err := startClient(t, s.Addr().String(), ClientOptions{}).Open(t.Context(), "owner", &c.req)
			if err != nil {
				t.Fatal(err)
			}
			defer res.CloseBody()
			if _, err := o.CheckReader(res.Body, 0, o.Size); err != nil {
				t.Fatal(err)
			}
			if got := gate.waited.Load(); got != c.want {
				t.Errorf("the body waited %d times at the gate, want %d", got, c.want)
			}
		})
	}
}
