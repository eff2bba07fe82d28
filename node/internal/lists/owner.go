package lists

import (
	"context"
	"io"
	"strings"

	"rookery/internal/object"
	"rookery/node/internal/buckets"
)

// Owners reads cached lists from other nodes. node.ListOwners documents the method.
type Owners interface {
	OpenList(ctx context.Context, node string, q object.Query, onlyIfCached bool) (*object.Result, error)
}

// owner returns the node that fetches a list on behalf of the cluster, or of this zone. It returns "" if this node
// fetches the list itself. This node always fetches the list itself if the query's key has a Variant, because the
// protocol between nodes cannot express such a query.
func (l *Cache) owner(b *buckets.Bucket, q *object.Query) string {
	if l.o.Owners == nil || b.Lists == 0 || !q.IsList() || q.Key.Variant != "" {
		return ""
	}
	page := q.Key
	page.Name = strings.Join([]string{q.List.Prefix, q.List.After, q.List.Token}, "\x00")
	if owners := l.Rings.Owners(page, 0, 0); len(owners) > 0 && owners[0] != l.Name {
		return owners[0]
	}
	return ""
}

// ownerFetch is a running request to the node that owns a list. Later clients with the same query wait for the request
// to finish, and then read the list from this node's cache. cache.Loading cannot be used to share the request, because
// the document is reference-counted: the first client gets a reference, and must release it.
type ownerFetch struct {
	done   chan struct{}
	result object.Result // the owner's result, without its body; set before done is closed
}

// readFromOwner returns the list from its owner. It returns nil if the owner has no list that the client may use, and
// the caller then asks S3. This node must have had a lease when the client arrived.
func (l *Cache) readFromOwner(
	ctx context.Context, b *buckets.Bucket, q *object.Query, control *object.CacheControl, owner string,
) *object.Result {
	sentNoCache := control != nil && control.NoCache
	if sentNoCache || l.Gate.Enter() != nil {
		return nil
	}
	defer l.Gate.Leave()
	arrival, arrived := l.purges.PurgeIndex(), l.Now()
	d, res := l.shareOwnerFetch(ctx, q, control, owner)
	if d == nil {
		return nil
	}
	// The owner may have fetched the list before it had applied all purges. The list only has to reflect the purges
	// that this node had applied when the client arrived. So accept the list if the owner had applied those purges, or
	// if no purge that the owner had missed affects the list's prefix.
	hasAppliedAll := d.purgeIndex.Council == arrival.Council && d.purgeIndex.Applied >= arrival.Applied
	isAlive := hasAppliedAll || l.purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, d.purgeIndex)
	life := listLifetime(b, d)
	if !isAlive || life.For(max(0, arrived.Sub(d.Validated)), control) != object.UseFresh {
		d.release()
		return nil
	}
	res.TTL = life.Fresh - l.Now().Sub(d.Validated)
	return documentResult(d, res)
}

// shareOwnerFetch calls fetchFromOwner once for all concurrent clients with the same query.
func (l *Cache) shareOwnerFetch(
	ctx context.Context, q *object.Query, control *object.CacheControl, owner string,
) (*document, object.Result) {
	if control != nil && (control.OnlyIfCached || control.NoStore) {
		return l.fetchFromOwner(ctx, q, owner, true)
	}
	f := &ownerFetch{done: make(chan struct{})}
	if running, joined := l.ownerFetches.LoadOrStore(*q, f); joined {
		return l.awaitOwnerFetch(ctx, q, running.(*ownerFetch))
	}
	defer close(f.done)
	defer l.ownerFetches.Delete(*q)
	d, res := l.fetchFromOwner(ctx, q, owner, false)
	if d != nil {
		l.documents.cache(*q, d)
	}
	f.result = res
	return d, res
}

func (l *Cache) awaitOwnerFetch(ctx context.Context, q *object.Query, f *ownerFetch) (*document, object.Result) {
	select {
	case <-f.done:
	case <-ctx.Done():
	}
	if ctx.Err() != nil || f.result.Source != object.SourcePeer {
		return nil, object.Result{}
	}
	res := f.result
	res.Collapsed = res.Outcome == object.Miss
	return l.documents.get(*q, l.purges), res
}

// fetchFromOwner requests a list from its owner. It returns the list, which the caller releases, and a result that says
// where the list came from. The list is nil after any failure.
func (l *Cache) fetchFromOwner(
	ctx context.Context, q *object.Query, owner string, onlyIfCached bool,
) (*document, object.Result) {
	res, err := l.o.Owners.OpenList(ctx, owner, *q, onlyIfCached)
	if err != nil {
		l.o.Remote.CountFailure(ctx, err)
		return nil, object.Result{}
	}
	defer res.Body.Close()
	d, err := l.readList(ctx, q, res)
	if err != nil {
		l.Log.Debug("reading a list from its owner failed", "owner", owner, "err", err)
		return nil, object.Result{}
	}
	from := object.Result{
		Source: object.SourcePeer, Owner: owner, OwnerSource: object.SourceHot, Outcome: res.Outcome,
		Collapsed: res.Collapsed,
	}
	if res.Outcome != object.Hit {
		from.OwnerSource, from.Stored = object.SourceOrigin, true
	}
	return d, from
}

// readList reads the body of an owner's result. Memory is reserved only after the owner has responded. Otherwise two
// nodes could deadlock, each holding all its memory while it waits for the other.
func (l *Cache) readList(ctx context.Context, q *object.Query, res *object.Result) (*document, error) {
	reserved, err := l.documents.reserve(ctx, q)
	if err != nil {
		return nil, err
	}
	list := &object.Document{
		Text: make([]byte, res.Length), Header: res.Info.Header,
		Validated: res.Info.Validated, Replica: res.Info.Replica,
	}
	if _, err := io.ReadFull(res.Body, list.Text); err != nil {
		l.documents.budget.Release(q.Key.Bucket, reserved)
		return nil, err
	}
	return l.documents.add(q.Key.Bucket, list, res.Info.PurgeIndex, reserved)
}
