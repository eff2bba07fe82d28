package gatewaytest

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
)

// MemoryNode responds like a node that has the object in memory, and allocates nothing.
type MemoryNode struct {
	serve.Reader // Query is not called
	Info         object.Info
	prepared     object.Prepared
	Body         []byte
}

// Open implements serve.Reader.
func (n *MemoryNode) Open(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	a := req.NewAnswer()
	a.Info, a.Source, a.Outcome, a.TTL, a.Prepared = n.Info, object.SourceHot, object.Hit, time.Minute, &n.prepared
	if !req.HeadOnly {
		a.SetBytes(0, n.Body)
	}
	return a, nil
}

// Hits returns a function that reads an object of the bucket "b" once, with a client that does not allocate.
// header has further lines of the request. The engine is always the Front.
func Hits(t testing.TB, size int, header string, change ...func(*serve.Policy)) (once func()) {
	t.Helper()
	node := &MemoryNode{Body: make([]byte, size), Info: object.Info{
		Size: int64(size), ETag: `"e"`, LastModified: Modified, Validated: time.Now(),
		Header: []object.Field{{Name: "Content-Type", Value: "image/png"}},
	}}
	policy := serve.Policy{AnswerWithin: time.Minute, Routes: []serve.Route{{Bucket: "b", PathPrefix: "/b"}}}
	for _, c := range change {
		c(&policy)
	}
	core, err := NewCore(Options{Reader: node, Policy: policy})
	testkit.Must(t, err)
	front := gateway.NewFront(core.Gateway, gateway.NewServer(core.Handler(), gateway.ServerOptions{}), Listen(t))
	done := make(chan struct{})
	go func() { defer close(done); _ = front.Serve() }()
	conn, err := net.Dial("tcp", front.Listener().Addr().String())
	testkit.Must(t, err)
	t.Cleanup(func() { conn.Close(); _ = front.Close(); <-done })
	request := []byte("GET /b/k HTTP/1.1\r\nHost: h\r\nUser-Agent: t\r\n" + header + "\r\n")
	answer := make([]byte, 4096+size)
	read := func() int {
		if _, err := conn.Write(request); err != nil {
			t.Fatal(err)
		}
		for n := 0; ; {
			more, err := conn.Read(answer[n:])
			if err != nil { // testkit.Must would add to the measured time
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
