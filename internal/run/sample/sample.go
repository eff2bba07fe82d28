// Package sample compares some cached responses of followed buckets with S3, in the background. A store can lose events
// without a sign, and only a difference that no event explains shows such a loss. The sample is drawn from the
// responses that clients get, so the more often an old response is served, the sooner it is found.
//
// After some hits, the client's node reads the cached response again, so it can check an object of any owner. It
// compares that response with a HEAD or a listing directly from S3. If an object differs, and a GET shows the
// difference too, the node purges the object at once.
package sample

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/node"
)

const (
	// A bucket's next check needs leastHits further hits, plus up to spread at random, so that a client that reads in a
	// cycle has all its names checked. Checks are also at least leastPause apart.
	leastHits, spread = 50, 10
	leastPause        = time.Second
	// workers is how many checks run at once, and checkFor limits one of them.
	workers, checkFor = 4, 10 * time.Second
)

// Buckets are the node's configured buckets. Safe for concurrent use.
type Buckets interface {
	// IsFollowed reports whether a bucket has the profile followed, and its TTLs hold now.
	IsFollowed(bucket string) bool
	// Origin returns nil if a reload has removed the bucket.
	Origin(bucket string) node.Origin
	// PurgeIndex returns the node's position in the purge log.
	PurgeIndex() object.PurgeIndex
	// Changed gets an object whose cached version S3 no longer has, and the position at which its check began. The zero
	// version stands for a cached 404.
	Changed(ctx context.Context, key object.Key, old object.Version, since object.PurgeIndex)
	// ListChanged gets a list whose page with this purge index differs from S3's.
	ListChanged(q *object.Query, index object.PurgeIndex)
}

// Sampler draws and checks the sample of one node. Safe for concurrent use.
type Sampler struct {
	cache   *node.Node
	buckets Buckets
	checks  chan func(context.Context)
}

// New returns a Sampler, which checks nothing before Run.
func New(cache *node.Node, buckets Buckets) *Sampler {
	return &Sampler{cache: cache, buckets: buckets, checks: make(chan func(context.Context), workers)}
}

// Run checks the sample until ctx ends.
func (s *Sampler) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for range workers {
		running.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case check := <-s.checks:
					bounded, cancel := context.WithTimeout(ctx, checkFor)
					check(bounded)
					cancel()
				}
			}
		})
	}
}

// Observer returns the observer that draws the sample of one route.
func (s *Sampler) Observer() serve.Observer { return &drawer{sampler: s} }

// drawer counts a route's hits since its last check.
type drawer struct {
	sampler *Sampler
	hits    atomic.Int64
	last    atomic.Int64 // when the last check was drawn, in nanoseconds since 1970
}

// Done implements serve.Observer.
func (d *drawer) Done(e *serve.Event) {
	if !isHit(e) || d.hits.Add(1) < leastHits {
		return
	}
	last, now := d.last.Load(), time.Now().UnixNano()
	if time.Duration(now-last).Abs() < leastPause || !d.last.CompareAndSwap(last, now) {
		d.hits.Store(leastHits - spread) // the next few hits need not read the clock
		return
	}
	d.hits.Store(-rand.N[int64](spread))
	if d.sampler.buckets.IsFollowed(e.Key.Bucket) {
		d.sampler.add(e)
	}
}

// isHit reports whether a response was a cached object, a cached list or a cached 404.
func isHit(e *serve.Event) bool {
	if e.Refusal == nil {
		return e.Cached && e.Outcome == object.Hit
	}
	absent, ok := errors.AsType[*object.OriginError](e.Refusal)
	return ok && absent.Remembered > 0
}

// add queues the check of a hit, unless too many wait. The source stands in for a variant, and the object for a part.
func (s *Sampler) add(e *serve.Event) {
	var check func(context.Context)
	if e.Query != nil {
		q := e.Query.Clone()
		check = func(ctx context.Context) { s.checkList(ctx, q) }
	} else {
		key := object.Key{Bucket: e.Key.Bucket, Name: e.Key.Name, Version: e.Key.Version}.Clone()
		check = func(ctx context.Context) { s.checkObject(ctx, key) }
	}
	select {
	case s.checks <- check:
	default:
	}
}

var (
	onlyCached = &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	asCheck    = object.Attempt{Motive: &object.Motive{Cause: object.CauseCheck}}
)

// checkObject compares an object's cached version or 404 with S3's.
func (s *Sampler) checkObject(ctx context.Context, key object.Key) {
	req := &object.ReadRequest{Key: key, HeadOnly: true, AcceptsPartial: true, CacheControl: onlyCached}
	since := s.buckets.PurgeIndex()
	var info *object.Info
	res, err := s.cache.Open(ctx, req)
	if err == nil {
		info = &res.Info
	}
	cached, isKnown := versionOf(info, err)
	origin := s.buckets.Origin(key.Bucket)
	if !isKnown || origin == nil {
		return
	}
	differs := func(info *object.Info, err error) bool {
		current, isKnown := versionOf(info, err)
		return isKnown && current != cached
	}
	// A proxy in front of the store may mishandle HEADs, so a GET must show the difference too.
	if differs(origin.Head(ctx, req.Key, asCheck)) && differs(infoByGet(ctx, origin, req.Key)) {
		s.buckets.Changed(ctx, req.Key, cached, since)
	}
}

// infoByGet returns the info in the response to a GET, whose body it leaves unread.
func infoByGet(ctx context.Context, origin node.Origin, key object.Key) (*object.Info, error) {
	got, err := origin.Get(ctx, object.Fetch{Key: key}, asCheck)
	if err != nil {
		return nil, err
	}
	got.Body.Close()
	return got.Info, nil
}

// versionOf returns the version in a response, which is zero for a 404. isKnown is false if the response proves
// nothing: it is another error, lacks a strong ETag, or comes from a replica that may lag.
func versionOf(info *object.Info, err error) (v object.Version, isKnown bool) {
	if err == nil {
		return info.Version, info.Strong() && !info.Replica
	}
	refused, ok := errors.AsType[*object.OriginError](err)
	return v, ok && refused.Status == http.StatusNotFound && !refused.Replica
}

// listedField matches the parts of a list that change only with an event. A storage class, for example, needs none.
var listedField = regexp.MustCompile(`<(?:Key|ETag|Prefix)>[^<]*`)

// checkList compares a cached page with S3's.
func (s *Sampler) checkList(ctx context.Context, q object.Query) {
	res, err := s.cache.OwnQuery(ctx, q, onlyCached)
	if err != nil {
		return
	}
	cached, _ := io.ReadAll(res.Body) // the page is in memory
	res.CloseBody()
	origin := s.buckets.Origin(q.Key.Bucket)
	if res.Info.Replica || origin == nil {
		return
	}
	q.Key = s.cache.WithOriginID(q.Key)
	current, err := origin.Query(ctx, q, asCheck)
	if err != nil || current.Replica {
		return
	}
	if !slices.EqualFunc(listedField.FindAll(cached, -1), listedField.FindAll(current.Text, -1), bytes.Equal) {
		s.buckets.ListChanged(&q, res.Info.PurgeIndex)
	}
}
