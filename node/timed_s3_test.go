package node_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/retry"
	"rookery/node"
	"rookery/ring"
)

const (
	// roundTrip is how long a timedS3 usually takes to send a header.
	roundTrip = 30 * time.Millisecond
	// forever is longer than any test runs on synctest's clock.
	forever = 24 * time.Hour
)

// timedS3 is an S3 with one object, on synctest's clock. It prepares each response when the request arrives.
type timedS3 struct {
	withoutQueries
	mu     sync.Mutex
	object pattern.Object
	next   []connection // of the next requests
	others connection   // of all further requests
	log    []*timedRequest
}

// connection says how a timedS3 serves one request. The zero value sends the whole body at once, after a roundTrip.
type connection struct {
	queued   time.Duration // the wait for the node's own limits, before the request is sent
	delay    time.Duration // until the header
	rate     int64         // bytes per second
	hangsAt  int64         // the body sends nothing after so many bytes
	maxIdle  time.Duration // S3 closes the connection if the body is not read for so long
	slot     object.Slot
	socket   object.Socket
	credit   *retry.Credit // of s3.hedge
	err      error         // replaces the response
	breaksAt int64         // the body fails after so many bytes
}

// timedRequest is an entry in the log of a timedS3.
type timedRequest struct {
	object.Fetch
	isHead bool
	kind   object.RequestKind
	motive *object.Motive
	at     time.Time
	sent   int64 // bytes
	isOpen bool
}

func (r timedRequest) String() string {
	if r.isHead {
		return "HEAD"
	}
	return fmt.Sprintf("GET [%d, %d) %v at %s", r.From, r.To, r.Range, r.at.Format("04:05.000"))
}

// put replaces the object.
func (s *timedS3) put(key, version string, size int64) pattern.Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.object = testObject(key, version, size)
	return s.object
}

// serve clears the log, and sets the connections of the next requests and of all that follow them.
func (s *timedS3) serve(others connection, next ...connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.others, s.next, s.log = others, next, nil
}

func (s *timedS3) requests() (all []timedRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.log {
		all = append(all, *r)
	}
	return all
}

// sent returns how many bytes of bodies the nodes have read.
func (s *timedS3) sent() (bytes int64) {
	for _, r := range s.requests() {
		bytes += r.sent
	}
	return bytes
}

func (s *timedS3) expectRequests(t *testing.T, heads, gets int) {
	t.Helper()
	all, gotHeads := s.requests(), 0
	for _, r := range all {
		if r.isHead {
			gotHeads++
		}
	}
	if gotHeads != heads || len(all)-gotHeads != gets {
		t.Errorf("S3 got %v, want %d HEAD and %d GET", all, heads, gets)
	}
}

// begin logs a request, and waits until its header is due.
func (s *timedS3) begin(ctx context.Context, r *timedRequest, a object.Attempt) (pattern.Object, connection, error) {
	s.mu.Lock()
	o, c := s.object, s.others
	if len(s.next) > 0 {
		c, s.next = s.next[0], s.next[1:]
	}
	r.motive = a.Motive
	r.at, r.kind, s.log = time.Now(), a.Priority.Kind(), append(s.log, r)
	s.mu.Unlock()
	if c.queued > 0 {
		a.Queued(true)
		if err := pause.For(ctx, c.queued); err != nil {
			return o, c, err
		}
		a.Queued(false)
	}
	c.credit.Cover(a)
	return o, c, cmp.Or(pause.For(ctx, cmp.Or(c.delay, roundTrip)), c.err)
}

// timedInfo returns the info of an object. Only the version "weak" has no strong ETag.
func timedInfo(o pattern.Object) *object.Info {
	if o.Version == "weak" {
		return infoOf(o, `W/"weak"`)
	}
	return infoOf(o, `"`+o.Version+`"`)
}

func (s *timedS3) Head(ctx context.Context, _ object.Key, a object.Attempt) (*object.Info, error) {
	o, _, err := s.begin(ctx, &timedRequest{isHead: true}, a)
	if err != nil {
		return nil, err
	}
	return timedInfo(o), nil
}

func (s *timedS3) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	r := &timedRequest{Fetch: f}
	o, c, err := s.begin(ctx, r, a)
	info := timedInfo(o)
	switch {
	case err != nil:
		return nil, err
	case f.IfMatch != "" && f.IfMatch != info.ETag:
		return nil, object.ErrGone
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	res := fetched(o, info, f)
	res.Body = &timedBody{from: res.Body, ctx: ctx, s3: s, connection: c, request: r, lastRead: time.Now()}
	res.Slot, res.Socket, r.isOpen = c.slot, c.socket, true
	return res, nil
}

type timedBody struct {
	connection
	from     io.Reader
	ctx      context.Context
	s3       *timedS3
	request  *timedRequest
	lastRead time.Time
}

func (b *timedBody) Read(p []byte) (int, error) {
	if b.maxIdle > 0 && time.Since(b.lastRead) > b.maxIdle {
		return 0, io.ErrUnexpectedEOF
	}
	if b.hangsAt > 0 {
		if p = p[:min(int64(len(p)), b.hangsAt-b.request.sent)]; len(p) == 0 {
			return 0, cmp.Or(pause.For(b.ctx, forever), io.ErrUnexpectedEOF)
		}
	}
	if b.breaksAt > 0 {
		if p = p[:min(int64(len(p)), b.breaksAt-b.request.sent)]; len(p) == 0 {
			return 0, io.ErrUnexpectedEOF
		}
	}
	if b.rate > 0 {
		p = p[:min(int64(len(p)), b.rate/10)]
		if err := pause.For(b.ctx, time.Duration(int64(len(p))*int64(time.Second)/b.rate)); err != nil {
			return 0, err
		}
	}
	n, err := b.from.Read(p)
	b.s3.mu.Lock()
	defer b.s3.mu.Unlock()
	b.request.sent, b.lastRead = b.request.sent+int64(n), time.Now()
	return n, err
}

func (b *timedBody) Close() error {
	b.s3.mu.Lock()
	defer b.s3.mu.Unlock()
	b.request.isOpen = false
	return nil
}

// startTimed returns nodes in front of a timedS3.
func startTimed(t *testing.T, names []string, adjust ...func(*node.Options)) (*testCluster, *timedS3) {
	s3, c := new(timedS3), &testCluster{ring: new(ring.Ring), names: names, nodes: make(map[string]*testNode)}
	c.ring.Store(ringOf(names))
	for _, name := range names {
		peers := &fakePeers{cluster: c, name: name, refusing: make(map[string]error)}
		join := func(o *node.Options) { o.Name, o.Ring, o.Peers = name, c.ring, peers }
		options := append([]func(*node.Options){join}, adjust...)
		c.nodes[name] = newSingleNode(t, s3, options...)
		c.nodes[name].peers = peers
	}
	return c, s3
}

// startTimedNode returns a single node in front of a timedS3.
func startTimedNode(t *testing.T, adjust ...func(*node.Options)) (*testNode, *timedS3) {
	c, s3 := startTimed(t, []string{"alone"}, adjust...)
	return c.nodes["alone"], s3
}

// withBucket changes the settings of the bucket.
func withBucket(change func(*node.Bucket)) func(*node.Options) {
	return func(o *node.Options) {
		b := o.Buckets[bucket]
		change(&b)
		o.Buckets[bucket] = b
	}
}

// openTimed opens a read, and returns how long its header took. The end of the test closes the body.
func (n *testNode) openTimed(t *testing.T, req *object.ReadRequest) (*object.Result, time.Duration) {
	t.Helper()
	began := time.Now()
	res, err := n.Open(t.Context(), req)
	if err != nil {
		t.Fatalf("open %s: %v", req.Key, err)
	}
	if res.Body != nil {
		t.Cleanup(func() { res.Body.Close() })
	}
	return res, time.Since(began)
}

// startRead starts a read that must return the requested bytes of o. wait returns how long it took.
func (n *testNode) startRead(t *testing.T, req *object.ReadRequest, o pattern.Object) (wait func() time.Duration) {
	var took time.Duration
	began, ended := time.Now(), make(chan error, 1)
	go func() {
		res, err := n.Open(t.Context(), req)
		if err == nil {
			from, to, bad := req.Range.Resolve(o.Size)
			_, err = o.CheckReader(res.Body, from, to)
			err = errors.Join(bad, err, res.Body.Close())
		}
		took = time.Since(began)
		ended <- err
	}()
	return func() time.Duration {
		t.Helper()
		select {
		case err := <-ended:
			if err != nil {
				t.Errorf("read of %v: %v", req.Range, err)
			}
		case <-time.After(10 * time.Minute):
			t.Fatalf("the read of %v does not end", req.Range)
		}
		return took
	}
}

// consume checks that the next bytes of a body are [from, to) of o.
func consume(t *testing.T, res *object.Result, o pattern.Object, from, to int64) {
	t.Helper()
	if n, err := o.CheckReader(io.LimitReader(res.Body, to-from), from, to); err != nil {
		t.Fatalf("at byte %d: %v", from+n, err)
	}
}
