package node

import (
	"bytes"
	"context"
	"sync"
	"time"

	"rookery/internal/object"
)

// Query returns a document from S3: a list of names, or data about one object. Clients that send the
// same query at the same time share the answer. If the bucket allows it, lists are cached, and their
// owner fetches them for all nodes. A cached list is only used under a lease, and until a purge
// covers a name with its prefix.
//
// The errors are those of Open.
func (s *Buckets) Query(ctx context.Context, q object.Query, wish *object.Wish) (*object.Answer, error) {
	a, err := s.ownQuery(ctx, q, wish)
	if err == nil {
		s.configured(q.Key.Bucket).count.document(a)
	}
	return a, err
}

func (s *Buckets) ownQuery(ctx context.Context, q object.Query, wish *object.Wish) (*object.Answer, error) {
	b := s.configured(q.Key.Bucket)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	q.Key.Place = b.Place
	return s.node.query(ctx, b, &q, wish, s.node.listOwner(b, &q))
}

// Query is Buckets.Query for the buckets in use.
func (n *Node) Query(ctx context.Context, q object.Query, wish *object.Wish) (*object.Answer, error) {
	return n.buckets.Load().Query(ctx, q, wish)
}

// OwnQuery is Query for the node's own work, such as prewarming. The metrics do not count it as a client's query.
func (n *Node) OwnQuery(ctx context.Context, q object.Query, wish *object.Wish) (*object.Answer, error) {
	return n.buckets.Load().ownQuery(ctx, q, wish)
}

// query tries this node's cache, then the owner unless that is this node, and then S3.
func (n *Node) query(ctx context.Context, b *bucket, q *object.Query, wish *object.Wish, owner string) (*object.Answer, error) {
	if n.isPending(q) {
		wish = withNoCache(wish)
	}
	isCacheable := q.IsList() && b.Lists > 0
	w := queryNeed{cache: isCacheable && (wish == nil || !wish.NoStore)}
	if isCacheable && n.isLeased(q.Key) {
		a := n.cachedList(b, q, wish)
		if a == nil && owner != n.name {
			a = n.askListOwner(ctx, b, q, wish, owner)
		}
		if a != nil {
			return a, nil
		}
		if !wish.Strict() {
			w.maxAge = b.Lists
		}
	}
	if wish != nil && wish.OnlyIfCached {
		return nil, object.ErrNotHeld
	}
	d, joined, err := n.fetchDocument(ctx, b, q, w)
	if err != nil {
		return nil, err
	}
	a := object.Answer{Source: object.SourceOrigin, Outcome: object.Bypass, Collapsed: joined}
	if isCacheable {
		a.Outcome, a.Stored, a.TTL = object.Miss, w.cache, listLifetime(b, d).Fresh-n.now().Sub(d.Validated)
	}
	return answerDocument(d, a), nil
}

// cachedList returns a list from this node's memory, or nil. The caller has checked the lease.
func (n *Node) cachedList(b *bucket, q *object.Query, wish *object.Wish) *object.Answer {
	d := n.documents.get(*q, n.purges)
	if d == nil {
		return nil
	}
	life, age := listLifetime(b, d), n.now().Sub(d.Validated)
	if life.For(age, wish) != object.UseFresh {
		d.release()
		return nil
	}
	return answerDocument(d, object.Answer{Source: object.SourceHot, Outcome: object.Hit, TTL: life.Fresh - age})
}

// isPending reports whether a write through this node, whose purge is not complete, affects a query.
func (n *Node) isPending(q *object.Query) bool {
	if q.IsList() {
		return n.purges.IsListPending(q.Key.Bucket, q.List.Prefix)
	}
	return n.purges.IsPending(q.Key)
}

// listLifetime returns how long a list may be used. A replica's data may be outdated.
func listLifetime(b *bucket, d *document) *object.Lifetime {
	l := object.Lifetime{Strict: true, Fresh: b.Lists}
	if d.Replica {
		l.Fresh = min(l.Fresh, object.ReplicaLifetime)
	}
	return &l
}

// answerDocument completes an answer with a document, and releases the document when the body is
// closed.
func answerDocument(d *document, a object.Answer) *object.Answer {
	a.Info = object.Info{Header: d.Header, Validated: d.Validated, Size: int64(len(d.Text)), Note: d.note, Replica: d.Replica}
	a.Length = a.Info.Size
	body := &documentBody{release: sync.OnceFunc(d.release)}
	body.Reset(d.Text)
	a.Body = body
	return &a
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

// queryNeed is what a client needs from a queryCall.
type queryNeed struct {
	// maxAge is how long ago the query may have been sent, for clients of a node with a lease. 0
	// means that it must be sent after the client's request arrived.
	maxAge time.Duration
	cache  bool // the answer may be cached
}
