package node_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/origin"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/simkit"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const bucket = "b"

// testCluster is a cluster in a bubble, with a scripted S3. The nodes call each other directly;
// internal/run tests them with the real protocol.
type testCluster struct {
	t      *testing.T
	s3     *s3test.Server
	clock  *testClock
	ring   *ring.Ring
	disk   *testDisk // of all nodes
	dirs   map[string]string
	nodes  map[string]*testNode
	names  []string
	adjust func(*store.Options)
	// hasRealFiles replaces disk by the operating system's files, which do not outlast a restart.
	hasVariants  bool
	writes       object.WritePolicy
	hasRealFiles bool
	// adjustNode, if set, changes a node's options before it starts.
	adjustNode func(*node.Options)
	// adjustBucket, if set, changes the bucket before a node starts.
	adjustBucket func(*node.Bucket)
	// answered, if set, is called with each answer between two nodes.
	answered func(sender, node string, op peerop.Operation, a *object.Result)
	// refused, if set, is called when a node gets an error for its client from another one.
	refused func()
	fresh   object.Freshness
	rules   object.FreshnessRules
	ahead   map[string]time.Duration // how much the node's clock is ahead

	retry      node.Retry
	protection origin.Protection
	timeout    time.Duration   // of S3
	replica    *s3test.Server  // a second S3, or nil
	network    *simkit.Network // between the nodes and S3
	machine    *simkit.Machine // of all nodes
}

type testNode struct {
	*node.Node
	store *store.Store
	peers *fakePeers
	s3    *origin.Origin
}

// Open copies the request, because Node.Open sets its origin ID and tests use one request for several nodes.
func (n *testNode) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	own := *req
	return n.Node.Open(ctx, &own)
}

// OpenLocal serves a read as if another node had sent it.
func (n *testNode) OpenLocal(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	return n.Perform(ctx, peerop.Read{ReadRequest: req})
}

// requestOf returns the request of an operation that is a read, and otherwise nil.
func requestOf(op peerop.Operation) *object.ReadRequest {
	read, _ := op.(peerop.Read)
	return read.ReadRequest
}

// isForStored reports whether an operation concerns only what a node has stored, and so causes no request to S3.
func isForStored(op peerop.Operation) bool {
	switch op := op.(type) {
	case peerop.Read:
		return op.OnlyIfHave
	case peerop.Offer, peerop.Question, peerop.Release:
		return true
	}
	return false
}

// testClock is the clock by which objects age. It moves only when the test says so. Timers use the bubble's clock.
type testClock struct{ ns atomic.Int64 }

func (c *testClock) now() time.Time        { return time.Unix(0, c.ns.Load()) }
func (c *testClock) pass(by time.Duration) { c.ns.Add(int64(by)) }

type option func(*testCluster)

func newCluster(t *testing.T, names []string, options ...option) *testCluster {
	t.Helper()
	c := &testCluster{
		t: t, clock: new(testClock), ring: new(ring.Ring), names: names,
		network: simkit.NewInstantNetwork(), machine: simkit.NewMachine("nodes", 1),
		disk: newTestDisk(t), dirs: make(map[string]string), nodes: make(map[string]*testNode),
		fresh: object.Freshness{
			Default: time.Hour, StaleWhileRevalidate: time.Minute, StaleIfError: 24 * time.Hour,
			NotFound: 10 * time.Second, Forbidden: 10 * time.Second,
		},
		// The breaker is effectively off; TestHitsWhileBreakerIsOpen changes it.
		protection: origin.Protection{Breaker: origin.Breaker{FailureThreshold: 1000}},
	}
	c.machine.Boot()
	c.s3 = c.startS3("s3.test")
	c.clock.ns.Store(time.Now().UnixNano())
	c.ring.Store(ringOf(names))
	for _, o := range options {
		o(c)
	}
	for _, name := range names {
		c.dirs[name] = "/" + name
		c.start(name)
	}
	t.Cleanup(c.stop)
	return c
}

// withRealFiles is for tests of spans, which need file descriptors.
func withRealFiles(c *testCluster) { c.hasRealFiles = true }

// withSecondS3 gives the bucket a replica.
func withSecondS3(c *testCluster) { c.replica = c.startS3("replica.test") }

// startS3 starts an S3 on the cluster's network, which is in memory.
func (c *testCluster) startS3(host string) *s3test.Server {
	m := simkit.NewMachine(host, 1)
	m.Boot()
	s3 := s3test.Serve(c.network.Listen(m, "80"))
	c.t.Cleanup(s3.Close)
	return s3
}

func (c *testCluster) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return c.network.Dial(ctx, c.machine, address, time.Second)
}

func (c *testCluster) start(name string) {
	c.t.Helper()
	now := func() time.Time { return c.clock.now().Add(c.ahead[name]) }
	o := store.Options{
		Dir: c.dirs[name], FS: c.disk, Capacity: 2 << 30, IndexMemory: indexMemory, HotBytes: 16 << 20, Now: now,
	}
	if c.hasRealFiles {
		o.Dir, o.FS = c.t.TempDir(), nil
	}
	if c.adjust != nil {
		c.adjust(&o)
	}
	s, err := store.Open(o)
	if err != nil {
		c.t.Fatal(err)
	}
	originID := origin.Options{
		Name: bucket, Bucket: bucket, Region: "eu-1", Endpoint: c.s3.URL, Anonymous: true, PathStyle: true, Now: now, Timeout: c.timeout,
	}
	originID.Dial = c.dial
	origins := []origin.Options{originID}
	if c.replica != nil {
		originID.Replica, originID.Endpoint = "second", c.replica.URL
		origins = append(origins, originID)
	}
	client, err := origin.Open(context.Background(), c.protection, origins...)
	if err != nil {
		c.t.Fatal(err)
	}
	peers := &fakePeers{cluster: c, name: name, broken: make(map[string]int64), refusing: make(map[string]error)}
	options := node.Options{
		Name: name, Store: s, Ring: c.ring, Purges: node.Leased(), Peers: peers, FlightBytes: 64 << 20, FinishBytes: 0, Now: now,
		Buckets: map[string]node.Bucket{bucket: {
			Origin: client, Freshness: c.fresh, Rules: c.rules, Retry: c.retry, HasVariants: c.hasVariants,
			Writes: c.writes,
		}},
	}
	options.Transitions = checkedTransitions(c.t)
	if b := options.Buckets[bucket]; c.adjustBucket != nil {
		c.adjustBucket(&b)
		options.Buckets[bucket] = b
	}
	if c.adjustNode != nil {
		c.adjustNode(&options)
	}
	n, err := node.New(options)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[name] = &testNode{n, s, peers, client}
}

func (c *testCluster) stop() {
	for _, n := range c.nodes {
		if err := n.Close(); err != nil {
			c.t.Error(err)
		}
		if n.s3 != nil {
			n.s3.Close()
		}
		if err := n.store.Close(); err != nil {
			c.t.Error(err)
		}
	}
	clear(c.nodes)
}

// restart closes all nodes and opens them again with their disks.
func (c *testCluster) restart() {
	c.t.Helper()
	c.stop()
	for _, name := range c.names {
		c.start(name)
	}
}

// put writes an object with generated bytes to S3.
func (c *testCluster) put(key, version string, size int64, m s3test.Meta) pattern.Object {
	o := pattern.Object{Bucket: bucket, Key: key, Version: version, Size: size}
	c.s3.Put(o, m)
	return o
}

// owner returns the owner of the key's first extent, and the other nodes.
func (c *testCluster) owner(key string) (owner *testNode, others []*testNode) {
	first := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: key}, 0)[0]
	for _, name := range c.names {
		if name != first {
			others = append(others, c.nodes[name])
		}
	}
	return c.nodes[first], others
}

func get(key string) *object.ReadRequest {
	return &object.ReadRequest{Key: object.Key{Bucket: bucket, Name: key}}
}

func getRange(key string, first, last int64) *object.ReadRequest {
	a := get(key)
	a.Range = object.Range{Kind: object.FromTo, First: first, Last: last}
	return a
}

func head(key string) *object.ReadRequest {
	a := get(key)
	a.HeadOnly = true
	return a
}

// check reads an answer to its end, compares each byte, and closes the body.
func check(res *object.Result, o pattern.Object) error {
	if res.Length == 0 {
		if o.Size != 0 && res.Body != nil {
			return fmt.Errorf("%s: a body without length", o.Key)
		}
		return nil
	}
	defer res.Body.Close()
	n, err := o.CheckReader(res.Body, res.Offset, res.Offset+res.Length)
	if err != nil {
		return fmt.Errorf("after %d correct bytes: %w", n, err)
	}
	return nil
}

// read opens an answer and checks that it has the whole requested range.
func (n *testNode) read(t *testing.T, req *object.ReadRequest, o pattern.Object) *object.Result {
	t.Helper()
	res, err := n.Open(context.Background(), req)
	if err != nil {
		t.Fatalf("open %s: %v", req.Key, err)
	}
	from, to, err := req.Range.Resolve(o.Size)
	if err != nil {
		t.Fatal(err)
	}
	if res.Info.Size != o.Size || !req.HeadOnly && (res.Offset != from || res.Length != to-from) {
		t.Fatalf("answer of [%d, +%d) of %d bytes, want [%d, %d) of %d", res.Offset, res.Length, res.Info.Size, from, to, o.Size)
	}
	if err := check(res, o); err != nil {
		t.Fatal(err)
	}
	return res
}

// expectFetchedOnce checks that each chunk of the object was fetched from S3 exactly once.
func (c *testCluster) expectFetchedOnce(o pattern.Object) {
	c.t.Helper()
	fetches := c.s3.Fetches(bucket, o.Key)
	if int64(len(fetches)) != object.Chunks(o.Size) {
		c.t.Fatalf("%d chunks were counted of %d", len(fetches), object.Chunks(o.Size))
	}
	for n, times := range fetches {
		if times != 1 {
			c.t.Errorf("chunk %d was fetched %d times", n, times)
		}
	}
}

// name returns the node's name.
func (n *testNode) name(c *testCluster) string {
	for name, other := range c.nodes {
		if other == n {
			return name
		}
	}
	return ""
}

// ownedBy returns a key that belongs to the node.
func ownedBy(c *testCluster, name string) string {
	for i := 0; ; i++ {
		key := fmt.Sprintf("key-%d", i)
		if c.ring.Load().Owners(object.Key{Bucket: bucket, Name: key}, 0)[0] == name {
			return key
		}
	}
}

// expectRequests checks how many requests for the object S3 got.
func (c *testCluster) expectRequests(key string, heads, gets int) {
	c.t.Helper()
	if h, g := c.s3.Count("HEAD", bucket, key), c.s3.Count("GET", bucket, key); h != heads || g != gets {
		c.t.Errorf("S3 got %d HEAD and %d GET, want %d and %d: %v", h, g, heads, gets, c.s3.Requests())
	}
}

// fakePeers are the other nodes of the process. A test can stop a node, or make it break off after
// some bytes.
type fakePeers struct {
	cluster *testCluster
	name    string // of the asking node
	asked   atomic.Int64

	mu     sync.Mutex
	broken map[string]int64
	// with is the error with which answers break off; nil stands for ErrUnreachable.
	with error
	// refusing has the errors that Do returns instead of a node's answer.
	refusing map[string]error
	// busyParts is how many requests for a pinned version get ErrBusy. Requests for stored bytes are not counted.
	busyParts int
}

// refuse makes the node answer with an error; nil makes it answer again.
func (p *fakePeers) refuse(name string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refusing[name] = err
}

// breakOff makes the node's answers end after some bytes; 0 stops the node.
func (p *fakePeers) breakOff(name string, after int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.broken[name] = after
}

// mend makes all nodes answer again.
func (p *fakePeers) mend() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.broken)
}

func (p *fakePeers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	p.mu.Lock()
	p.asked.Add(1)
	after, broken := p.broken[name]
	with := cmp.Or(p.with, object.ErrUnreachable)
	refused := p.refusing[name]
	_, fetchesAhead := op.(peerop.FetchAhead)
	req := requestOf(op)
	fetchesPart := fetchesAhead || req != nil && req.Pin != nil && !req.OnlyIfHave
	if refused == nil && fetchesPart && p.busyParts > 0 {
		p.busyParts--
		refused = object.ErrBusy
	}
	p.mu.Unlock()
	if refused != nil {
		return nil, refused
	}
	other := p.cluster.nodes[name]
	if other == nil || broken && after == 0 {
		return nil, object.ErrUnreachable
	}
	res, err := other.Perform(ctx, op)
	if err != nil {
		if !isForStored(op) && p.cluster.refused != nil {
			p.cluster.refused()
		}
		return nil, err
	}
	res.OwnerSource = res.Source
	if answered := p.cluster.answered; answered != nil {
		answered(p.name, name, op, res)
	}
	if broken && res.Body != nil {
		res.Body = &brokenBody{res.Body, after, with}
	}
	return res, nil
}

type brokenBody struct {
	io.ReadCloser
	left int64
	with error
}

func (b *brokenBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, b.with
	}
	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	return n, err
}
