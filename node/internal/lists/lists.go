// Package lists answers queries to S3, which ask for a list of names or for an XML document about one object. Clients
// with the same query share one request (queryfetch.go). If a bucket caches lists (documents.go), each list has an
// owner node, which fetches the list for all nodes (owner.go).
//
// The package also keeps reads consistent with lists. Once a list has shown a version of an object, no read may return
// an older version (compare.go). In some buckets, no read may return an object that is missing from a list
// (completelists.go). Lists also reveal writes that bypass the cluster (newnames.go).
//
// Listings renew objects only in exclusive buckets. Cached listings and those of other replicas renew none. A request
// to S3 that a client shares with a node counts as the client's. So do the further pages that a hook with "hide" needs
// for a client's listing. A listed object with a cached 404 is revalidated.
//
// All nodes keep the same recent pages of listings, so a sender sends just the digest of a page that it keeps. A node
// that receives only a page's digest compares its kept copy of the page again, because it may have cached an older
// version since the last listing.
//
// A node drops all cached listings of a bucket when it cannot tell which keys have changed. That happens after a purge
// by tag, when the bucket becomes exclusive, when a writing node is lost, when purge marks are merged, and when the
// node catches up from a Raft snapshot.
//
// # Renewals
//
// mayRenew says why a listing renews objects only in an exclusive bucket. The listed storage class must match the
// cached one, and the object must have no tags, locks, restore, replication status, Expires or Age.
//
// # Direct writers and deletions
//
// To detect direct writers of an exclusive bucket, a node remembers about 200,000 listed keys. If the cluster has
// recently written a key itself, the alert RookeryOutsideWriter for that key comes up to ten minutes later. After a
// writing node has lost its lease, the alert does not come at all for 15 minutes.
//
// To notice deletions by lifecycle rules, a node remembers up to 400,000 keys. It invalidates a cached object that is
// missing from a listing, if that listing fits on one page.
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

// Announcer passes lists to the other nodes. node.Announcer documents the method.
type Announcer interface {
	Announce(ctx context.Context, l *object.Listing)
}

// Options are the arguments of New.
type Options struct {
	Validity *validity.Rules
	Entries  *entries.Cache
	Remote   *remote.Nodes
	Copies   *copies.Set
	// MarkFetches attaches a list entry to the running fetches of the key's info. S3's response to such a fetch may be
	// older than the list, so the fetch must compare its result with the entry.
	MarkFetches func(key object.Key, e *object.ListEntry)
	// Changed is the callback node.Options.Changed. It must not be nil.
	Changed func(key object.Key, old object.Version)
	// Replaced is called in place of Changed if a list shows other bytes for a cached object. It must not be nil.
	Replaced  func(key object.Key, old *object.Info)
	Announcer Announcer // sends lists to the other nodes; nil if there is only one node
	Owners    Owners    // reads lists from their owners; if nil, this node fetches all lists itself
	// Bytes limits the memory of documents. Cached lists may use half of it. 0 means that the memory is unlimited and
	// that no lists are cached.
	Bytes int64
}

// Cache answers queries to S3. A list of names may be cached, or be read from the node that owns the list. Other
// responses, such as an object's tags, are never cached; they are only shared between concurrent clients. Cache is safe
// for concurrent use.
type Cache struct {
	host.Host
	o         Options
	purges    *purge.State
	documents *documents
	complete  *completeLists
	former    *formerPages

	// ownerFetches holds the running requests to the nodes that own lists. It maps an object.Query to an *ownerFetch.
	ownerFetches sync.Map
	// pending holds the lists that wait to be compared with the cache. To change it, hold mu and replace the whole
	// slice.
	pending atomic.Pointer[[]*pendingList]

	mu sync.Mutex // also guards the fields of queryFetch that are listed under "Guarded by Cache.mu"
	// fetches holds the latest running fetch from S3 for each query. A new client either joins that fetch, or starts
	// another fetch that waits for it.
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

// OwnQuery is like Query, but for lists that this node needs for itself instead of for a client. It never asks the
// list's owner, because the owner would treat the request as if a client had sent it.
func (l *Cache) OwnQuery(
	ctx context.Context, b *buckets.Bucket, q *object.Query, control *object.CacheControl,
) (*object.Result, error) {
	return l.query(ctx, b, q, control, queryPath{isOwn: true})
}

// QueryAsOwner answers a query that another node has sent to this node. It never forwards the query to a third node.
func (l *Cache) QueryAsOwner(
	ctx context.Context, b *buckets.Bucket, q *object.Query, onlyIfCached bool,
) (*object.Result, error) {
	control := &object.CacheControl{OnlyIfCached: onlyIfCached, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	return l.query(ctx, b, q, control, queryPath{})
}

// queryPath says whether a query is for a client or for the node's own work, and which other node may be asked.
type queryPath struct {
	isOwn bool   // this node needs the result, and no client does
	owner string // "" if no other node is asked
}

// query answers a query from the first source that can: this node's cache, the node in path.owner (if set), or S3.
func (l *Cache) query(
	ctx context.Context, b *buckets.Bucket, q *object.Query, control *object.CacheControl, path queryPath,
) (*object.Result, error) {
	if l.isPending(q) {
		control = control.WithNoCache()
	}
	isCacheable := q.IsList() && b.Lists > 0
	need := queryNeed{cache: isCacheable && (control == nil || !control.NoStore), isOwn: path.isOwn}
	if isCacheable && l.mayServeCached(b, q) {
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

// mayServeCached reports whether this node gets all purges that would end a cached list.
func (l *Cache) mayServeCached(b *buckets.Bucket, q *object.Query) bool {
	return !b.HasFallenBack() && l.o.Validity.IsLeased(q.Key)
}

// cachedList returns a fresh list from this node's memory, or nil. The caller must have checked mayServeCached.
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

// isPending reports whether an unfinished write may affect a query's result. A write is unfinished if it went through
// this node and its purge is not complete yet.
func (l *Cache) isPending(q *object.Query) bool {
	if q.IsList() {
		return l.purges.IsListPending(q.Key.Bucket, q.List.Prefix)
	}
	return l.purges.IsPending(q.Key)
}

// listLifetime returns how long a list may be used. A list from a replica may be outdated, so its lifetime is capped.
func listLifetime(b *buckets.Bucket, d *document) *object.Lifetime {
	life := object.Lifetime{Strict: true, Fresh: b.Lists}
	if d.Replica {
		life.Fresh = min(life.Fresh, object.ReplicaLifetime)
	}
	return &life
}

// documentResult returns res with a document as its body. Closing the body releases the document.
func documentResult(d *document, res object.Result) *object.Result {
	res.Info = object.Info{
		Header: d.Header, Validated: d.Validated, Size: int64(len(d.Text)),
		PurgeIndex: d.purgeIndex, Replica: d.Replica,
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

// queryNeed holds a client's requirements for the shared request to S3 (a queryFetch) that answers its query.
type queryNeed struct {
	// maxAge lets the client share a request that was sent to S3 up to maxAge ago. It is set only if the node has a
	// lease. 0 means that the client may share only a request that is sent after the client has arrived.
	maxAge time.Duration
	cache  bool // S3's response may be cached
	isOwn  bool // the client is this node itself
}
