package gateway_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// revalidatingNode waits with the context of each read, as a node does while it revalidates. It then finds that its
// object in memory is unchanged, or that S3 has none. It allocates nothing.
type revalidatingNode struct {
	serve.Reader // Query is not called
	info         object.Info
	prepared     object.Prepared
	body         []byte
	whileWaiting func(ctx context.Context, req *object.ReadRequest) // may be nil
}

var errAbsent = &object.OriginError{Status: http.StatusNotFound}

func (n *revalidatingNode) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	select {
	case <-ctx.Done():
	default:
	}
	if n.whileWaiting != nil {
		n.whileWaiting(ctx, req)
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case req.Key.Name != "k":
		return nil, errAbsent
	}
	res := req.NewAnswer()
	res.Info, res.Prepared, res.Source = n.info, &n.prepared, object.SourceHot
	res.Outcome, res.ForwardStatus = object.Revalidated, http.StatusOK
	if !req.HeadOnly {
		res.SetBytes(0, n.body)
	}
	return res, nil
}

// frontClient has one connection to a Front whose bucket "b" has no TTL.
type frontClient struct {
	t        testing.TB
	conn     net.Conn
	response [8 << 10]byte
}

func newFrontClient(t testing.TB, node *revalidatingNode, change func(*serve.Policy)) *frontClient {
	t.Helper()
	node.body = []byte("the object's bytes")
	node.info = object.Info{Size: int64(len(node.body)), ETag: `"e"`, LastModified: gatewaytest.Modified, Validated: gatewaytest.Modified}
	policy := serve.Policy{Routes: []serve.Route{{Bucket: "b", HasStrongNames: true}}}
	if change != nil {
		change(&policy)
	}
	core, err := gatewaytest.NewCore(gatewaytest.Options{Reader: node, Policy: policy})
	testkit.Must(t, err)
	front := gateway.NewFront(core.Gateway, gateway.NewServer(core.Handler(), gateway.ServerOptions{}), gatewaytest.Listen(t))
	var serving sync.WaitGroup
	serving.Go(func() { _ = front.Serve() })
	conn, err := net.Dial("tcp", front.Listener().Addr().String())
	testkit.Must(t, err)
	t.Cleanup(func() { _, _ = conn.Close(), front.Close(); serving.Wait() })
	return &frontClient{t: t, conn: conn}
}

// do sends a request, and returns the response, which arrives in one piece. It allocates nothing.
func (c *frontClient) do(request []byte) []byte {
	if _, err := c.conn.Write(request); err != nil {
		c.t.Fatal(err)
	}
	n, err := c.conn.Read(c.response[:])
	if err != nil {
		c.t.Fatal(err)
	}
	return c.response[:n]
}

func requestFor(method, name, header string) []byte {
	return fmt.Appendf(nil, "%s /b/%s HTTP/1.1\r\nHost: h\r\n%s\r\n", method, name, header)
}

// Each read allocates the head's string and the request id. A 404 adds its document and the values of its header.
func TestAllocationsOfRevalidatedReads(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("the race detector allocates too")
	}
	guard := gatewaytest.GuardWithKeys(t, gatewaytest.KeyOf(gatewaytest.Reader))
	for _, c := range []struct {
		name    string
		request []byte
		change  func(*serve.Policy)
		status  string
		most    float64
	}{
		{"GET", requestFor("GET", "k", ""), nil, "200", 2},
		{"HEAD", requestFor("HEAD", "k", ""), nil, "200", 2},
		{"304", requestFor("GET", "k", "If-None-Match: \"e\"\r\n"), nil, "304", 2},
		{"signed", requestFor("GET", "k", signedHead(t)), func(p *serve.Policy) { p.Routes[0].Guard = guard }, "200", 2},
		{"time limit", requestFor("GET", "k", ""), func(p *serve.Policy) { p.AnswerWithin = time.Hour }, "200", 2},
		{"404", requestFor("GET", "absent", ""), nil, "404", 4},
	} {
		client := newFrontClient(t, new(revalidatingNode), c.change)
		if got := client.do(c.request); !bytes.HasPrefix(got, []byte("HTTP/1.1 "+c.status)) {
			t.Fatalf("%s: got %q, want the status %s", c.name, got, c.status)
		}
		if got := testing.AllocsPerRun(500, func() { client.do(c.request) }); got > c.most {
			t.Errorf("%s: got %v allocations, want at most %v", c.name, got, c.most)
		}
	}
}

func TestFramesFromTheSocketToTheNode(t *testing.T) {
	got := make(chan []string, 1)
	node := &revalidatingNode{whileWaiting: func(context.Context, *object.ReadRequest) {
		var callers [64]uintptr
		var own []string
		frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
		for frame, more := frames.Next(); more; frame, more = frames.Next() {
			if strings.HasPrefix(frame.Function, "rookery/") && !strings.Contains(frame.Function, "_test.") {
				own = append(own, frame.Function)
			}
		}
		got <- own
	}}
	refuses := serve.RefuseLinks(func(string) bool { return false }, nil)
	newFrontClient(t, node, func(p *serve.Policy) { p.Routes[0].Variants = []serve.Middleware{refuses, refuses} }).
		do(requestFor("GET", "k", ""))
	if frames := <-got; len(frames) > 13 {
		t.Errorf("got %d frames, want at most 13:\n%s", len(frames), strings.Join(frames, "\n"))
	}
}

// The object's header lines were prepared for a hit long ago.
func TestARevalidatedResponseHasANewDateAndNoAge(t *testing.T) {
	node := new(revalidatingNode)
	node.prepared.Whole.Store(new([]byte("Date: Mon, 01 Jan 2001 00:00:00 GMT\r\nContent-Length: 18\r\nX-Prepared: yes\r\n")))
	before := time.Now().Truncate(time.Second)
	head, _, _ := strings.Cut(string(newFrontClient(t, node, nil).do(requestFor("GET", "k", ""))), "\r\n\r\n")
	lines := strings.Split(head, "\r\n")
	for _, want := range []string{"X-Prepared: yes", "X-Cache: REVALIDATED", "Cache-Status: rookery; fwd=stale; fwd-status=200"} {
		if !slices.Contains(lines, want) {
			t.Errorf("got %q, want the line %q", lines, want)
		}
	}
	date, err := http.ParseTime(strings.TrimPrefix(lines[1], "Date: "))
	if err != nil || date.Before(before) || strings.Count(head, "Date:") != 1 || strings.Contains(head, "Age:") {
		t.Errorf("got %q, want one Date that is not before %v, and no Age", lines, before)
	}
}

// The earlier requests leave their cancellation and the connection's timer to the last one.
func TestAClientThatLeavesEndsTheWaitOfAReusedExchange(t *testing.T) {
	waiting, ended := make(chan struct{}), make(chan struct{})
	client := newFrontClient(t, &revalidatingNode{whileWaiting: func(ctx context.Context, req *object.ReadRequest) {
		if req.Key.Name == "held" {
			close(waiting)
			<-ctx.Done()
			close(ended)
		}
	}}, nil)
	for range 5 {
		client.do(requestFor("GET", "k", ""))
	}
	_, err := client.conn.Write(requestFor("GET", "held", ""))
	testkit.Must(t, err)
	<-waiting
	testkit.Must(t, client.conn.Close())
	<-ended
}

// A request that has reached its time limit must not cancel the next ones.
func TestTheTimeLimitAppliesToEachRequestOfAConnection(t *testing.T) {
	client := newFrontClient(t, &revalidatingNode{whileWaiting: func(ctx context.Context, req *object.ReadRequest) {
		if req.Key.Name == "held" {
			<-ctx.Done()
		}
	}}, func(p *serve.Policy) { p.AnswerWithin = 200 * time.Millisecond })
	for range 2 {
		testkit.Until(t, "a read succeeds in time", func() bool {
			return bytes.HasPrefix(client.do(requestFor("GET", "k", "")), []byte("HTTP/1.1 200"))
		})
		if got := client.do(requestFor("GET", "held", "")); !bytes.HasPrefix(got, []byte("HTTP/1.1 504")) {
			t.Fatalf("got %q, want the status 504", got)
		}
	}
}

// A derived context points to the request's, so the exchange is not reused, and both end with the response.
func TestAContextThatTheNodeDerivesEndsWithTheResponse(t *testing.T) {
	var ended atomic.Bool
	node := &revalidatingNode{whileWaiting: func(ctx context.Context, _ *object.ReadRequest) {
		context.AfterFunc(ctx, func() { ended.Store(true) })
	}}
	newFrontClient(t, node, nil).do(requestFor("GET", "k", ""))
	testkit.Until(t, "the derived context has ended", ended.Load)
}

func BenchmarkRevalidatedRead(b *testing.B) {
	for _, name := range []string{"k", "absent"} {
		b.Run(name, func(b *testing.B) {
			client, request := newFrontClient(b, new(revalidatingNode), nil), requestFor("GET", name, "")
			b.ReportAllocs()
			for b.Loop() {
				client.do(request)
			}
		})
	}
}
