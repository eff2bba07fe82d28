package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// stressCapacity is the capacity of each node's store in bytes.
const stressCapacity = 40 << 20

// stressFresh is how far an answer may be behind S3, by the cluster's clock.
const stressFresh = 10 * time.Second

// stressBeat paces a run. A reader waits for the next beat before each request and after each MiB, and a fault occurs at
// each beat. So they all run at the same instants, in any order.
const stressBeat = 20 * time.Millisecond

func awaitBeat() { elapse(time.Until(time.Now().Truncate(stressBeat).Add(stressBeat))) }

// stress is a cluster with random reads, faults, overwrites and changes of the ring. A header
// names the version of each answer, so the test can check its bytes and age.
type stress struct {
	*testCluster
	rings map[string]*ring.Ring
	until time.Time

	mu       sync.Mutex
	versions map[string][]stressVersion // by key, the last is current
	complete int                        // complete and correct answers
}

type stressVersion struct {
	object pattern.Object
	meta   s3test.Meta
	until  time.Time // when it was overwritten; zero while it is current
}

var stressMetas = []s3test.Meta{
	{},
	{},
	{},
	{},
	{NoETag: true},
	{ETag: `W/"weak"`},
	{Header: http.Header{"Cache-Control": {"no-store"}}},
	{NoETag: true, Header: http.Header{"Cache-Control": {"no-store"}}},
	{Header: http.Header{"Cache-Control": {"no-cache"}}},
}

var stressSizes = append([]int64{0, 1, 4096, 200_000, store.HotMax, mib - 1, mib, mib + 1},
	lessUnderRace([]int64{5*mib + 3, 12 * mib, 66*mib + 7}, []int64{2*mib + 3})...)

// newStress returns three nodes with small stores. Each has its own ring.
func newStress(t *testing.T, lasts time.Duration) *stress {
	s := &stress{
		testCluster: newCluster(t, nil), rings: make(map[string]*ring.Ring),
		versions: make(map[string][]stressVersion), until: time.Now().Add(lasts),
	}
	s.names, s.disk.ticks = three, nil
	for i, name := range three {
		s.rings[name] = new(ring.Ring)
		s.rings[name].Store(ringOf(three))
		s.nodes[name] = s.node(t, name, []int64{2 * mib, 8 * mib, 64 * mib}[i])
	}
	return s
}

func (s *stress) node(t *testing.T, name string, flightBytes int64) *testNode {
	t.Helper()
	st, err := store.Open(store.Options{
		Background: true,
		Dir:        "/" + name, Capacity: stressCapacity, SegmentBytes: 4 << 20, IndexMemory: 4 << 20, HotBytes: 2 << 20,
		FS: s.disk, Now: s.clock.now,
	})
	if err != nil {
		t.Fatal(err)
	}
	client, err := s3client.New(context.Background(), origin.Options{
		Name: bucket, Bucket: bucket, Endpoint: s.s3.URL, Anonymous: true, PathStyle: true, Now: s.clock.now, Timeout: 2 * time.Second,
		Dial: s.dial,
	})
	if err != nil {
		t.Fatal(err)
	}
	peers := &fakePeers{cluster: s.testCluster, broken: make(map[string]int64)}
	n, err := node.New(node.Options{
		Name: name, Store: st, Ring: s.rings[name], Purges: node.Leased(), Peers: peers, FlightBytes: flightBytes, Now: s.clock.now,
		Buckets: map[string]node.Bucket{
			bucket: {Origin: bareClient{client}, Freshness: object.Freshness{Default: stressFresh, NotFound: time.Second, Forbidden: time.Second}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return &testNode{Node: n, store: st, peers: peers}
}

// overwrite puts a new version of a key, perhaps with other metadata.
func (s *stress) overwrite(r *rand.Rand, key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.versions[key]
	v := stressVersion{
		object: pattern.Object{Bucket: bucket, Key: key, Version: strconv.Itoa(len(all)), Size: stressSizes[r.IntN(len(stressSizes))]},
		meta:   stressMetas[r.IntN(len(stressMetas))],
	}
	v.meta.Header = v.meta.Header.Clone()
	if v.meta.Header == nil {
		v.meta.Header = http.Header{}
	}
	v.meta.Header.Set("X-Amz-Meta-Version", v.object.Version)
	s.s3.Put(v.object, v.meta)
	if len(all) > 0 {
		all[len(all)-1].until = s.clock.now()
	}
	s.versions[key] = append(all, v)
}

// versionOf returns the version that an answer claims to be. A version that was already too old
// when the read began is an error.
func (s *stress) versionOf(res *object.Result, key string, asked time.Time) (pattern.Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := strconv.Atoi(res.Info.Get("X-Amz-Meta-Version"))
	if err != nil {
		return pattern.Object{}, fmt.Errorf("an answer without a version: %v", res.Info)
	}
	v := s.versions[key][n]
	if res.Info.Size != v.object.Size {
		return v.object, fmt.Errorf("version %d has %d bytes, not %d", n, v.object.Size, res.Info.Size)
	}
	if !v.until.IsZero() && asked.Sub(v.until) > stressFresh {
		return v.object, fmt.Errorf("version %d was overwritten %v before the read; outcome %v, source %v, owner's %v",
			n, asked.Sub(v.until), res.Outcome, res.Source, res.OwnerSource)
	}
	return v.object, nil
}

// readOnce reads a random range of an object, sometimes not to its end. It returns an error only
// for a defect. A read may fail in a way that the client notices.
func (s *stress) readOnce(r *rand.Rand, key string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	req := get(key)
	req.AcceptsPartial = r.IntN(4) > 0
	switch r.IntN(5) {
	case 0:
		req.HeadOnly = true
	case 1:
		first := r.Int64N(70 * mib)
		req.Range = object.Range{Kind: object.FromTo, First: first, Last: first + r.Int64N(3*mib)}
	case 2:
		req.Range = object.Range{Kind: object.FromTo, First: mib * r.Int64N(8), Last: mib*(8+r.Int64N(60)) - 1}
	case 3:
		req.Range = object.Range{Kind: object.Suffix, Last: 1 + r.Int64N(3*mib)}
	}
	asked := s.clock.now()
	res, err := s.nodes[three[r.IntN(3)]].Open(ctx, req)
	if err != nil {
		if ctx.Err() != nil {
			return fmt.Errorf("the read hangs: %w", err)
		}
		return nil
	}
	defer closeResult(res)
	o, err := s.versionOf(res, key, asked)
	if err != nil || req.HeadOnly {
		return err
	}
	from, to, err := req.Range.Resolve(o.Size)
	if err != nil || res.Offset != from || res.Length != to-from || res.Body == nil != (res.Length == 0) {
		return fmt.Errorf("answer of [%d, +%d) to [%d, %d) of %d: %w", res.Offset, res.Length, from, to, o.Size, err)
	}
	if res.Body == nil {
		return nil
	}
	if r.IntN(6) == 0 {
		to = from + r.Int64N(to-from) // the client leaves early
	}
	return s.readBody(ctx, r, res, o, to)
}

// readBody reads a body in pieces of random size, up to the offset to.
func (s *stress) readBody(ctx context.Context, r *rand.Rand, res *object.Result, o pattern.Object, to int64) error {
	p := make([]byte, 1+r.IntN(200_000))
	for at := res.Offset; at < to; {
		n, err := res.Body.Read(p[:min(int64(len(p)), to-at)])
		if wrong := o.Check(p[:n], at); wrong != nil {
			return fmt.Errorf("%w: at %d of [%d, +%d), %v from %v (owner's %v), ETag %s, %v",
				wrong, at, res.Offset, res.Length, res.Outcome, res.Source, res.OwnerSource, res.Info.ETag, res.Info.Header)
		}
		if at%mib+int64(n) >= mib {
			awaitBeat()
		}
		at += int64(n)
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("the read hangs at byte %d", at)
		case errors.Is(err, io.EOF) && at < res.Offset+res.Length:
			return fmt.Errorf("%d of %d bytes ended without an error", at-res.Offset, res.Length)
		case err != nil && !errors.Is(err, io.EOF):
			return nil // the client notices the error
		}
	}
	s.mu.Lock()
	s.complete++
	s.mu.Unlock()
	return nil
}

func closeResult(res *object.Result) {
	if res.Body != nil {
		res.Body.Close()
	}
}

// addFault causes one random fault or change.
func (s *stress) addFault(r *rand.Rand, keys []string) {
	key, n := keys[r.IntN(len(keys))], s.nodes[three[r.IntN(3)]]
	switch r.IntN(12) {
	case 0, 1:
		s.overwrite(r, key)
	case 2, 3:
		s.clock.pass(time.Duration(r.Int64N(int64(4 * time.Second))))
	case 4:
		n.peers.breakOff(three[r.IntN(3)], []int64{0, 1, mib, 3*mib + 5}[r.IntN(4)])
	case 5, 6:
		n.peers.mu.Lock()
		clear(n.peers.broken)
		n.peers.mu.Unlock()
	case 7:
		members := [][]string{three, three[:2], three[1:], {"rook-2"}, nil}
		s.rings[three[r.IntN(3)]].Store(ringOf(members[r.IntN(len(members))]))
	case 8:
		s.rings[three[r.IntN(3)]].Store(ringOf(three))
	case 9:
		s.disk.full.Store(r.IntN(3) == 0)
	case 10:
		from := r.Int64N(4 * mib)
		s.disk.bad(from, from+r.Int64N(mib)*r.Int64N(2))
	default:
		s.s3.Script(bucket, key, s.stub(r))
	}
}

func (s *stress) stub(r *rand.Rand) s3test.Stub {
	after := []int64{0, 1, 100_000, mib, 2*mib + 5}[r.IntN(5)]
	return []s3test.Stub{
		{Status: 503, Code: "SlowDown"},
		{Status: 412, Code: "PreconditionFailed"},
		{Status: 404, Code: "NoSuchKey"},
		{Status: 403, Code: "AccessDenied"},
		{Method: "GET", End: &s3test.End{After: after, How: s3test.Cut}},
		{Method: "GET", End: &s3test.End{After: after, How: s3test.Reset}},
		{Method: "GET", IgnoreRange: true},
		{Method: "GET", IgnoreIfMatch: true},
		{Method: "GET", NoLength: true},
		{Method: "GET", Header: http.Header{"Etag": {}}},
		{Drop: true},
	}[r.IntN(11)]
}

// TestRandomReadsWithRandomFaults looks for wrong bytes, short bodies without an error, answers that are too
// old, reads that hang, and leaks of slots, memory and goroutines.
func TestRandomReadsWithRandomFaults(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := newStress(t, lessUnderRace(4*time.Second, time.Second))
		keys := []string{"a", "b", "c", "d", "e"}
		seeds := rand.New(rand.NewPCG(1, 2))
		for _, key := range keys {
			s.overwrite(seeds, key)
		}
		var all sync.WaitGroup
		for i := range 12 {
			r := rand.New(rand.NewPCG(uint64(i), 3))
			all.Go(func() {
				for s.goesOn() && !t.Failed() {
					awaitBeat()
					if err := s.readOnce(r, keys[r.IntN(len(keys))]); err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Go(func() {
			for s.goesOn() && !t.Failed() {
				s.addFault(seeds, keys)
				awaitBeat()
			}
		})
		all.Wait()
		if s.complete < minComplete {
			t.Errorf("only %d answers were complete, too few for this test", s.complete)
		}
		s.expectHealthy(t, keys)
	})
}

// minComplete is how many complete responses a run needs.
const minComplete = 20

// goesOn reports whether the run continues.
func (s *stress) goesOn() bool { return time.Now().Before(s.until) }

// expectHealthy checks that after all faults each object is read correctly, and that no memory is
// held.
func (s *stress) expectHealthy(t *testing.T, keys []string) {
	t.Helper()
	for _, name := range three {
		s.rings[name].Store(ringOf(three))
		clear(s.nodes[name].peers.broken)
	}
	s.disk.full.Store(false)
	s.disk.bad(0, 0)
	client := http.Client{Transport: &http.Transport{DialContext: s.dial, DisableKeepAlives: true}}
	for _, key := range keys {
		for range 30 { // uses up the remaining scripts
			if res, err := client.Get(s.s3.URL + "/" + bucket + "/" + key); err == nil {
				res.Body.Close()
			}
		}
	}
	s.clock.pass(time.Hour)
	for _, key := range keys {
		all := s.versions[key]
		for _, name := range three {
			s.readHealthy(t, s.nodes[name], all[len(all)-1])
		}
	}
	for _, name := range three {
		n := s.nodes[name]
		n.settle(t)
		if _, held := n.Flights(); held > 16*mib {
			t.Errorf("%s holds %d bytes with no flight in progress", name, held)
		}
	}
}

// readHealthy reads a whole object. An object without a strong ETag that is larger than the store
// may be cut: it has one GET, which does not wait for slow readers (see package flight).
func (s *stress) readHealthy(t *testing.T, n *testNode, v stressVersion) {
	t.Helper()
	if strong := v.meta.ETag == "" && !v.meta.NoETag; strong || v.object.Size < stressCapacity/2 {
		n.read(t, get(v.object.Key), v.object)
		return
	}
	a, err := n.Open(context.Background(), get(v.object.Key))
	if err != nil {
		t.Fatal(err)
	}
	if err := check(a, v.object); err != nil && !errors.Is(err, object.ErrGone) {
		t.Fatal(err)
	}
}

// Without faults, each requested chunk is fetched from S3 exactly once, whatever the order of the
// reads.
func TestRandomColdReadsFetchEachChunkOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three, func(c *testCluster) { // the default, with which no fetch of these objects is cut short
			c.adjustNode = func(o *node.Options) { o.FinishBytes = 8 * mib }
		})
		for round := range lessUnderRace(30, 8) {
			r := rand.New(rand.NewPCG(uint64(round), 4))
			key := fmt.Sprintf("cold%d", round)
			o := c.put(key, "1", 1+r.Int64N(8*mib), s3test.Meta{})
			var readers sync.WaitGroup
			needed := make([]bool, object.Chunks(o.Size))
			for range 8 {
				req, n := get(key), c.nodes[three[r.IntN(3)]]
				if r.IntN(3) > 0 {
					first := r.Int64N(object.Chunks(o.Size)) * mib
					req = getRange(key, first, first+(1+r.Int64N(3))*mib-1)
				}
				from, to, _ := req.Range.Resolve(o.Size)
				for chunk := object.ChunkOf(from); chunk <= object.ChunkOf(to-1); chunk++ {
					needed[chunk] = true
				}
				readers.Go(func() {
					a, err := n.Open(context.Background(), req)
					if err == nil {
						err = check(a, o)
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
			readers.Wait()
			for chunk, times := range c.s3.Fetches(bucket, key) {
				if want := needed[chunk]; want && times != 1 || !want && times != 0 {
					t.Errorf("round %d: chunk %d was fetched %d times: %v", round, chunk, times, c.s3.Requests())
				}
			}
			if t.Failed() {
				return
			}
			c.s3.Forget()
		}
	})
}

// bareClient is an origin without a breaker or limits.
type bareClient struct{ client *s3client.Client }

func (c bareClient) Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error) {
	return c.client.Head(ctx, key, s3client.Call{Attempt: a})
}

func (c bareClient) Get(ctx context.Context, f object.Fetch, a object.Attempt) (*object.Fetched, error) {
	return c.client.Get(ctx, f, s3client.Call{Attempt: a})
}

func (c bareClient) Query(ctx context.Context, q object.Query, a object.Attempt) (*object.Document, error) {
	return c.client.Query(ctx, q, s3client.Call{Attempt: a})
}
