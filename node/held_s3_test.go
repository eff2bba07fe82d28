package node_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node"
)

// heldS3 is an S3 that prepares its answer when a request arrives, and sends it when the test
// allows that. So the answer may be outdated.
type heldS3 struct {
	arrived chan func() // has a function for each held request that lets S3 answer it

	mu       sync.Mutex
	holding  bool
	cutAfter int64
	confirms bool // answers conditional GETs with 304
	objects  map[string]heldObject
	asked    []string
}

type heldObject struct {
	pattern.Object
	etag string
	tags string
}

// cut makes answers with whole objects end after a number of bytes; 0 means not.
func (s *heldS3) cut(after int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cutAfter = after
}

func newHeldS3() *heldS3 {
	return &heldS3{arrived: make(chan func(), 100), objects: make(map[string]heldObject)}
}

func (s *heldS3) put(o heldObject) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[o.Key] = o
}

// delete removes an object.
func (s *heldS3) delete(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, name)
}

// hold sets whether S3's answers wait for the test.
func (s *heldS3) hold(yes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holding = yes
}

// nextRequest waits for the next request that is held, and returns a function that lets S3 answer
// it.
func (s *heldS3) nextRequest(t *testing.T) func() {
	t.Helper()
	synctest.Wait()
	select {
	case let := <-s.arrived:
		return let
	default:
		t.Fatalf("S3 gets no request; earlier ones were %v", s.requests())
		return nil
	}
}

// requests returns the requests since it was last called.
func (s *heldS3) requests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	asked := s.asked
	s.asked = nil
	return asked
}

// answer prepares the answer and waits until it may be sent.
func (s *heldS3) answer(ctx context.Context, request, name string) (heldObject, error) {
	s.mu.Lock()
	o, ok := s.objects[name]
	s.asked = append(s.asked, request+" "+name)
	release := make(chan struct{})
	if s.holding {
		s.arrived <- func() { close(release) }
	} else {
		close(release)
	}
	s.mu.Unlock()
	select {
	case <-release:
	case <-ctx.Done():
		return o, ctx.Err()
	}
	if !ok {
		return o, &object.OriginError{Status: 404, Code: "NoSuchKey"}
	}
	return o, nil
}

// versionHeader contains the object's version, so that infos can be told apart.
const versionHeader = "X-Amz-Meta-Version"

func (o heldObject) info() *object.Info {
	return infoOf(o.Object, o.etag, object.Field{Name: tagHeader, Value: o.tags}, object.Field{Name: versionHeader, Value: o.Version})
}

func (s *heldS3) Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error) {
	o, err := s.answer(ctx, "HEAD", key.Name)
	if err != nil {
		return nil, err
	}
	return o.info(), nil
}

func (*heldS3) Query(context.Context, object.Query, object.Attempt) (*object.Document, error) {
	return nil, &object.OriginError{Status: 501, Code: "NotImplemented"}
}

func (s *heldS3) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	request := "GET"
	if f.To != 0 {
		request = fmt.Sprintf("GET %d-%d", f.From, f.To)
	}
	o, err := s.answer(ctx, request, f.Key.Name)
	if err != nil {
		return nil, err
	}
	if f.IfMatch != "" && f.IfMatch != o.etag {
		return nil, object.ErrGone
	}
	if s.confirms && f.IfNoneMatch == o.etag {
		return nil, &object.NotModified{ETag: o.etag, LastModified: o.info().LastModified, Validated: time.Now()}
	}
	answer := fetched(o.Object, o.info(), f)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cutAfter > 0 && f.To == 0 {
		answer.Body = io.NopCloser(&limited{answer.Body, s.cutAfter})
	}
	return answer, nil
}

// newHeldNode returns a single node with a lease, its heldS3 and its purge state.
func newHeldNode(t *testing.T, adjust ...func(*node.Options)) (*testNode, *heldS3, *purge.State) {
	t.Helper()
	s3, state := newHeldS3(), leasedState(100)
	n := newSingleNode(t, s3, append([]func(*node.Options){func(o *node.Options) {
		o.Purges = state
		b := o.Buckets[bucket]
		b.TagHeaders = []string{tagHeader}
		b.Freshness.NotFound = b.Freshness.Default
		o.Buckets[bucket] = b
	}}, adjust...)...)
	return n, s3, state
}

// backgroundRead is a read in the background.
type backgroundRead struct{ ended chan error }

// background starts a read. The answer must be o, or have o's size if o has no version.
func (n *testNode) background(req *object.ReadRequest, o pattern.Object) *backgroundRead {
	r := &backgroundRead{ended: make(chan error, 1)}
	go func() {
		res, err := n.Open(context.Background(), req)
		if err == nil && (res.Info.Size != o.Size || o.Version != "" && res.Info.Get(versionHeader) != o.Version) {
			err = fmt.Errorf("version %q of %d bytes, want %q of %d", res.Info.Get(versionHeader), res.Info.Size, o.Version, o.Size)
		}
		switch {
		case err == nil && o.Version == "" && res.Body != nil:
			_, err = io.Copy(io.Discard, res.Body)
			res.Body.Close()
		case err == nil:
			err = check(res, o)
		}
		r.ended <- err
	}()
	return r
}

func (r *backgroundRead) end(t *testing.T, reader string) {
	t.Helper()
	select {
	case err := <-r.ended:
		if err != nil {
			t.Errorf("%s: %v", reader, err)
		}
	case <-time.After(10 * time.Second):
		t.Fatalf("%s has no answer", reader)
	}
}

// applyPurge applies the next purge to one node's state.
func applyPurge(s *purge.State, soft bool, scopes ...purge.Scope) {
	number := s.PurgeIndex().Applied + 1
	s.Apply(number, &purge.Order{ID: fmt.Sprint(number), Scopes: scopes, Soft: soft})
}

// testObject returns an object with generated bytes.
func testObject(name, version string, size int64) pattern.Object {
	return pattern.Object{Bucket: bucket, Key: name, Version: version, Size: size}
}
