package node

import (
	"bytes"
	"context"
	"sync"
	"time"

	"rookery/internal/object"
)

// Query returns a document from S3: a list of names, or data about one object. The node asks S3
// itself, never another node. Clients that send the same query at the same time share the answer.
// If the bucket allows it, lists are cached. A cached list is only used under a lease, and until
// a purge covers a name with its prefix.
//
// The errors are those of Open.
func (s *Buckets) Query(ctx context.Context, q object.Query, wish *object.Wish) (*object.Answer, error) {
	b := s.configured(q.Key.Bucket)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	q.Key.Place = b.Place
	return s.node.query(ctx, b, &q, wish)
}

// Query is Buckets.Query for the buckets in use.
func (n *Node) Query(ctx context.Context, q object.Query, wish *object.Wish) (*object.Answer, error) {
	return n.buckets.Load().Query(ctx, q, wish)
}

func (n *Node) query(ctx context.Context, b *bucket, q *object.Query, wish *object.Wish) (*object.Answer, error) {
	if n.isPending(q) {
		wish = withNoCache(wish)
	}
	life := object.Lifetime{Strict: true}
	if q.IsList() {
		life.Fresh = b.Lists
	}
	w := queryNeed{cache: life.Fresh > 0 && (wish == nil || !wish.NoStore)}
	if life.Fresh > 0 && n.isLeased(q.Key) {
		if d := n.documents.get(*q, n.purges); d != nil {
			if age := n.now().Sub(d.Validated); documentLifetime(d, life).For(age, wish) == object.UseFresh {
				return n.answerDocument(b, d, object.Answer{Source: object.SourceHot, Outcome: object.Hit, TTL: documentLifetime(d, life).Fresh - age}), nil
			}
			d.release()
		}
		if !wish.Strict() {
			w.maxAge = life.Fresh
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
	if life.Fresh > 0 {
		a.Outcome, a.Stored, a.TTL = object.Miss, w.cache, documentLifetime(d, life).Fresh-n.now().Sub(d.Validated)
	}
	return n.answerDocument(b, d, a), nil
}

// isPending reports whether a write through this node, whose purge is not complete, affects a query.
func (n *Node) isPending(q *object.Query) bool {
	if q.IsList() {
		return n.purges.IsListPending(q.Key.Bucket, q.List.Prefix)
	}
	return n.purges.IsPending(q.Key)
}

// documentLifetime returns how long a document may be used. A replica's data may be outdated.
func documentLifetime(d *document, l object.Lifetime) *object.Lifetime {
	if d.Replica {
		l.Fresh = min(l.Fresh, object.ReplicaLifetime)
	}
	return &l
}

// answerDocument completes an answer with a document, and releases the document when the body is
// closed.
func (n *Node) answerDocument(b *bucket, d *document, a object.Answer) *object.Answer {
	b.count.document(&a)
	a.Info = object.Info{Header: d.Header, Validated: d.Validated, Size: int64(len(d.Text))}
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
