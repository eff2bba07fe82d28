package validity_test

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/node/internal/validity"
	"rookery/store"
)

// These are the settings of the fixture's bucket, and the size of its object.
const (
	lifetime             = time.Hour
	staleWhileRevalidate = 10 * time.Minute
	staleIfError         = 2 * time.Hour
	tagHeader            = "X-Amz-Meta-Cache-Tag"
	size                 = 1000
)

var (
	start                 = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	council, otherCouncil = [16]byte{1}, [16]byte{2}

	byName  = purge.Scope{Kind: purge.Object, Bucket: "b", Name: "k"}
	byTag   = purge.Scope{Kind: purge.Tag, Bucket: "b", Name: "t"}
	another = purge.Scope{Kind: purge.Object, Bucket: "b", Name: "other"}
)

// index returns a purge index of the fixture's council.
func index(applied uint64) object.PurgeIndex {
	return object.PurgeIndex{Council: council, Applied: applied}
}

// fixture has the rules of a node that holds a lease and has applied purge 100, the info of an object with the tag "t"
// that S3 has just confirmed, and a GET of the whole object.
type fixture struct {
	*validity.Rules
	t       *testing.T
	bucket  *buckets.Bucket
	key     object.Key
	info    *object.Info
	req     *object.ReadRequest
	isWhole bool // all bytes of the object are cached

	elapsed    atomic.Int64 // nanoseconds since start
	indexFails atomic.Bool
	log        bytes.Buffer
}

// idleDisk is a file system on which a store runs no maintenance.
type idleDisk struct{ vfs.FS }

func (idleDisk) MaintenanceTicks() <-chan time.Time { return make(chan time.Time) }

func newFixture(t *testing.T, steps ...step) *fixture {
	t.Helper()
	f := &fixture{t: t, key: object.Key{Bucket: "b", Name: "k"}, isWhole: true}
	f.req = &object.ReadRequest{Key: f.key}
	f.info = &object.Info{
		Version: object.VersionOf(`"1"`, size), Size: size, ETag: `"1"`,
		Header: []object.Field{{Name: tagHeader, Value: "t"}}, Validated: start, PurgeIndex: index(100),
	}

	now := func() time.Time { return start.Add(time.Duration(f.elapsed.Load())) }
	disk := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f.indexFails.Load() && strings.Contains(op.Path, "index") && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			return syscall.EIO
		}
		return nil
	}))
	s, err := store.Open(store.Options{Dir: "/cache", FS: idleDisk{disk}, Capacity: 1 << 30, IndexMemory: 512 << 10, Now: now})
	testkit.Must(t, err)
	t.Cleanup(func() {
		if err := s.Close(); err != nil && !f.indexFails.Load() {
			t.Error(err)
		}
	})

	h := host.Host{Store: s, Tasks: host.NewTasks(), Now: now, Log: slog.New(slog.NewTextHandler(&f.log, nil))}
	f.Rules = &validity.Rules{Host: h, Purges: purge.NewState()}
	f.Purges.Join(council)
	f.Purges.Pass(100)
	f.Purges.Grant(council, start, 24*time.Hour)
	f.bucket = &buckets.Bucket{
		Name: "b", TagHeaders: []string{tagHeader}, WarnOriginID: new(sync.Once),
		Freshness: object.Freshness{Default: lifetime, StaleWhileRevalidate: staleWhileRevalidate, StaleIfError: staleIfError},
	}
	f.Buckets.Store(&buckets.Set{"b": f.bucket})
	f.do(steps...)
	return f
}

func (f *fixture) do(steps ...step) {
	for _, s := range steps {
		s(f)
	}
}

func (f *fixture) life() object.Lifetime { return f.Lifetime(f.key, f.info) }

// stored returns the info as a reader finds it in the store.
func (f *fixture) stored() *validity.Stored {
	found := validity.Found{Info: f.info, Life: f.life(), Outcome: object.Hit}
	return new(f.CheckInfo(f.key, found, !f.IsLeased(f.key)))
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
	return func(f *fixture) { f.Purges.Apply(f.Purges.PurgeIndex().Applied+1, o) }
}

func marksMerged(f *fixture) {
	f.Purges.MergeMarks(f.Purges.PurgeIndex().Applied+1, "b", purge.ConfirmAll)
}

func noLease(f *fixture) { f.Purges.Revoke() }

func indexFailed(f *fixture) {
	space, err := f.Store.Durable(f.t.Context(), "test")
	testkit.Must(f.t, err)
	f.indexFails.Store(true)
	if space.Write(nil, [][2][]byte{{[]byte("k"), []byte("v")}}) == nil {
		f.t.Fatal("got no error from a write to the failing index, want one")
	}
}

func onHead(o object.OnHead) step { return func(f *fixture) { f.bucket.Freshness.OnHead = o } }

// These steps change the cached object.

func header(name, value string) step {
	return func(f *fixture) { f.info.Header = append(f.info.Header, object.Field{Name: name, Value: value}) }
}

func cacheControl(value string) step { return header("Cache-Control", value) }

// confirmed is a revalidation at the current time and purge index.
func confirmed(f *fixture) { f.info.Validated, f.info.PurgeIndex = f.Now(), f.Purges.PurgeIndex() }

func fromOtherCouncil(f *fixture) { f.info.PurgeIndex.Council = otherCouncil }
func markedSuspect(f *fixture)    { f.info.Validated = time.Time{} }
func partialInfo(f *fixture)      { f.info.Partial = true }
func bytesMissing(f *fixture)     { f.isWhole = false }

// These steps change the request.

func head(f *fixture)           { f.req.HeadOnly = true }
func clientsHead(f *fixture)    { f.req.HeadOnly, f.req.Purpose = true, object.ToOpen }
func pinned(f *fixture)         { f.req.Purpose = object.ToReadPinned }
func acceptsPartial(f *fixture) { f.req.AcceptsPartial = true }
func reportedGone(f *fixture)   { f.req.Suspect = f.info.Version }
func noCache(f *fixture)        { f.directives().NoCache = true }
func onlyIfCached(f *fixture)   { f.directives().OnlyIfCached = true }

func maxAge(d time.Duration) step   { return func(f *fixture) { f.directives().MaxAge = d } }
func maxStale(d time.Duration) step { return func(f *fixture) { f.directives().MaxStale = d } }
func minFresh(d time.Duration) step { return func(f *fixture) { f.directives().MinFresh = d } }
func versionID(id string) step      { return func(f *fixture) { f.req.Key.Version = id } }

func byteRange(first, last int64) step {
	return func(f *fixture) { f.req.Range = object.Range{Kind: object.FromTo, First: first, Last: last} }
}

func (f *fixture) directives() *object.CacheControl {
	if f.req.CacheControl == nil {
		f.req.CacheControl = &object.CacheControl{MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	}
	return f.req.CacheControl
}
