package node

import (
	"context"
	"io"
	"strings"

	"rookery/internal/object"
)

// ListOwners reads cached lists from other nodes. Safe for concurrent use.
type ListOwners interface {
	// OpenList calls OpenOwnList on a node, and limits the wait for it. The answer has a Body, which the
	// caller closes, and its Info.Validated is by this node's clock.
	OpenList(ctx context.Context, node string, q object.Query, onlyIfCached bool) (*object.Answer, error)
}

// OpenOwnList answers another node with a cached list, or with one from S3, which it caches. It never
// asks a third node. The errors are those of Query.
func (n *Node) OpenOwnList(ctx context.Context, q object.Query, onlyIfCached bool) (*object.Answer, error) {
	b := n.buckets.Load().configured(q.Key.Bucket)
	if b == nil || b.Place != q.Key.Place || b.Lists == 0 || !q.IsList() {
		return nil, object.ErrUnknownBucket
	}
	wish := &object.Wish{OnlyIfCached: onlyIfCached, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	return n.query(ctx, b, &q, wish, n.name)
}

// listOwner returns the node that fetches a list for the cluster, or for this zone.
func (n *Node) listOwner(b *bucket, q *object.Query) string {
	if n.listOwners == nil || b.Lists == 0 || !q.IsList() {
		return n.name
	}
	page := q.Key
	page.Name = strings.Join([]string{q.List.Prefix, q.List.After, q.List.Token}, "\x00")
	if owners := n.spread.owners(page, 0, 0); len(owners) > 0 {
		return owners[0]
	}
	return n.name
}

// listFetch is a request to a list's owner. Later clients of this node wait for it, and then use the
// copy that it has cached.
type listFetch struct {
	done   chan struct{}
	answer object.Answer // without a body; set before done is closed
}

// askListOwner returns the owner's list, or nil if there is none that the client may use. The client
// arrived under a lease. The caller then asks S3.
func (n *Node) askListOwner(ctx context.Context, b *bucket, q *object.Query, wish *object.Wish, owner string) *object.Answer {
	if wish != nil && wish.NoCache || n.gate.Enter() != nil {
		return nil
	}
	defer n.gate.Leave()
	arrival, arrived := n.purges.Note(), n.now()
	d, a := n.shareListFetch(ctx, q, wish, owner)
	if d == nil {
		return nil
	}
	// The owner may not have applied all purges. Those after the client's arrival do not count.
	isAlive := d.note.Council == arrival.Council && d.note.Applied >= arrival.Applied ||
		n.purges.UntouchedUnder(q.Key.Bucket, q.List.Prefix, d.note)
	life := listLifetime(b, d)
	if !isAlive || life.For(max(0, arrived.Sub(d.Validated)), wish) != object.UseFresh {
		d.release()
		return nil
	}
	a.TTL = life.Fresh - n.now().Sub(d.Validated)
	return answerDocument(d, a)
}

// shareListFetch is fetchFromOwner, with one request for all clients that ask at the same time.
func (n *Node) shareListFetch(ctx context.Context, q *object.Query, wish *object.Wish, owner string) (*document, object.Answer) {
	if wish != nil && (wish.OnlyIfCached || wish.NoStore) {
		return n.fetchFromOwner(ctx, q, owner, true)
	}
	f := &listFetch{done: make(chan struct{})}
	if running, joined := n.listFetches.LoadOrStore(*q, f); joined {
		return n.awaitListFetch(ctx, q, running.(*listFetch))
	}
	defer close(f.done)
	defer n.listFetches.Delete(*q)
	d, a := n.fetchFromOwner(ctx, q, owner, false)
	if d != nil {
		n.documents.cache(*q, d)
	}
	f.answer = a
	return d, a
}

func (n *Node) awaitListFetch(ctx context.Context, q *object.Query, f *listFetch) (*document, object.Answer) {
	select {
	case <-f.done:
	case <-ctx.Done():
	}
	if ctx.Err() != nil || f.answer.Source != object.SourcePeer {
		return nil, object.Answer{}
	}
	a := f.answer
	a.Collapsed = a.Outcome == object.Miss
	return n.documents.get(*q, n.purges), a
}

// fetchFromOwner returns the owner's list, which the caller releases, and where it came from. It returns
// nil after any failure.
func (n *Node) fetchFromOwner(ctx context.Context, q *object.Query, owner string, onlyIfCached bool) (*document, object.Answer) {
	a, err := n.listOwners.OpenList(ctx, owner, *q, onlyIfCached)
	if err != nil {
		n.count.failedOwner(ctx, err)
		return nil, object.Answer{}
	}
	defer a.Body.Close()
	d, err := n.readList(ctx, q, a)
	if err != nil {
		n.log.Debug("reading a list from its owner failed", "owner", owner, "err", err)
		return nil, object.Answer{}
	}
	from := object.Answer{Source: object.SourcePeer, Owner: owner, OwnerSource: object.SourceHot, Outcome: a.Outcome, Collapsed: a.Collapsed}
	if a.Outcome != object.Hit {
		from.OwnerSource, from.Stored = object.SourceOrigin, true
	}
	return d, from
}

// readList reads the body of an owner's answer. Memory is reserved only now, or two nodes could each
// hold all of theirs while they wait for the other.
func (n *Node) readList(ctx context.Context, q *object.Query, a *object.Answer) (*document, error) {
	reserved, err := n.documents.reserve(ctx, q)
	if err != nil {
		return nil, err
	}
	list := &object.Document{Text: make([]byte, a.Length), Header: a.Info.Header, Validated: a.Info.Validated, Replica: a.Info.Replica}
	if _, err := io.ReadFull(a.Body, list.Text); err != nil {
		n.documents.free(q.Key.Bucket, reserved)
		return nil, err
	}
	return n.documents.add(q.Key.Bucket, list, a.Info.Note, reserved)
}
