// Package lists answers queries to S3: lists of names, and documents about one object. Clients with the same query
// share one request (queryfetch.go). A list may be cached (documents.go), and then its owner fetches it for all nodes
// (owner.go). No read may return an older version than a list has shown (compare.go), or in some buckets an
// object that a list lacks (complete.go). Lists also show writers that bypass the cluster (newnames.go).
package lists

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/copies"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/validity"
)

// Announcer passes lists to the other nodes, as node.Announcer describes.
type Announcer interface {
	Announce(ctx context.Context, l *object.Listing)
}

// Options are the arguments of New.
type Options struct {
	Validity *validity.Rules
	Entries  *entries.Cache
	Remote   *remote.Nodes
	Copies   *copies.Set
	// MarkFetches records an entry in the requests to S3 for its key, whose responses may be older than the list.
	MarkFetches func(key object.Key, e *object.ListEntry)
	// Changed is node.Options.Changed, and not nil.
	Changed   func(key object.Key, old object.Version)
	Announcer Announcer // nil for a single node
	Owners    Owners    // nil: this node fetches all its lists itself
	// Bytes limits the memory of documents. Half of it is for cached lists. 0 means no limit, and no cached lists.
	Bytes int64
}

// Cache answers queries. It may cache a list of names, or read it from its owner. Other documents are only
// shared between concurrent clients. Safe for concurrent use.
type Cache struct {
	host.Host
	o         Options
	purges    *purge.State
	documents *documents
	complete  *completeLists
	former    *formerPages

	// ownerFetches are the requests to the owners of lists: object.Query → *ownerFetch.
	ownerFetches sync.Map
	// pending are the lists that wait for their comparison. mu is held while they are replaced.
	pending atomic.Pointer[[]*pendingList]

	mu sync.Mutex // also guards the fields of queryFetch that say so
	// fetches are the queries to S3 that a client may join or must wait for.
	fetches map[object.Query]*queryFetch
}

// New returns an empty cache.
func New(h host.Host, o Options) *Cache {
	l := &Cache{
		Host: h, o: o, purges: o.Validity.Purges, documents: newDocuments(o.Bytes, h.Metrics),
		complete: newCompleteLists(), former: newFormerPages(), fetches: make(map[object.Query]*queryFetch),
	}
	l.pending.Store(new([]*pendingList))
	return l
}

// Bytes returns the memory that documents use.
func (l *Cache) Bytes() int64 { return l.documents.budget.Held() }

// Query returns a document from this node's cache, from the list's owner, or from S3. control may be nil.
func (l *Cache) Query(
	ctx context.Context, b *buckets.Bucket, q *object.Query, control *object.CacheControl,
) (*object.Result, error) {
	return l.query(ctx, b, q, control, queryPath{owner: l.owner(b, q)})
}

// OwnQuery is Query for this node's own work. It never asks the list's owner, which would take it for a client's list.
func (l *Cache) OwnQuery(
	ctx context.Context, b *buckets.Bucket, q *object.Query, control *object.CacheControl,
) (*object.Result, error) {
	return l.query(ctx, b, q, control, queryPath{isOwn: true})
}

// QueryAsOwner is Query for another node. It never asks a third node.
func (l *Cache) QueryAsOwner(
	ctx context.Context, b *buckets.Bucket, q *object.Query, onlyIfCached bool,
) (*object.Result, error) {
	control := &object.CacheControl{OnlyIfCached: onlyIfCached, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	return l.query(ctx, b, q, control, queryPath{})
}

// queryPath says for whom a query is, and which node may answer it.
type queryPath struct {
	isOwn bool   // no client waits for it
	owner string // "" if no other node is asked
}

// query tries this node's cache, then the owner if the path has one, and then S3.
func (l *Cache) query(
	ctx context.Context, b *buckets.Bucket, q *object.Query, control *object.CacheControl, path queryPath,
) (*object.Result, error) {
	if l.isPending(q) {
		control = control.WithNoCache()
	}
	isCacheable := q.IsList() && b.Lists > 0
	need := queryNeed{cache: isCacheable && (control == nil || !control.NoStore), isOwn: path.isOwn}
	if isCacheable && l.o.Validity.IsLeased(q.Key) {
		res := l.cachedList(ctx, b, q, control)
		if res == nil && path.owner != "" {
			res = l.readFromOwner(ctx, b, q, control, path.owner)
		}
		if res != nil {
			return res, nil
		}
		if !control.Strict() {
			need.maxAge = b.Lists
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
		res.Outcome, res.Stored, res.TTL = object.Miss, need.cache, listLifetime(b, d).Fresh-l.Now().Sub(d.Validated)
	}
	return documentResult(d, res), nil
}

// cachedList returns a list from this node's memory, or nil. The caller has checked the lease.
func (l *Cache) cachedList(
	ctx context.Context, b *buckets.Bucket, q *object.Query, control *object.CacheControl,
) *object.Result {
	isFresh := func(d *document) bool {
		return listLifetime(b, d).For(l.Now().Sub(d.Validated), control) == object.UseFresh
	}
	d := l.documents.get(*q, l.purges)
	if d == nil {
		if p, ok := l.documents.findCompressed(*q, l.purges); ok && isFresh(p.document) {
			d = l.documents.decompress(ctx, *q, p)
		}
	}
	if d == nil {
		return nil
	}
	if !isFresh(d) {
		d.release()
		return nil
	}
	ttl := listLifetime(b, d).Fresh - l.Now().Sub(d.Validated)
	return documentResult(d, object.Result{Source: object.SourceHot, Outcome: object.Hit, TTL: ttl})
}

// isPending reports whether a write through this node, whose purge is not complete, affects a query.
func (l *Cache) isPending(q *object.Query) bool {
	if q.IsList() {
		return l.purges.IsListPending(q.Key.Bucket, q.List.Prefix)
	}
	return l.purges.IsPending(q.Key)
}

// listLifetime returns how long a list may be used. A replica's data may be outdated.
func listLifetime(b *buckets.Bucket, d *document) *object.Lifetime {
	life := object.Lifetime{Strict: true, Fresh: b.Lists}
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
	isOwn  bool // the client is this node itself
}
