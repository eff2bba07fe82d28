package entries

import (
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/node/internal/validity"
	"rookery/ring"
	"rookery/store"
)

const (
	lifetime  = time.Hour
	tagHeader = "X-Amz-Meta-Cache-Tag"

	small      = 8 << 10
	large      = store.HotMax + 5000 // still one chunk
	largestHot = 512 << 10
	fetchBytes = 4 << 20 // the memory for fetches
)

var (
	start   = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	council = [16]byte{1}

	byName  = purge.Scope{Kind: purge.Object, Bucket: "b", Name: "k"}
	byTag   = purge.Scope{Kind: purge.Tag, Bucket: "b", Name: "t"}
	another = purge.Scope{Kind: purge.Object, Bucket: "b", Name: "other"}
)

// index returns a purge index of the fixture's council.
func index(applied uint64) object.PurgeIndex {
	return object.PurgeIndex{Council: council, Applied: applied}
}

// infoOf returns the info of an object with the tag "t", which S3 confirmed at start and at purge index 100.
func infoOf(etag string, size int64) *object.Info {
	return &object.Info{
		Version: object.VersionOf(etag, size), Size: size, ETag: etag, LastModified: start.Add(-time.Hour),
		Header: []object.Field{{Name: tagHeader, Value: "t"}}, Validated: start, PurgeIndex: index(100),
	}
}

// fixture has the empty cache of a node that owns all keys, holds a lease and has applied purge 100. It also has the
// info of a small object, and a GET of the whole object.
type fixture struct {
	*Cache
	t      *testing.T
	purges *purge.State
	bucket *buckets.Bucket
	key    object.Key
	info   *object.Info
	req    *object.ReadRequest

	elapsed atomic.Int64 // nanoseconds since start
	onClock func()       // is called whenever the cache reads the clock; may be nil
	isFull  atomic.Bool  // writes to segments in memory fail
}

// idleDisk is a file system on which a store runs no maintenance.
type idleDisk struct{ vfs.FS }

func (idleDisk) MaintenanceTicks() <-chan time.Time { return make(chan time.Time) }

// newFixture returns a fixture whose disk is in memory.
func newFixture(t *testing.T, steps ...step) *fixture {
	t.Helper()
	f := &fixture{t: t}
	disk := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f.isFull.Load() && strings.HasSuffix(op.Path, ".seg") && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			return syscall.ENOSPC
		}
		return nil
	}))
	f.open(disk, "/cache")
	f.do(steps...)
	return f
}

func (f *fixture) open(disk vfs.FS, dir string) {
	now := func() time.Time { return start.Add(time.Duration(f.elapsed.Load())) }
	s, err := store.Open(store.Options{
		Dir: dir, FS: idleDisk{disk}, Capacity: 128 << 20, IndexMemory: 512 << 10,
		HotBytes: 4 << 20, HotObjectBytes: largestHot, Now: now,
	})
	testkit.Must(f.t, err)
	f.t.Cleanup(func() {
		f.isFull.Store(false)
		testkit.Must(f.t, s.Close())
	})
	h := host.Host{Store: s, Rings: host.NewRings("self", new(ring.Ring), nil, nil), Log: slog.New(slog.DiscardHandler)}
	h.Now = func() time.Time {
		if f.onClock != nil {
			f.onClock()
		}
		return now()
	}

	f.purges = purge.NewState()
	f.purges.Join(council)
	f.purges.Pass(100)
	f.purges.Grant(council, start, 24*time.Hour)
	f.bucket = &buckets.Bucket{
		Name: "b", TagHeaders: []string{tagHeader}, Count: buckets.NewCounters(metrics.NewSet(), "b"),
		Freshness: object.Freshness{Default: lifetime, StaleWhileRevalidate: time.Hour},
	}
	v := &validity.Rules{Host: h, Purges: f.purges}
	v.Buckets.Store(&buckets.Set{"b": f.bucket})
	f.Cache = New(h, v, flight.New(flight.Options{Context: f.t.Context(), Store: s, Purges: f.purges, Now: now, Bytes: fetchBytes}))

	f.key, f.info = object.Key{Bucket: "b", Name: "k"}, infoOf(`"1"`, small)
	f.req = &object.ReadRequest{Key: f.key}
}

func (f *fixture) do(steps ...step) {
	for _, s := range steps {
		s(f)
	}
}

// content describes the bytes that belong to the fixture's info.
func (f *fixture) content() pattern.Object {
	return pattern.Object{Bucket: f.key.Bucket, Key: f.key.Name, Version: f.info.ETag, Size: f.info.Size}
}

func (f *fixture) body() []byte { return f.content().Bytes(0, f.info.Size) }

// expectBytes checks that a result has exactly the bytes [from, to) of the object, and closes its body.
func (f *fixture) expectBytes(res *object.Result, from, to int64) {
	f.t.Helper()
	if res == nil || res.Body == nil {
		f.t.Fatalf("got %+v, want the bytes [%d, %d)", res, from, to)
	}
	expect(f.t, "offset", res.Offset, from)
	expect(f.t, "length", res.Length, to-from)
	_, err := f.content().CheckReader(res.Body, from, to)
	testkit.Must(f.t, err, res.Body.Close())
}

// isHit reports whether there is a result. If so, it checks that the result is a hit with the requested bytes.
func (f *fixture) isHit(res *object.Result) bool {
	f.t.Helper()
	if res == nil {
		return false
	}
	expect(f.t, "outcome", res.Outcome, object.Hit)
	expect(f.t, "version", res.Info.Version, f.info.Version)
	from, to, err := f.req.Range.Resolve(f.info.Size)
	testkit.Must(f.t, err)
	if f.req.HeadOnly || from == to {
		expect(f.t, "body", res.Body, nil)
	} else {
		f.expectBytes(res, from, to)
	}
	return true
}

func (f *fixture) isHot() bool {
	_, ok := f.Store.Hot(f.key)
	return ok
}

// storedETag returns the ETag of the stored info, or "" if there is none.
func (f *fixture) storedETag() string {
	info, _ := f.Store.Info(f.key)
	return info.ETag
}

// step changes a fixture.
type step = func(*fixture)

// given has the steps that lead from a new fixture to the case of a rule.
type given []step

// rules has a case and its expected result for each rule. The key states the rule.
type rules[T comparable] map[string]struct {
	given given
	want  T
}

// check tests each rule on a fixture of its own. The common steps come before those of the rule.
func (r rules[T]) check(t *testing.T, result func(*fixture) T, common ...step) {
	for name, rule := range r {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, common...)
			f.do(rule.given...)
			expect(t, "result", result(f), rule.want)
		})
	}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// These steps change the node.

func after(d time.Duration) step { return func(f *fixture) { f.elapsed.Add(int64(d)) } }

func purged(s purge.Scope) step { return applied(&purge.Order{Scopes: []purge.Scope{s}}) }

func softPurged(s purge.Scope) step {
	return applied(&purge.Order{Scopes: []purge.Scope{s}, Soft: true})
}

func applied(o *purge.Order) step {
	return func(f *fixture) { f.purges.Apply(f.purges.PurgeIndex().Applied+1, o) }
}

// ringOfAnother is built only once, because that takes longer than a test.
var ringOfAnother = sync.OnceValue(func() *ring.Snapshot { return ring.Build([]string{"another"}) })

func notOwner(f *fixture)         { f.Rings.Near.Store(new(*ringOfAnother())) }
func noLease(f *fixture)          { f.purges.Revoke() }
func storingForbidden(f *fixture) { f.bucket.Freshness.Unstored = true }

func diskFull(f *fixture) {
	f.isFull.Store(true)
	if f.Store.PutInfo(object.Key{Bucket: "b", Name: "filler"}, f.info) == nil {
		f.t.Fatal("got no error from a write to the full disk, want one")
	}
}

// These steps change the fixture's info. They store nothing.

func sized(size int64) step  { return func(f *fixture) { f.info = infoOf(f.info.ETag, size) } }
func newVersion(f *fixture)  { f.info = infoOf(`"2"`, f.info.Size) }
func weakETag(f *fixture)    { f.info = infoOf(`W/"1"`, f.info.Size) }
func newHeaders(f *fixture)  { f.info.Header = []object.Field{{Name: tagHeader, Value: "u"}} }
func partialInfo(f *fixture) { f.info.Partial = true }

// confirmed is a revalidation at the current time and purge index.
func confirmed(f *fixture) { f.info.Validated, f.info.PurgeIndex = f.Now(), f.purges.PurgeIndex() }

// These steps fill the store directly, without the code under test.

func infoStored(f *fixture) { testkit.Must(f.t, f.Store.PutInfo(f.key, f.info)) }
func inHotSet(f *fixture)   { f.Store.PutHot(f.key, f.info, f.body()) }

// chunkStored stores one chunk of the object at purge index 100.
func chunkStored(n int64) step {
	return func(f *fixture) {
		from := n * object.ChunkBytes
		data := f.content().Bytes(from, object.ChunkEnd(from, f.info.Size))
		testkit.Must(f.t, f.Store.PutChunk(f.key, f.info.Version, f.info.Size, n, index(100), data))
	}
}

// onDisk stores an object of one chunk. It reads both records once, so that the store has their locations in memory.
func onDisk(f *fixture) {
	f.do(infoStored, chunkStored(0))
	f.Store.Info(f.key)
	chunk, err := f.Store.Chunk(f.key, f.info.Version, 0)
	testkit.Must(f.t, err)
	chunk.Close()
}

// These steps change the request.

func head(f *fixture) { f.req.HeadOnly = true }

func byteRange(first, last int64) step {
	return func(f *fixture) { f.req.Range = object.Range{Kind: object.FromTo, First: first, Last: last} }
}
