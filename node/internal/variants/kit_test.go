package variants_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/validity"
	"rookery/node/internal/variants"
	"rookery/ring"
	"rookery/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	mib       = 1 << 20
	tagHeader = "X-Amz-Meta-Tags"
	// A variant is fresh for an hour. Then it may be stale for a minute while it is revalidated, and for a day if S3 fails.
	freshFor, whileRevalidating, whileFailing = time.Hour, time.Minute, 24 * time.Hour
	expired                                   = 2 * freshFor
)

var (
	council    = [16]byte{1}
	sourceKey  = object.Key{Bucket: "b", Name: "dir/k"}
	sourceOnly = purge.Scope{Kind: purge.Object, Bucket: sourceKey.Bucket, Name: sourceKey.Name}

	noCache      = &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	noStore      = &object.CacheControl{NoStore: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	onlyIfCached = &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}

	errMissing = &object.OriginError{Status: http.StatusNotFound}
	errFailing = &object.OriginError{Status: http.StatusInternalServerError}
)

// owner is a Reader with a real store, in a bubble. It is also the Reader's Deriver and its Read of one source. A test
// changes the fields only while no read runs.
type owner struct {
	*variants.Reader
	t       *testing.T
	purges  *purge.State
	entries *entries.Cache
	bucket  *buckets.Bucket
	elapsed atomic.Int64

	source    pattern.Object
	info      object.Info          // of the source, without the fields that each read sets
	sourceErr error                // ends each read of the source
	onRead    func(*object.Result) // may change the result of a read of the source

	edition int // is a part of a variant's bytes, so that a later job can give other ones
	// derive makes a variant. The default reads the whole source, and makes as many bytes as the key says.
	derive func(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error)

	openBodies, unreleased atomic.Int64

	mu    sync.Mutex
	reads []object.ReadRequest // of the source
	jobs  []startedJob
}

// withOwner runs a test in a bubble, with a node that has no peers.
func withOwner(t *testing.T, test func(*testing.T, *owner)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newOwner(t, "alone", new(ring.Ring), nil)) })
}

// forRules runs a subtest with its own owner for each row of a table.
func forRules[Row any](t *testing.T, rules map[string]Row, test func(*testing.T, *owner, Row)) {
	t.Helper()
	for name, row := range rules {
		t.Run(name, func(t *testing.T) { withOwner(t, func(t *testing.T, o *owner) { test(t, o, row) }) })
	}
}

// quietDisk is a disk in memory whose store does no maintenance, so that no timer hides a deadlock from synctest.
type quietDisk struct{ vfs.FS }

func (quietDisk) MaintenanceTicks() <-chan time.Time { return make(chan time.Time) }

// newOwner returns an owner with a lease. At the end of the test it must have closed all bodies of the source, and
// released all results of the Deriver.
func newOwner(t *testing.T, name string, owners *ring.Ring, peers remote.Peers) *owner {
	t.Helper()
	o := &owner{t: t, purges: purge.NewState()}
	o.derive = o.deriveFromAll
	o.put("1", 5000)
	o.purges.Join(council)
	o.purges.Grant(council, time.Now(), 365*24*time.Hour)
	o.purge(purge.Scope{Kind: purge.All}) // for loseChunk

	now := func() time.Time { return time.Now().Add(time.Duration(o.elapsed.Load())) }
	s, err := store.Open(store.Options{
		Dir: "/cache", FS: quietDisk{vfs.NewMem()}, Capacity: 256 * mib, IndexMemory: mib / 2, HotBytes: 4 * mib, Now: now,
	})
	testkit.Must(t, err)
	set := metrics.NewSet()
	h := host.Host{
		Name: name, Store: s, Rings: host.NewRings(name, owners, nil, nil), Gate: flight.NewGate(0, set),
		Tasks: host.NewTasks(), Now: now, Log: slog.New(slog.DiscardHandler), Metrics: set,
	}
	o.bucket = &buckets.Bucket{
		Name: sourceKey.Bucket, TagHeaders: []string{tagHeader}, Count: buckets.NewCounters(set, sourceKey.Bucket),
		Freshness: object.Freshness{Default: freshFor, StaleWhileRevalidate: whileRevalidating, StaleIfError: whileFailing},
	}
	rules := &validity.Rules{Host: h, Purges: o.purges}
	rules.Buckets.Store(&buckets.Set{sourceKey.Bucket: o.bucket})
	flights := flight.New(flight.Options{Context: h.Tasks.Context, Store: s, Purges: o.purges, Gate: h.Gate, Now: now, Bytes: 16 * mib})
	o.entries = entries.New(h, rules, flights)
	others := remote.New(h, rules, o.entries, flights, peers)
	others.Local = func(ctx context.Context, b *buckets.Bucket, op peerop.Operation) (*object.Result, error) {
		return o.route(ctx, b, op.(peerop.Read).ReadRequest)
	}
	o.Reader = variants.New(h, rules, o.entries, flights, others, o.route)
	o.AheadSlots = make(chan struct{}, 2) // the default depends on the machine
	o.UseDeriver(o)
	t.Cleanup(func() {
		h.Tasks.Stop()
		flights.Close()
		h.Tasks.Wait()
		testkit.Must(t, s.Close())
		expect(t, "open bodies of the source at the end", o.openBodies.Load(), 0)
		expect(t, "unreleased results at the end", o.unreleased.Load(), 0)
	})
	return o
}

// put replaces the source. Its Last-Modified is always the same.
func (o *owner) put(version string, size int64, fields ...object.Field) {
	o.source = pattern.Object{Bucket: sourceKey.Bucket, Key: sourceKey.Name, Version: version, Size: size}
	o.info = object.Info{ETag: strconv.Quote(version), Size: size, LastModified: time.Unix(1e8, 0).UTC(), Header: fields}
}

func field(name, value string) object.Field { return object.Field{Name: name, Value: value} }

func (o *owner) pass(d time.Duration) { o.elapsed.Add(int64(d)) }

func (o *owner) purge(scope purge.Scope) {
	o.purges.Apply(o.purges.PurgeIndex().Applied+1, &purge.Order{Scopes: []purge.Scope{scope}})
}

func (o *owner) purgeSoftly() {
	o.purges.Apply(o.purges.PurgeIndex().Applied+1, &purge.Order{Scopes: []purge.Scope{sourceOnly}, Soft: true})
}

// loseChunk makes a stored chunk count as missing, by giving it a purge index from before the first purge.
func (o *owner) loseChunk(key object.Key, chunk int64) {
	o.t.Helper()
	info, _ := o.Store.Info(key)
	data := make([]byte, object.ChunkLen(info.Size, chunk))
	testkit.Must(o.t, o.Store.PutChunk(key, info.Version, info.Size, chunk, object.PurgeIndex{Council: council}, data))
}

// route implements variants.Read. Each read of the source is a miss that is being stored.
func (o *owner) route(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	if req.Key.Variant != "" {
		return o.ReadCurrent(ctx, b, req)
	}
	o.mu.Lock()
	o.reads = append(o.reads, *req)
	o.mu.Unlock()
	if o.sourceErr != nil {
		return nil, o.sourceErr
	}
	res := &object.Result{Info: o.info, Outcome: object.Miss, Source: object.SourceOrigin, Stored: true}
	res.Info.Version, res.Info.Validated, res.Info.PurgeIndex = object.VersionOf(o.info.ETag, o.info.Size), o.Now(), o.purges.PurgeIndex()
	if !o.info.Strong() {
		res.Info.Version = object.OnlyVersion()
	}
	from, to, err := req.Range.Resolve(o.info.Size)
	if err != nil {
		return nil, err
	}
	if !req.HeadOnly && from < to {
		o.openBodies.Add(1)
		res.Offset, res.Length = from, to-from
		res.Body = &sourceBody{io.NewSectionReader(o.source.Reader(), from, to-from), ctx, &o.openBodies}
	}
	if o.onRead != nil {
		o.onRead(res)
	}
	return res, nil
}

// sourceBody fails once the context of its read has ended.
type sourceBody struct {
	bytes io.Reader
	ctx   context.Context
	open  *atomic.Int64
}

func (b *sourceBody) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.bytes.Read(p)
}

func (b *sourceBody) Close() error {
	b.open.Add(-1)
	return nil
}

// sourceReads returns the requests for the source since the last call.
func (o *owner) sourceReads() []object.ReadRequest {
	o.mu.Lock()
	defer o.mu.Unlock()
	reads := o.reads
	o.reads = nil
	return reads
}

// Derive implements variants.Deriver.
func (o *owner) Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
	o.mu.Lock()
	o.jobs = append(o.jobs, startedJob{ctx, source.OnQueued})
	o.mu.Unlock()
	return o.derive(ctx, key, source)
}

func (o *owner) deriveFromAll(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
	all, err := readRange(ctx, source, object.Range{})
	if err != nil {
		return nil, err
	}
	made := o.madeOf(all, key)
	o.unreleased.Add(1)
	return &object.Derived{Body: made.Bytes(0, made.Size), Release: func() { o.unreleased.Add(-1) }}, nil
}

func readRange(ctx context.Context, source object.Original, r object.Range) ([]byte, error) {
	body, err := source.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func (o *owner) madeOf(source []byte, key object.Key) pattern.Object {
	size, _ := strconv.ParseInt(strings.TrimPrefix(key.Variant, "size:"), 10, 64)
	return pattern.Object{Key: "variant", Version: fmt.Sprintf("%x-%d", object.VersionOf(string(source), 0), o.edition), Size: size}
}

// current returns the variant that a job would make now.
func (o *owner) current(req *object.ReadRequest) pattern.Object {
	return o.madeOf(o.source.Bytes(0, o.source.Size), req.Key)
}

// before adds a step to the beginning of each job. Its error ends the job.
func (o *owner) before(step func(context.Context, object.Original) error) {
	rest := o.derive
	o.derive = func(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
		if err := step(ctx, source); err != nil {
			return nil, err
		}
		return rest(ctx, key, source)
	}
}

// gives makes each job return a result without reading the source.
func (o *owner) gives(d object.Derived) {
	o.derive = func(context.Context, object.Key, object.Original) (*object.Derived, error) { return &d, nil }
}

// hold makes jobs wait until proceed is called.
func (o *owner) hold() (proceed func()) {
	open := make(chan struct{})
	o.before(func(ctx context.Context, _ object.Original) error {
		select {
		case <-open:
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	return func() {
		close(open)
		synctest.Wait()
	}
}

// startedJob is what the Deriver has got for a job.
type startedJob struct {
	context.Context
	onQueued func(waits bool)
}

// startedJobs returns the jobs so far.
func (o *owner) startedJobs() []startedJob {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.jobs)
}

func (o *owner) expectJobs(want int) {
	o.t.Helper()
	expect(o.t, "jobs", len(o.startedJobs()), want)
}

// variant returns a request for the whole variant of a size.
func variant(size int64) *object.ReadRequest {
	key := sourceKey
	key.Variant = fmt.Sprint("size:", size)
	return &object.ReadRequest{Key: key}
}

func withControl(req *object.ReadRequest, c *object.CacheControl) *object.ReadRequest {
	with := *req
	with.CacheControl = c
	return &with
}

func ranged(req *object.ReadRequest, first, last int64) *object.ReadRequest {
	with := *req
	with.Range = object.Range{Kind: object.FromTo, First: first, Last: last}
	return &with
}

func transient(req *object.ReadRequest) *object.ReadRequest {
	with := *req
	with.Transient = true
	return &with
}

// result is a read that has ended.
type result struct {
	*object.Result
	body []byte
	err  error
}

func (o *owner) readWithin(ctx context.Context, req *object.ReadRequest) (r result) {
	if r.Result, r.err = o.Open(ctx, o.bucket, new(*req)); r.err == nil && r.Body != nil {
		r.body, r.err = io.ReadAll(r.Body)
		r.CloseBody()
	}
	return r
}

func (o *owner) read(req *object.ReadRequest) result { return o.readWithin(o.t.Context(), req) }

// start begins a read, and returns when all goroutines are blocked.
func (o *owner) start(ctx context.Context, req *object.ReadRequest) <-chan result {
	ended := make(chan result, 1)
	go func() { ended <- o.readWithin(ctx, req) }()
	synctest.Wait()
	return ended
}

// get reads a variant, which must have the outcome, and the bytes that a job would make now.
func (o *owner) get(req *object.ReadRequest, want object.Outcome) result {
	o.t.Helper()
	r := o.read(req)
	r.has(o.t, o.current(req), req.Range)
	expect(o.t, "the outcome", r.Outcome, want)
	return r
}

// makeAhead asks for a variant without a reader, and returns when all goroutines are blocked.
func (o *owner) makeAhead(req *object.ReadRequest) error {
	defer synctest.Wait()
	return o.MakeAhead(o.bucket, req.Key)
}

func (o *owner) expectStored(req *object.ReadRequest, want bool) {
	o.t.Helper()
	_, isOnDisk := o.Store.Info(req.Key)
	_, isHot := o.Store.Hot(req.Key)
	expect(o.t, "the variant is stored", isOnDisk || isHot, want)
}

// has ends the test unless the read has got exactly a range of an object.
func (r result) has(t *testing.T, want pattern.Object, part object.Range) {
	t.Helper()
	from, to, err := part.Resolve(want.Size)
	testkit.Must(t, r.err, err)
	if err := want.Check(r.body, from); err != nil || int64(len(r.body)) != to-from {
		t.Fatalf("got %d bytes (%v), want the bytes %d to %d of %+v", len(r.body), err, from, to, want)
	}
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func expectError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got the error %v, want %v", got, want)
	}
}

func expectRefusal(t *testing.T, got error, status int) {
	t.Helper()
	if refusal, ok := errors.AsType[*object.DeriveError](got); !ok || refusal.Status != status {
		t.Errorf("got the error %v, want a refusal with the status %d", got, status)
	}
}
