package mirror_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"go.uber.org/goleak"

	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin"
	"rookery/internal/origin/hub"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	bucket     = "hf"
	repo       = "models/o/m"
	otherRepo  = "models/o/n"
	mainBranch = repo + "/refs/main"
	refresh    = time.Minute
	largeBytes = 256<<10 + 1 // the smallest file that is only stored at its home
)

var (
	config                = hubtest.File{Text: `{"layers":1}`}
	newConfig             = hubtest.File{Text: `{"layers":2}`}
	weights, otherWeights = hubtest.Large("1", largeBytes), hubtest.Large("2", largeBytes)

	model     = hubtest.Files{"config.json": config, "model.bin": weights}
	retrained = hubtest.Files{"config.json": config, "model.bin": otherWeights}
)

func file(commit, path string) string        { return repo + "/files/" + commit + "/" + path }
func document(commit, subject string) string { return repo + "/api/" + commit + "/" + subject }
func firstPage(commit string) string         { return document(commit, "tree?recursive=true") }
func key(name string) object.Key             { return object.Key{Bucket: bucket, Name: name} }

// site is a mirror between a fake cache and a Hub in memory, in a bubble.
type site struct {
	*mirror.Mirror
	t       *testing.T
	hub     *hubtest.Hub
	cache   *cache
	host    *mirror.Host
	origin  *origin.Origin
	stop    func()
	commits map[string]hubtest.Files
}

// withSite runs a test in a bubble. The node has a lease.
func withSite(t *testing.T, test func(*testing.T, *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { elapse(time.Minute) }) // closed connections end after a delay
		network, log := memnet.New(), slog.New(slog.DiscardHandler)
		s := &site{
			t: t, hub: hubtest.StartOn(t, network.Listen("127.0.0.1:0"), network.Listen("127.0.0.2:0")),
			cache:   &cache{purges: purge.NewState(), objects: map[object.Key]cached{}},
			commits: map[string]hubtest.Files{},
		}
		s.cache.purges.Join([16]byte{1})
		s.cache.purges.Grant([16]byte{1}, time.Now(), hubname.Year)
		dialect, err := hub.New(hub.Options{
			Endpoint: s.hub.URL, Token: hubtest.Token, Refresh: refresh, Timeout: time.Minute, Log: log, Now: time.Now,
		})
		testkit.Must(t, err)
		s.origin, err = origin.Open(t.Context(), origin.Protection{Breaker: origin.Breaker{FailureThreshold: 1000}}, origin.Options{
			Name: bucket, Bucket: bucket, Region: "none", Endpoint: s.hub.URL, Anonymous: true, PathStyle: true,
			Dialect: dialect, Dial: network.Dial,
		})
		testkit.Must(t, err)
		t.Cleanup(s.origin.Close)
		s.host = &mirror.Host{
			Cache: s.cache, Inventory: inventory{s.cache}, Purges: s.cache.purges, Purge: s.cache.order, Log: log, Metrics: metrics.NewSet(),
		}
		s.configure(mirror.Options{})
		s.stop = s.host.Start()
		t.Cleanup(s.stop)
		test(t, s)
	})
}

// forRules runs a subtest with its own site for each row of a table.
func forRules[Row any](t *testing.T, rules map[string]Row, test func(*testing.T, *site, Row)) {
	t.Helper()
	for name, row := range rules {
		t.Run(name, func(t *testing.T) { withSite(t, func(t *testing.T, s *site) { test(t, s, row) }) })
	}
}

// elapse lets simulated time pass.
func elapse(d time.Duration) { time.Sleep(d) }

// configure replaces the mirror, as a reload does. The cache stays.
func (s *site) configure(o mirror.Options) {
	o.Bucket, o.Refresh = bucket, refresh
	s.Mirror = mirror.New(s.host, s.origin, o)
	s.cache.origin = s.Origin
}

// commit moves the repository's main branch.
func (s *site) commit(files hubtest.Files) string {
	commit := s.hub.Commit(repo, "main", files)
	s.commits[commit] = files
	return commit
}

func (s *site) purge(kind purge.Kind, name string) {
	_ = s.cache.order(s.t.Context(), purge.Order{Scopes: []purge.Scope{{Kind: kind, Bucket: bucket, Name: name}}}, 0)
}

func anyRequest(hubtest.Request) bool { return true }
func forCDN(r hubtest.Request) bool   { return r.IsForCDN }

func about(part string) func(hubtest.Request) bool {
	return func(r hubtest.Request) bool { return strings.Contains(r.Target, part) }
}

// fail makes the Hub and its CDN answer some requests with a 500.
func (s *site) fail(some func(hubtest.Request) bool) {
	s.hub.Intercept(func(w http.ResponseWriter, r hubtest.Request) bool {
		fails := some(r)
		if fails {
			w.WriteHeader(http.StatusInternalServerError)
		}
		return fails
	})
}

// delay makes the Hub and its CDN answer some requests late.
func (s *site) delay(some func(hubtest.Request) bool, d time.Duration) {
	s.hub.Intercept(func(_ http.ResponseWriter, r hubtest.Request) bool {
		if some(r) {
			elapse(d)
		}
		return false
	})
}

// asksHub reports whether the Hub or its CDN gets a request for content during a call.
func (s *site) asksHub(call func()) bool {
	isForContent := func(r hubtest.Request) bool { return !strings.HasSuffix(r.Target, "/auth-check") }
	before := s.hub.Count(isForContent)
	call()
	return s.hub.Count(isForContent) > before
}

// fetched returns how many bytes the CDN sends during a call.
func (s *site) fetched(call func()) int64 {
	before := s.hub.CDNBytes()
	call()
	return s.hub.CDNBytes() - before
}

func (s *site) count(metric, label string) uint64 {
	return s.host.Metrics.GetOrCreateCounter(fmt.Sprintf("%s{bucket=%q,%s}", metric, bucket, label)).Get()
}

// result is a read that has ended.
type result struct {
	*object.Result
	body []byte
}

func (s *site) try(req object.ReadRequest) (r result, err error) {
	if r.Result, err = s.Reader.Open(s.t.Context(), s.cache, &req); err == nil && r.Body != nil {
		r.body, err = io.ReadAll(r.Body)
		r.CloseBody()
	}
	return r, err
}

// read reads an object as a client. It may be one that stands for a refusal.
func (s *site) read(name string) result {
	s.t.Helper()
	r, err := s.try(object.ReadRequest{Key: key(name)})
	testkit.Must(s.t, err)
	return r
}

// refusal returns the refusal that the object stands for, or the zero value.
func (r result) refusal() hubname.Refusal {
	if refusal := hubname.RefusalOf(&r.Info); refusal != nil {
		return *refusal
	}
	return hubname.Refusal{}
}

func (s *site) expectFile(name string, want hubtest.File) {
	s.t.Helper()
	all, _ := io.ReadAll(want.Open())
	if r := s.read(name); !bytes.Equal(r.body, all) {
		s.t.Fatalf("%s: got %d other bytes (%+v), want the file's %d", name, len(r.body), r.refusal(), len(all))
	}
}

// download reads some files of a commit, or all of them.
func (s *site) download(commit string, paths ...string) {
	s.t.Helper()
	files := s.commits[commit]
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if len(paths) == 0 || slices.Contains(paths, path) {
			s.expectFile(file(commit, path), files[path])
		}
	}
}

// readTree reads all pages of a commit's tree.
func (s *site) readTree(commit string) {
	s.t.Helper()
	for query := "recursive=true"; query != ""; {
		query = s.read(document(commit, "tree?"+query)).Info.Get(hubname.NextField)
	}
}

// expectBranch checks the commit that the main branch announces.
func (s *site) expectBranch(want string) result {
	s.t.Helper()
	r := s.read(mainBranch)
	if string(r.body) != want || r.Info.Get(hubname.CommitField) != want {
		s.t.Fatalf("the branch announces %q (%+v), want %s", r.body, r.refusal(), want)
	}
	return r
}

// use makes a commit, which a client then finds at the branch and downloads.
func (s *site) use(files hubtest.Files, paths ...string) (commit string) {
	s.t.Helper()
	commit = s.announce(files)
	s.download(commit, paths...)
	return commit
}

// announce makes a commit, which a client then finds at the branch.
func (s *site) announce(files hubtest.Files) (commit string) {
	s.t.Helper()
	commit = s.commit(files)
	elapse(refresh)
	s.expectBranch(commit)
	return commit
}

// outage makes the Hub fail, and lets the branch expire.
func (s *site) outage() {
	s.fail(anyRequest)
	elapse(refresh)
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

// cache implements mirror.Cache. It follows lifetimes and purges, and serves a stale object while its origin fails.
type cache struct {
	origin   *mirror.Origin
	purges   *purge.State
	originID uint64

	mu      sync.Mutex
	objects map[object.Key]cached
	kinds   []object.RequestKind // of the reads
}

type cached struct {
	info object.Info
	body []byte // the object's first bytes, or a memo's text
}

func (o cached) isWhole() bool { return int64(len(o.body)) == o.info.Size }

func (c *cache) order(_ context.Context, o purge.Order, _ time.Duration) error {
	c.purges.Apply(c.purges.PurgeIndex().Applied+1, &o)
	return nil
}

func (c *cache) get(k object.Key) (cached, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o, ok := c.objects[k]; ok && c.purges.Judge(k, nil, o.info.PurgeIndex) != purge.Dead {
		return o, true
	}
	return cached{}, false
}

func (c *cache) put(k object.Key, o cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.objects[k] = o
}

// has reports whether all bytes of an object are stored under its own name.
func (c *cache) has(name string) bool {
	o, ok := c.get(key(name))
	return ok && o.isWhole()
}

// edit changes a stored object.
func (c *cache) edit(name string, change func(*cached)) {
	o, _ := c.get(key(name))
	o.info.Header = slices.Clone(o.info.Header)
	change(&o)
	c.put(key(name), o)
}

// evict leaves only the info and the first bytes of an object.
func (c *cache) evict(name string, left int) {
	c.edit(name, func(o *cached) { o.body = o.body[:left] })
}

// age makes an object older.
func (c *cache) age(name string, by time.Duration) {
	c.edit(name, func(o *cached) { o.info.Validated = o.info.Validated.Add(-by) })
}

func (c *cache) setField(name, field, value string) {
	c.edit(name, func(o *cached) {
		o.info.Header = slices.DeleteFunc(o.info.Header, func(f object.Field) bool { return f.Name == field })
		o.info.Header = append(o.info.Header, object.Field{Name: field, Value: value})
	})
}

func (c *cache) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	req.Key.OriginID = c.originID
	c.mu.Lock()
	c.kinds = append(c.kinds, req.Priority.Kind())
	c.mu.Unlock()
	o, ok := c.get(req.Key)
	life, outcome := object.Freshness{}.Lifetime(&o.info), object.Hit
	isEnough := ok && (req.HeadOnly || o.isWhole())
	isValid := ok && life.For(time.Since(o.info.Validated), req.CacheControl) != object.UseNot
	if !isValid || !isEnough {
		fetched, err := c.fetch(ctx, req, o, isValid)
		switch {
		case err == nil:
			o, outcome = fetched, object.Miss
		case isEnough && ctx.Err() == nil:
			outcome = object.Stale
		default:
			return nil, err
		}
	}
	res := &object.Result{Info: o.info, Outcome: outcome}
	if req.HeadOnly {
		return res, nil
	}
	from, to, err := req.Range.Resolve(o.info.Size)
	if err != nil {
		return nil, err
	}
	res.SetBytes(from, o.body[from:to])
	return res, nil
}

// fetch gets and stores the info for a HEAD, the bytes for a valid info, or else the whole object.
func (c *cache) fetch(ctx context.Context, req *object.ReadRequest, old cached, isValid bool) (o cached, err error) {
	o, index := old, c.purges.PurgeIndex()
	switch {
	case req.HeadOnly:
		info, err := c.origin.Head(ctx, req.Key, object.Attempt{})
		if err != nil {
			return o, err
		}
		if o.info = *info; info.Version != old.info.Version {
			o.body = nil
		}
	case isValid:
		o, err = c.fetchBody(ctx, object.Fetch{Key: req.Key, To: old.info.Size, IfMatch: old.info.ETag})
		o.info = old.info
	case old.isWhole():
		if o, err = c.fetchBody(ctx, object.Fetch{Key: req.Key, IfNoneMatch: old.info.ETag}); errors.Is(err, object.ErrNotModified) {
			o, err = old, nil
			o.info.Validated = time.Now()
		}
	default:
		o, err = c.fetchBody(ctx, object.Fetch{Key: req.Key})
	}
	if err == nil {
		o.info.PurgeIndex = index
		c.put(req.Key, o)
	}
	return o, err
}

func (c *cache) fetchBody(ctx context.Context, f object.Fetch) (o cached, err error) {
	fetched, err := c.origin.Get(ctx, f, object.Attempt{})
	if err != nil {
		return o, err
	}
	defer fetched.Body.Close()
	if fetched.Info != nil {
		o.info = *fetched.Info
	}
	o.body, err = io.ReadAll(fetched.Body)
	return o, err
}

// inventory implements mirror.Inventory.
type inventory struct{ cache *cache }

func (v inventory) Info(_ context.Context, k object.Key) *object.Info {
	if o, ok := v.cache.get(k); ok {
		return &o.info
	}
	return nil
}

func (v inventory) Has(_ context.Context, k object.Key, info *object.Info, _, to int64) bool {
	o, ok := v.cache.get(k)
	return ok && o.info.Version == info.Version && to <= int64(len(o.body))
}

func (v inventory) Open(ctx context.Context, k object.Key, info *object.Info, from, to int64) io.ReadCloser {
	if !v.Has(ctx, k, info, from, to) {
		return io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))
	}
	o, _ := v.cache.get(k)
	return io.NopCloser(bytes.NewReader(o.body[from:to]))
}

func (v inventory) Memo(_ context.Context, k object.Key) string {
	o, _ := v.cache.get(k)
	return string(o.body)
}

func (v inventory) PutMemo(_ context.Context, k object.Key, text string) error {
	v.cache.put(k, cached{object.Info{PurgeIndex: v.cache.purges.PurgeIndex()}, []byte(text)})
	return nil
}
