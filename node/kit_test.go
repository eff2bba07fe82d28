package node_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/machine"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// indexMemory is small, because the tests open thousands of stores.
const indexMemory = 512 << 10

// lessUnderRace returns the usual amount of work, or a smaller one under the race detector.
func lessUnderRace[T any](usual, less T) T {
	if testkit.RaceEnabled {
		return less
	}
	return usual
}

// skipExtentsUnderRace skips the case of several extents in a test that also has smaller ones. Other tests take such
// objects through the race detector.
func skipExtentsUnderRace(t *testing.T, size int64) {
	t.Helper()
	if testkit.RaceEnabled && size > object.ExtentBytes {
		t.Skip("too large for the race detector")
	}
}

// builtRings has the results of ringOf, by their members.
var builtRings sync.Map

// ringOf is ring.Build with a cache, because building a ring takes longer than most tests.
func ringOf(members []string) *ring.Snapshot {
	key := strings.Join(members, " ")
	built, ok := builtRings.Load(key)
	if !ok {
		built = ring.Build(members)
		builtRings.Store(key, built)
	}
	return new(*built.(*ring.Snapshot))
}

// fakeOrigin is an S3 that consists of two functions, for cases that are rare with a real one.
type fakeOrigin struct {
	head func(ctx context.Context, key object.Key) (*object.Info, error)
	get  func(ctx context.Context, fetch object.Fetch) (*object.Fetched, error)
}

func (o *fakeOrigin) Head(ctx context.Context, key object.Key, a object.Attempt) (*object.Info, error) {
	return o.head(ctx, key)
}

func (o *fakeOrigin) Get(ctx context.Context, fetch object.Fetch, a object.Attempt) (*object.Fetched, error) {
	return o.get(ctx, fetch)
}

func (*fakeOrigin) Query(ctx context.Context, q object.Query, a object.Attempt) (*object.Document, error) {
	return withoutQueries{}.Query(ctx, q, a)
}

// withoutQueries is the part of an origin that refuses lists and other documents.
type withoutQueries struct{}

func (withoutQueries) Query(context.Context, object.Query, object.Attempt) (*object.Document, error) {
	return nil, &object.OriginError{Status: 501, Code: "NotImplemented"}
}

// infoOf returns a fakeOrigin's info of an object. An empty etag means none.
func infoOf(o pattern.Object, etag string, header ...object.Field) *object.Info {
	return &object.Info{
		Version: object.VersionOf(etag, o.Size), Size: o.Size, ETag: etag,
		LastModified: time.Unix(1_700_000_000, 0).UTC(), Header: header, Validated: time.Now(),
	}
}

// fetched returns the correct answer to a GET.
func fetched(o pattern.Object, info *object.Info, f object.Fetch) *object.Fetched {
	if f.Range.Kind != object.Whole {
		from, to, _ := f.Range.Resolve(o.Size)
		answer := fetched(o, info, object.Fetch{From: from, To: to})
		answer.Info, info.Partial = info, true
		return answer
	}
	if f.To == 0 {
		return &object.Fetched{
			Info: info, ETag: info.ETag, Length: o.Size, Size: o.Size,
			Body: io.NopCloser(io.NewSectionReader(o.Reader(), 0, o.Size)),
		}
	}
	return &object.Fetched{
		ETag: info.ETag, Offset: f.From, Length: f.To - f.From, Size: o.Size,
		Body: io.NopCloser(io.NewSectionReader(o.Reader(), f.From, f.To-f.From)),
	}
}

// newSingleNode returns a node without peers. The test may close it; otherwise the end of the test
// does.
func newSingleNode(t testing.TB, o node.Origin, adjust ...func(*node.Options)) *testNode {
	t.Helper()
	where := store.Options{Dir: "/alone", FS: newTestDisk(t), Capacity: 1 << 30, IndexMemory: indexMemory, HotBytes: 16 << 20}
	if _, isBenchmark := t.(*testing.B); isBenchmark {
		where.Dir, where.FS, where.IndexMemory = t.TempDir(), nil, 8<<20
	}
	s, err := store.Open(where)
	if err != nil {
		t.Fatal(err)
	}
	options := node.Options{
		Name: "alone", Store: s, Ring: new(ring.Ring), Purges: node.Leased(), FlightBytes: 64 << 20,
		Buckets: map[string]node.Bucket{bucket: {Origin: o, Freshness: object.Freshness{Default: time.Hour}}},
	}
	if t, isTest := t.(*testing.T); isTest {
		options.Transitions = checkedTransitions(t)
	}
	for _, f := range adjust {
		f(&options)
	}
	n, err := node.New(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(n.Close(), s.Close()); err != nil {
			t.Error(err)
		}
	})
	return &testNode{Node: n, store: s}
}

// checkedTransitions fails the test if a fetch takes a step that its diagram does not have.
func checkedTransitions(t *testing.T) *machine.Counts {
	counts := machine.NewCounts()
	t.Cleanup(func() {
		if got := counts.Unlisted(); len(got) > 0 {
			t.Errorf("got the transitions %q, want only those of the diagrams", got)
		}
	})
	return counts
}

// onFaultyDisk returns a single node with small segments, and its disk.
func onFaultyDisk(t *testing.T, options ...option) (*testCluster, *testNode, *testDisk) {
	c := newCluster(t, []string{"alone"}, append(options, func(c *testCluster) {
		c.adjust = func(o *store.Options) { o.Capacity, o.SegmentBytes = 128<<20, 4<<20 }
	})...)
	return c, c.nodes["alone"], c.disk
}

// fill makes the disk full, so that the store evicts its first segment, which has the filler.
func (c *testCluster) fill(t *testing.T, n *testNode, disk *testDisk) {
	t.Helper()
	disk.full.Store(true)
	n.read(t, get("more"), c.put("more", "1", 2*mib, s3test.Meta{}))
	if !n.store.Stats().Full {
		t.Fatal("the disk is not full")
	}
}

// filler stores an object in the disk's first segment.
func (c *testCluster) filler(t *testing.T, n *testNode) {
	t.Helper()
	n.read(t, get("filler"), c.put("filler", "1", 7*mib, s3test.Meta{}))
	n.settle(t)
}

// limited returns the first bytes of a body and then io.EOF.
type limited struct {
	r    io.Reader
	left int64
}

func (l *limited) Read(p []byte) (int, error) {
	if l.left == 0 {
		return 0, io.EOF
	}
	n, err := l.r.Read(p[:min(int64(len(p)), l.left)])
	l.left -= int64(n)
	return n, err
}
