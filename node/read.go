package node

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/node/internal/buckets"
	"rookery/node/internal/remote"
)

// Open reads an object for a client of this node. It tries, in this order:
//
//  1. this node's hot set and, if this node is the key's owner, a hit on its disk that needs no request to S3
//  2. copies of other nodes' objects on this node's disk
//  3. the key's owner, or a successor if the owner does not answer (router.go)
//  4. this node, if it is the owner or no other node answers (owner.go); it fetches any
//     missing bytes from S3
//
// The result covers the whole Range. If other nodes own further extents of the object, the body reads these extents
// from their owners (clusterbody.go).
//
// The errors are *object.OriginError (S3's own response), object.ErrUnsatisfiableRange, ErrUnknownBucket, ErrBusy,
// ErrGone (S3 replaced the object faster than it could be read), ErrBroken, or the context's error. For a variant they
// may also be *object.DeriveError and ErrCannotDerive.
//
// Open changes the request's Key: it sets the origin ID, and may replace the strings by copies. It also sets
// the request's Tree.
func (s *Buckets) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	b := s.set.Configured(req.Key.Bucket)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	req.Key.OriginID = b.OriginID
	if req.Key.Variant != "" {
		return s.variants.Open(ctx, b, req)
	}
	return s.router.read(ctx, b, req)
}

// Open calls Buckets.Open on the buckets that the node currently uses.
func (n *Node) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	return n.inUse.Load().Open(ctx, req)
}

// Perform executes another node's operation with this node's store or with S3. It never forwards the operation, so a
// read makes at most one hop between nodes. A variant needs one more hop if its source object must be read.
//
// If a read has no Pin, this node acts as the key's owner. The result may end before the range does, at the first
// extent that another node owns. If the read allows referrals, the result may name another node that has the bytes,
// instead of containing them.
func (n *Node) Perform(ctx context.Context, op peerop.Operation) (*object.Result, error) {
	res, err := n.owner.serve(ctx, op)
	if read, isRead := op.(peerop.Read); isRead && err == nil && read.Tree.Role != object.NoTree {
		n.parts.trees.Refer(read.ReadRequest, res)
	}
	return res, err
}

// OpenHit serves another node's request without waiting. It returns a result only for a hit that comes from memory or
// needs one read of the disk. The argument most limits the result's length in bytes. In all other cases OpenHit returns
// nil, and the caller uses Perform.
func (n *Node) OpenHit(req *object.ReadRequest, most int64) *object.Result {
	return n.owner.readHit(req, most)
}

// Query returns a document from S3: a list of names, or data about one object. Clients that send the same query at the
// same time share the result. If the bucket's configuration allows it, lists are cached, and the node that owns a list
// fetches that list for all nodes. A cached list is used only while the node holds a lease, and only until a purge
// covers a name that has the list's prefix.
//
// The errors are those of Open.
func (s *Buckets) Query(ctx context.Context, q object.Query, control *object.CacheControl) (*object.Result, error) {
	b, err := s.placeQuery(&q)
	if err != nil {
		return nil, err
	}
	res, err := s.lists.Query(ctx, b, &q, control)
	if err == nil {
		b.Count.Document(res)
	}
	return res, err
}

// placeQuery sets q.Key.OriginID to the origin ID of the query's bucket, and returns that bucket.
func (s *Buckets) placeQuery(q *object.Query) (*buckets.Bucket, error) {
	b := s.set.Configured(q.Key.Bucket)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	q.Key.OriginID = b.OriginID
	return b, nil
}

// Query calls Buckets.Query on the buckets that the node currently uses.
func (n *Node) Query(ctx context.Context, q object.Query, control *object.CacheControl) (*object.Result, error) {
	return n.inUse.Load().Query(ctx, q, control)
}

// OwnQuery works like Query, but serves the node's own work, such as prewarming. The metrics do not count the query as
// a client's query. A list that OwnQuery fetches extends the freshness of cached objects only if a client shares the
// request to S3.
func (n *Node) OwnQuery(ctx context.Context, q object.Query, control *object.CacheControl) (*object.Result, error) {
	b, err := n.inUse.Load().placeQuery(&q)
	if err != nil {
		return nil, err
	}
	return n.lists.OwnQuery(ctx, b, &q, control)
}

// OpenOwnList serves another node's request for a list. It returns a cached list, or fetches the list from S3 and
// caches it. It never asks a third node. The errors are those of Query.
func (n *Node) OpenOwnList(ctx context.Context, q object.Query, onlyIfCached bool) (*object.Result, error) {
	b := n.Buckets().set.Configured(q.Key.Bucket)
	if b == nil || b.OriginID != q.Key.OriginID || b.Lists == 0 || !q.IsList() {
		return nil, object.ErrUnknownBucket
	}
	return n.lists.QueryAsOwner(ctx, b, &q, onlyIfCached)
}

// Announce makes all nodes compare a list with their caches (see ApplyListing). Call it right after S3 has returned the
// list. No client may get the list before Announce returns. Callers of Query need not call Announce, because Query
// calls it.
func (n *Node) Announce(l *object.Listing) { n.lists.Announce(l) }

// ApplyListing compares a list with the objects that this node has cached or is fetching, partly in the background.
// After ApplyListing returns, no new read gets an object that is older than the list, because the node first
// revalidates any object that differs from its list entry. If a client has requested a list of an exclusive bucket,
// ApplyListing also extends the freshness of each cached info that matches its list entry. The caller must not change
// the list's entries afterwards. Safe for concurrent use.
func (n *Node) ApplyListing(l *object.Listing) { n.lists.Apply(l) }

// Keeps reports whether this node should store a chunk of an object that has the given size. It returns true if this
// node owns the chunk. It also returns true if this node is outside the ring. A node outside the ring either caches the
// objects that its own clients read (Options.OwnsNothing), or is leaving the cluster and still has to hand its objects
// to their new owners.
func (n *Node) Keeps(key object.Key, chunk, size int64) bool {
	return !n.parts.Rings.Near.Load().Has(n.parts.Name) || n.parts.Rings.Owns(key, chunk/object.ExtentChunks, size)
}

// IsStored reports whether this node has stored an extent of an object, and no purge covers its bytes.
func (n *Node) IsStored(key object.Key, info *object.Info, extent int64) bool {
	from := extent * object.ExtentBytes
	key = n.WithOriginID(key)
	to := min(from+object.ExtentBytes, info.Size)
	return n.parts.entries.HasBytes(key, info, from, to)
}

// HasChunk reports whether this node has stored all bytes of a chunk, and has fetched them after the purge mark.
func (n *Node) HasChunk(key object.Key, pin object.Pin, chunk int64, mark object.PurgeIndex) bool {
	from := chunk * object.ChunkBytes
	return n.parts.entries.IsStored(n.WithOriginID(key), pin, from, object.ChunkEnd(from, pin.Size), mark)
}

// Owners returns an extent's owner and the owner's successors. If this node has not stored the object's info, Owners
// assumes that the object is large.
func (n *Node) Owners(key object.Key, extent int64) []string {
	info, _ := n.parts.Store.Info(n.WithOriginID(key))
	return n.parts.Rings.Owners(key, extent, info.Size)
}

type (
	// Inventory is a view of the infos and bytes that the cluster's nodes have stored.
	Inventory = remote.Inventory
	// Cached is the result of Survey.
	Cached = remote.Cached
)

// Inventory returns the cluster's inventory.
func (n *Node) Inventory() Inventory { return n.parts.remote.Inventory() }

// Survey returns what the cluster has cached of an object for this node's clients, without a request to S3. The key
// must have its origin ID set.
func (n *Node) Survey(ctx context.Context, key object.Key) Cached {
	n.lists.CompareKey(&key)
	return n.Inventory().Survey(ctx, key)
}

// CopiedInfo returns this node's copy of the info of an object that another node owns, or nil. The key must have its
// origin ID set.
func (n *Node) CopiedInfo(key object.Key) *object.Info { return n.parts.copies.Info(key) }

// ForgetAbsence drops the 403 or 404 that this node, as the key's owner, has cached for the key.
func (n *Node) ForgetAbsence(key object.Key) { n.parts.entries.Negative.Remove(n.WithOriginID(key)) }
