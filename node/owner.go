package node

import (
	"context"
	"errors"
	"io"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/lists"
	"rookery/node/internal/validity"
	"rookery/store"
)

// owner serves reads from this node's store or from S3, both for this node's clients and for other nodes. It never
// forwards a read to another node. Safe for concurrent use.
type owner struct {
	base
	fetches  *infoFetches
	finder   *finder
	lists    *lists.Cache
	variants variantOwner
	rechecks rechecks
}

// variantOwner serves a read of a variant (an object derived from another, such as a resized image) if the hot set or
// the disk cannot answer the read at once. The implementation is in a higher layer than owner, because it reads each
// variant's source object through the router, like a client.
type variantOwner interface {
	ReadCurrent(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error)
	ReadPinned(
		ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, mark object.PurgeIndex, res *object.Result,
	) (*object.Result, error)
	MakeAhead(b *buckets.Bucket, key object.Key) error
}

// read executes a read for a client of this node.
func (o *owner) read(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	return o.perform(ctx, b, peerop.Read{ReadRequest: req})
}

// readUntraced executes a read, for a client or for another node, without recording a span.
func (o *owner) readUntraced(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	if req.Prewarm {
		o.Store.Prewarm(req.Key)
		background := *req
		background.Priority = object.NewPriority(object.KindBackground)
		req = &background
	}
	if req.Pin != nil {
		return o.readPinned(ctx, b, req)
	}
	if err := o.validity.AwaitPurge(ctx, req.PurgeMark); err != nil {
		return nil, err
	}
	return o.readCurrent(ctx, b, req)
}

// readCurrent serves a request without a Pin, which asks for the object's current version.
func (o *owner) readCurrent(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	o.lists.CompareKey(&req.Key)
	if req.Purpose == object.ToRecheck {
		return o.recheck(ctx, b, req)
	}
	if mayHit(req) {
		if res, err := o.entries.ReadHot(req); res != nil || err != nil {
			return res, err
		}
		if res := o.entries.ReadDiskHit(req); res != nil {
			return res, nil
		}
	}
	for restarts := 0; ; restarts++ {
		res, err := o.findAndRead(ctx, b, req)
		if err == nil {
			if err = o.entries.KeepLargeHot(req, res); err != nil {
				res = nil
			}
		}
		if !errors.Is(err, object.ErrGone) || restarts == validity.MaxRestarts {
			return res, err
		}
	}
}

// mayHit reports whether the cache alone may answer a read. A read that S3 must confirm skips the lookups for hits.
func mayHit(req *object.ReadRequest) bool {
	return !req.CacheControl.IsConfirming() || !req.CacheControl.NoCache
}

// findAndRead looks up the object's info, on this node's disk or at S3, and opens the bytes.
func (o *owner) findAndRead(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	if req.Key.Variant != "" {
		return o.variants.ReadCurrent(ctx, b, req)
	}
	find := o.finder.find
	if req.MaxSize > 0 {
		find = o.finder.findSmall
	}
	f, err := find(ctx, b, req)
	if err != nil {
		return nil, err
	}
	if f.fetch != nil {
		defer f.fetch.release()
	}
	res := o.validity.Result(&f.Found, newResult(req, &f))
	if !f.Life.Keep {
		return o.readBypass(ctx, b, req, f, res)
	}
	res.Stored = f.Outcome == object.Miss && o.Store.Accepts(req.Key, f.Info.Size)
	if !req.HeadOnly {
		err := o.addBody(ctx, b, req, f, res)
		if errors.Is(err, object.ErrGone) && f.fetch != nil {
			f.fetch.retire() // the version was replaced: keep new readers from joining this fetch, so that they ask S3
		}
		if err != nil {
			return nil, err
		}
		if res == req.Lent && !res.InMemory() { // the body keeps the request's context
			res = new(*res)
		}
		o.remote.ShareLater(b, req.Key, res)
	} else if f.Outcome == object.Hit {
		o.entries.PutHotInfo(req.Key, f.Info)
	}
	o.entries.NameSource(req.Key, res)
	o.applyTier(b, req.Key, &f, res)
	o.validity.Bucket(req.Key).Count.Result(res)
	return res, nil
}

// newResult returns the memory for a result. It is the caller's own if a small object has just been fetched or
// confirmed. The caller can then reuse its request, because an info fetch keeps no pointer to it.
func newResult(req *object.ReadRequest, f *found) *object.Result {
	if f.fetch != nil && f.Life.Keep && f.Info.Size <= store.HotMax {
		return req.NewAnswer()
	}
	return new(object.Result)
}

// readPinned serves a request with a Pin, which asks for bytes of one specific version.
func (o *owner) readPinned(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	p, err := o.resolvePart(ctx, b, &peerop.Part{Key: req.Key, Pin: *req.Pin, Bytes: req.Range, Mark: req.PurgeMark})
	switch {
	case err != nil:
		return nil, err
	case req.Tree.Role == object.TreeChild:
		return o.trees.OpenForChild(ctx, p, storedResult(p))
	case req.Tree.Role == object.TreeReport:
		return hitOrMiss(req.Pin, !o.trees.ShouldLeave(req, p)), nil
	case req.Key.Variant != "" && !req.OnlyIfHave:
		// The variant (a derived object) may have to be made first. A request with OnlyIfHave wants only stored bytes,
		// so it skips this case and is served like a read of any other object.
		return o.variants.ReadPinned(ctx, b, req, p.PurgeMark, storedResult(p))
	}
	return o.readPart(ctx, req, p)
}

// storedResult returns the result of a hit on the disk, without its body.
func storedResult(p *flight.Part) *object.Result {
	res := hitOrMiss(&p.Pin, true)
	res.Offset, res.Length, res.Source = p.From, p.To-p.From, object.SourceDisk
	return res
}

// readPart returns the bytes of a part. It fetches missing bytes, unless the request accepts only stored bytes.
func (o *owner) readPart(ctx context.Context, req *object.ReadRequest, p *flight.Part) (*object.Result, error) {
	res := storedResult(p)
	if res.Length == 0 {
		return res, nil
	}
	if req.OnlyIfHave {
		res.Length = o.flights.StoredEnd(p.Key, p.Pin, p.PurgeMark, p.From, p.To) - p.From
		if res.Length == 0 {
			return nil, object.ErrNotHeld
		}
	}
	if err := o.openBody(ctx, req, found{}, p, res); err != nil {
		return nil, err
	}
	o.entries.NameSource(req.Key, res)
	o.validity.Bucket(req.Key).Count.Result(res)
	return res, nil
}

// Resume implements entries.Resumer. The read uses the node's context and not the client's, because the gateway reuses
// the client's request after a hit.
func (o *owner) Resume(key object.Key, info *object.Info, from, to int64) (io.ReadCloser, error) {
	b := o.validity.MatchingBucket(key)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	res, err := o.readUntraced(o.Tasks.Context, b, &object.ReadRequest{
		Key: key.Clone(), Pin: new(info.Pin()), PurgeMark: o.validity.ReaderMark(key, info), Consumed: max(from, 1),
		Range: object.Range{Kind: object.FromTo, First: from, Last: to - 1},
	})
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}
