package gatewaytest

import (
	"context"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
)

// Node is a serve.Reader that serves described objects and records what it is asked for. Its methods are safe
// for concurrent use; use its fields only while no request runs.
type Node struct {
	// Held has the objects: see Hold.
	Held map[object.Key]*Object
	// Reads and Queries have the arguments of Open and of Query.
	Reads   []object.ReadRequest
	Queries []object.Query
	// BytesRead counts the bytes that were read from all bodies.
	BytesRead atomic.Int64

	// OnQuery gives the result of Query; nil gives a 404.
	OnQuery func(q object.Query, directives *object.CacheControl) (string, error)
	// Before is called before every Open, with the number of the call from 1 on.
	Before func(n int, req *object.ReadRequest)
	// Fail replaces the result of Open if it returns an error.
	Fail func(req *object.ReadRequest) error
	// Body, if set, replaces the body of a result.
	Body func(ctx context.Context, rest io.Reader) io.Reader
	// Closed, if set, receives a value for each closed body.
	Closed chan struct{}

	mu   sync.Mutex
	open int // bodies not yet closed
}

// Object is an object of a Node.
type Object struct {
	Pattern pattern.Object
	Result  object.Result // a template: Info, Source, Outcome, TTL and so on
}

// NewNode returns a Node without objects.
func NewNode() *Node { return &Node{Held: map[object.Key]*Object{}} }

// Key returns the key of a name in the bucket "public".
func Key(name string) object.Key { return object.Key{Bucket: "public", Name: name} }

// Hold adds an object of size bytes under key. The version determines its bytes and its ETag.
func (f *Node) Hold(key object.Key, version string, size int64) *Object {
	etag := `"` + version + `"`
	h := &Object{
		Pattern: pattern.Object{Bucket: key.Bucket, Key: key.Name, Version: version, Size: size},
		Result: object.Result{
			Info: object.Info{
				Version: object.VersionOf(etag, size), Size: size, ETag: etag,
				LastModified: Modified, Validated: Validated,
				Header: []object.Field{{Name: "Content-Type", Value: "text/plain"}},
			},
			Source: object.SourceHot, Outcome: object.Hit, TTL: time.Hour,
		},
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.Held[key] = h
	return h
}

// Open implements serve.Reader.
func (f *Node) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	f.mu.Lock()
	f.Reads = append(f.Reads, *req)
	n := len(f.Reads)
	f.mu.Unlock()
	if f.Before != nil {
		f.Before(n, req)
	}
	if f.Fail != nil {
		if err := f.Fail(req); err != nil {
			return nil, err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	h, ok := f.Held[req.Key]
	if !ok {
		return nil, &object.OriginError{Status: 404, Code: "NoSuchKey", Message: "The specified key does not exist."}
	}
	answer := h.Result
	if req.HeadOnly {
		return &answer, nil
	}
	from, to, err := req.Range.Resolve(h.Pattern.Size)
	if err != nil {
		return nil, err
	}
	answer.Offset, answer.Length = from, to-from
	if to == from {
		return &answer, nil
	}
	var rest io.Reader = io.NewSectionReader(h.Pattern.Reader(), from, to-from)
	if f.Body != nil {
		rest = f.Body(ctx, rest)
	}
	f.open++
	body := &fakeBody{Reader: rest, node: f}
	answer.Body = body
	if self, ok := rest.(SelfWriting); ok {
		answer.Body = writingBody{body, self}
	}
	if spans, ok := rest.(object.SpanReader); ok {
		answer.Body = spanBody{body, spans}
	}
	return &answer, nil
}

// Query implements serve.Reader.
func (f *Node) Query(_ context.Context, q object.Query, directives *object.CacheControl) (*object.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.Queries = append(f.Queries, q)
	if f.OnQuery == nil {
		return nil, &object.OriginError{Status: 404, Code: "NoSuchKey"}
	}
	text, err := f.OnQuery(q, directives)
	if err != nil {
		return nil, err
	}
	f.open++
	return &object.Result{
		Info:   object.Info{Header: []object.Field{{Name: "X-Amz-Version-Id", Value: "v1"}}, Validated: Validated},
		Source: object.SourceOrigin, Outcome: object.Bypass,
		Length: int64(len(text)), Body: &fakeBody{Reader: strings.NewReader(text), node: f},
	}, nil
}

// ReadRequests returns Reads, also while requests run.
func (f *Node) ReadRequests() []object.ReadRequest {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.Reads
}

// Forget empties Reads.
func (f *Node) Forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.Reads = nil
}

// fakeBody reports each Close to its node.
type fakeBody struct {
	io.Reader
	node *Node
}

func (b *fakeBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.node.BytesRead.Add(int64(n))
	return n, err
}

func (b *fakeBody) Close() error {
	b.node.mu.Lock()
	defer b.node.mu.Unlock()
	b.node.open--
	if b.node.Closed != nil {
		b.node.Closed <- struct{}{}
	}
	return nil
}

// SelfWriting marks bodies that are an io.WriterTo on purpose; some Readers of the standard library happen to be
// one.
type SelfWriting interface {
	io.WriterTo
	WritesItself()
}

type spanBody struct {
	*fakeBody
	object.SpanReader
}

type writingBody struct {
	*fakeBody
	io.WriterTo
}

// WantBodiesClosed fails the test if a body of the node is still open.
func (f *Node) WantBodiesClosed(t *testing.T) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open != 0 {
		t.Errorf("%d bodies were not closed", f.open)
	}
}
