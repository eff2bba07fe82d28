package gateway_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
)

// memoryNode answers like a node that has the object in memory.
type memoryNode struct {
	gateway.Reader // Query is not called
	info           object.Info
	prepared       object.Prepared
	body           []byte
}

func (n *memoryNode) Open(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	a := req.NewAnswer()
	a.Info, a.Source, a.Outcome, a.TTL, a.Prepared = n.info, object.SourceHot, object.Hit, time.Minute, &n.prepared
	if !req.HeadOnly {
		a.SetBytes(0, n.body)
	}
	return a, nil
}

// hits returns a function that reads an object once through a Front, with a client that does not allocate.
func hits(t testing.TB, size int, header string, change ...func(*gateway.Policy)) (once func()) {
	t.Helper()
	node := &memoryNode{body: make([]byte, size), info: object.Info{
		Size: int64(size), ETag: `"e"`, LastModified: modified, Validated: time.Now(),
		Header: []object.Field{{Name: "Content-Type", Value: "image/png"}},
	}}
	policy := gateway.Policy{AnswerWithin: time.Minute, Routes: []gateway.Route{{Bucket: "b", PathPrefix: "/b"}}}
	for _, c := range change {
		c(&policy)
	}
	core, err := gateway.New(gateway.Options{Reader: node, Policy: policy})
	if err != nil {
		t.Fatal(err)
	}
	front := gateway.NewFront(core, gateway.NewServer(core.Handler(), gateway.ServerOptions{}), listenFor(t))
	done := make(chan struct{})
	go func() { defer close(done); _ = front.Serve() }()
	conn, err := net.Dial("tcp", front.Listener().Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(); front.Close(); <-done })
	request, answer := []byte("GET /b/k HTTP/1.1\r\nHost: h\r\nUser-Agent: t\r\n"+header+"\r\n"), make([]byte, 4096+size)
	read := func() int {
		if _, err := conn.Write(request); err != nil {
			t.Fatal(err)
		}
		for n := 0; ; {
			more, err := conn.Read(answer[n:])
			if err != nil {
				t.Fatal(err)
			}
			n += more
			head := bytes.Index(answer[:n], []byte("\r\n\r\n"))
			if whole := head + 4 + size; head > 0 && (n == whole || strings.Contains(header, "If-None-Match")) {
				return n
			}
		}
	}
	length := read()
	if !bytes.HasPrefix(answer, []byte("HTTP/1.1 200")) && !bytes.HasPrefix(answer, []byte("HTTP/1.1 304")) {
		t.Fatalf("%s", answer[:length])
	}
	return func() {
		if n := read(); n != length {
			t.Fatalf("an answer has %d bytes, the first had %d", n, length)
		}
	}
}

func listenFor(t testing.TB) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// signedHead returns the header lines with which an SDK signs the request of hits.
func signedHead(t *testing.T) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://h/b/k", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"X-Amz-Content-Sha256": {sigv4.EmptyPayload}, "Amz-Sdk-Request": {"attempt=1; max=3"}}
	keys := aws.Credentials{AccessKeyID: readerKey, SecretAccessKey: readerSecret}
	var lines strings.Builder
	if err := errors.Join(v4.NewSigner().SignHTTP(t.Context(), keys, r, sigv4.EmptyPayload, "s3", "eu-1", clock),
		r.Header.Write(&lines)); err != nil {
		t.Fatal(err)
	}
	return lines.String()
}

// A hit allocates only the head's string and the request id.
func TestAHitAllocatesTwice(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates too")
	}
	listed := func(p *gateway.Policy) {
		p.Addresses = auth.NewAddresses([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, nil)
	}
	keys, err := sigv4.New([]sigv4.Key{{AccessKey: readerKey, Secret: readerSecret}}, func() time.Time { return clock })
	if err != nil {
		t.Fatal(err)
	}
	withKeys := func(p *gateway.Policy) { p.Routes[0].Guard = auth.NewGuard(false, []auth.Scheme{keys}, nil) }
	for name, once := range map[string]func(){
		"signed":  hits(t, 4<<10, signedHead(t), withKeys),
		"private": hits(t, 4<<10, "", listed), "private 304": hits(t, 4<<10, "If-None-Match: \"e\"\r\n", listed),
		"4 KiB": hits(t, 4<<10, ""), "64 KiB": hits(t, 64<<10, ""), "304": hits(t, 4<<10, "If-None-Match: \"e\"\r\n"),
	} {
		if n := testing.AllocsPerRun(500, once); n > 2 {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}

// A server's handler gets the targets that the Front leaves, also on a connection that the Front has served, and
// the answers of both are counted.
func TestAFrontLeavesTargets(t *testing.T) {
	node := &memoryNode{body: []byte("body"), info: object.Info{Size: 4, ETag: `"e"`, LastModified: modified, Validated: time.Now()}}
	var mu sync.Mutex
	var answered []string
	core, err := gateway.New(gateway.Options{
		Reader: node, Policy: gateway.Policy{Routes: []gateway.Route{{Bucket: "b"}}},
		Answered: func(bucket, method string, status int, failure string) {
			mu.Lock()
			defer mu.Unlock()
			answered = append(answered, fmt.Sprint(bucket, " ", method, " ", status, " ", failure))
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/left" {
			fmt.Fprint(w, "left")
			return
		}
		core.Handler().ServeHTTP(w, r)
	})
	front := gateway.NewFront(core, gateway.NewServer(handler, gateway.ServerOptions{}), listenFor(t))
	front.Leave(func(target string) bool { return target == "/left" })
	done := make(chan struct{})
	go func() { defer close(done); _ = front.Serve() }()
	client := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
	t.Cleanup(func() { client.CloseIdleConnections(); front.Close(); <-done })
	for _, c := range [][2]string{{"/b/k", "body"}, {"/left", "left"}, {"/b/k", "body"}, {"/b/%ff", ""}} {
		res, err := client.Do(requestWith(t.Context(), t, "http://"+front.Listener().Addr().String()+c[0]))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(res.Body)
		if err != nil || c[1] != "" && string(got) != c[1] {
			t.Errorf("%s: %q, %v", c[0], got, err)
		}
	}
	front.Close() // waits until the last answer is counted
	if want := []string{"b GET 200 ", "b GET 200 ", " GET 400 InvalidURI"}; !slices.Equal(answered, want) {
		t.Errorf("answered %q, want %q", answered, want)
	}
}

// A client that closes its end after its last request still gets all answers.
func TestHalfClosedConnectionsGetTheirAnswers(t *testing.T) {
	f := newFront(t, nil)
	f.node.hold(key("o"), "v", 100)
	const request = "GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n"
	for _, before := range []int{0, 1} {
		conn, err := net.Dial("tcp", f.server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
		for range before {
			if _, err := io.WriteString(conn, request); err != nil {
				t.Fatal(err)
			}
			res, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			if n, err := io.Copy(io.Discard, res.Body); n != 100 || err != nil {
				t.Fatal(n, err)
			}
		}
		if _, err := io.WriteString(conn, request+request); err != nil {
			t.Fatal(err)
		}
		if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		all, err := io.ReadAll(conn)
		if answers := bytes.Count(all, []byte("HTTP/1.1 200 OK\r\n")); answers != 2 || err != nil {
			t.Errorf("after %d requests: %d answers, %v", before, answers, err)
		}
	}
}

func BenchmarkHitFront(b *testing.B) {
	once := hits(b, 4<<10, "")
	b.ReportAllocs()
	for b.Loop() {
		once()
	}
}
