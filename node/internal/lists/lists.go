package lists

import (
	"bytes"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
)

// Node is what a Cache needs from its node. Safe for concurrent use.
type Node interface {
	// IsLeased reports whether the node may use what it has cached of the key's bucket without asking S3.
	IsLeased(key object.Key) bool
	// Announce applies a list on all nodes. It returns when a client may get the list.
	Announce(l *object.Listing)
	// OwnerOf returns the name of a key's owner, or "" if that is this node.
	OwnerOf(key object.Key) string
	// FailedOwner counts the error of a request to an owner.
	FailedOwner(ctx context.Context, err error)
}

// Origin sends one query to S3.
type Origin interface {
	Query(ctx context.Context, q object.Query) (*object.Document, error)
}

// Bucket is what a query needs of the bucket that its read began with.
type Bucket struct {
	Origin  Origin
	Retries *flight.Retries
	TTL     time.Duration // of a list of names; 0 means that lists are not cached
}

// Options are the arguments of New.
type Options struct {
	Node    Node
	Context context.Context // its end stops all queries
	Purges  *purge.State
	Gate    *flight.Gate
	Owners  Owners // nil: this node fetches all its lists itself
	// Bytes limits the memory of documents. Half of it is for cached lists. 0 means no limit, and no cached lists.
	Bytes   int64
	Now     func() time.Time
	Log     *slog.Logger
	Metrics *metrics.Set
}

// Cache answers queries. It may cache a list of names, or read it from its owner. Other documents are only
// shared between concurrent clients. Safe for concurrent use.
type Cache struct {
	node      Node
	purges    *purge.State
	gate      *flight.Gate
	owners    Owners
	documents *documents
	now       func() time.Time
	log       *slog.Logger

	ctx    context.Context // ends with Close; fetches use it
	cancel context.CancelFunc
	work   sync.WaitGroup

	// ownerFetches are the requests to the owners of lists: object.Query → *ownerFetch.
	ownerFetches sync.Map

	mu sync.Mutex // also guards the fields of queryFetch that say so
	// fetches are the queries to S3 that a client may join or must wait for.
	fetches map[object.Query]*queryFetch
}

// New returns an empty cache. The caller closes it.
func New(o Options) *Cache {
	l := &Cache{
		node: o.Node, purges: o.Purges, gate: o.Gate, owners: o.Owners, documents: newDocuments(o.Bytes, o.Metrics),
		now: o.Now, log: o.Log, fetches: make(map[object.Query]*queryFetch),
	}
	l.ctx, l.cancel = context.WithCancel(o.Context)
	return l
}

// Close stops all fetches from S3 and waits until they have ended.
func (l *Cache) Close() {
	l.mu.Lock() // goroutines start under mu, and only while ctx has not ended
	l.cancel()
	l.mu.Unlock()
	l.work.Wait()
}

// Bytes returns the memory that documents use.
func (l *Cache) Bytes() int64 { return l.documents.bytes.Load() }

// Query returns a document from this node's cache, from the list's owner, or from S3. control may be nil.
func (l *Cache) Query(
	ctx context.Context, b *Bucket, q *object.Query, control *object.CacheControl,
) (*object.Result, error) {
	return l.query(ctx, b, q, control, l.owner(b, q))
}

// QueryAsOwner is Query for another node. It never asks a third node.
func (l *Cache) QueryAsOwner(
	ctx context.Context, b *Bucket, q *object.Query, onlyIfCached bool,
) (*object.Result, error) {
	control := &object.CacheControl{OnlyIfCached: onlyIfCached, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	return l.query(ctx, b, q, control, "")
}

// query tries this node's cache, then the owner unless that is "", and then S3.
func (l *Cache) query(
	ctx context.Context, b *Bucket, q *object.Query, control *object.CacheControl, owner string,
) (*object.Result, error) {
	if l.isPending(q) {
		control = control.WithNoCache()
	}
	isCacheable := q.IsList() && b.TTL > 0
	need := queryNeed{cache: isCacheable && (control == nil || !control.NoStore)}
	if isCacheable && l.node.IsLeased(q.Key) {
		res := l.cachedList(b, q, control)
		if res == nil && owner != "" {
			res = l.readFromOwner(ctx, b, q, control, owner)
		}
		if res != nil {
			return res, nil
		}
		if !control.Strict() {
			need.maxAge = b.TTL
		}
	}
	if control != nil && control.OnlyIfCached {
		return nil, object.ErrNotHeld
	}
	d, joined, err := l.fetchDocument(ctx, b, q, need)
	if err != nil {
		return nil, err
	}
	res := object.Result{Source: object.SourceOrigin, Outcome: object.Bypass, Collapsed: joined}
	if isCacheable {
		res.Outcome, res.Stored, res.TTL = object.Miss, need.cache, listLifetime(b, d).Fresh-l.now().Sub(d.Validated)
	}
	return documentResult(d, res), nil
}

// cachedList returns a list from this node's memory, or nil. The caller has checked the lease.
func (l *Cache) cachedList(b *Bucket, q *object.Query, control *object.CacheControl) *object.Result {
	d := l.documents.get(*q, l.purges)
	if d == nil {
		return nil
	}
	life, age := listLifetime(b, d), l.now().Sub(d.Validated)
	if life.For(age, control) != object.UseFresh {
		d.release()
		return nil
	}
	return documentResult(d, object.Result{Source: object.SourceHot, Outcome: object.Hit, TTL: life.Fresh - age})
}

// isPending reports whether a write through this node, whose purge is not complete, affects a query.
func (l *Cache) isPending(q *object.Query) bool {
	if q.IsList() {
		return l.purges.IsListPending(q.Key.Bucket, q.List.Prefix)
	}
	return l.purges.IsPending(q.Key)
}

// listLifetime returns how long a list may be used. A replica's data may be outdated.
func listLifetime(b *Bucket, d *document) *object.Lifetime {
	life := object.Lifetime{Strict: true, Fresh: b.TTL}
	if d.Replica {
		life.Fresh = min(life.Fresh, object.ReplicaLifetime)
	}
	return &life
}

// documentResult completes a result with a document, and releases the document when the body is closed.
func documentResult(d *document, res object.Result) *object.Result {
	res.Info = object.Info{
		Header: d.Header, Validated: d.Validated, Size: int64(len(d.Text)), Note: d.purgeIndex, Replica: d.Replica,
	}
	res.Length = res.Info.Size
	body := &documentBody{release: sync.OnceFunc(d.release)}
	body.Reset(d.Text)
	res.Body = body
	return &res
}

// documentBody holds a reference to its document until it is closed.
type documentBody struct {
	bytes.Reader
	release func()
}

// Close implements io.Closer.
func (b *documentBody) Close() error {
	b.release()
	return nil
}

// queryNeed is what a client needs from a queryFetch.
type queryNeed struct {
	// maxAge is how long ago the query may have been sent, for clients of a node with a lease. 0
	// means that it must be sent after the client's request arrived.
	maxAge time.Duration
	cache  bool // the answer may be cached
}
