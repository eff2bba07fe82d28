package node

import (
	"context"
	"errors"
	"io"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/lists"
	"rookery/node/internal/tiers"
	"rookery/node/version"
	"rookery/store"
)

// owner serves reads from this node's store or from S3, both for this node's clients and for other nodes. It never
// forwards a read to another node. Safe for concurrent use.
type owner struct {
	base
	versions *version.Finder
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

// read executes a read once, for a client of this node or for another node, and records a trace span.
func (o *owner) read(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (res *object.Result, err error) {
	ctx, span := trace.Begin(ctx, trace.Unmeasured, "look up")
	defer func() { endLookUp(span, res, err) }()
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
	if req.Purpose == object.ToRecheck {
		var end func()
		if req, end, err = o.rechecks.await(ctx, req, o.Now()); err != nil {
			return nil, err
		}
		defer end()
	}
	if res, err = o.readCached(req); res != nil || err != nil {
		return res, err
	}
	if req.Key.Variant != "" {
		res, err = o.variants.ReadCurrent(ctx, b, req)
	} else {
		res, err = o.readCurrent(ctx, b, req)
	}
	if err == nil {
		err = o.entries.KeepLargeHot(req, res)
	}
	if err != nil {
		return nil, restartIfGone(err, object.Version{})
	}
	return res, nil
}

// endLookUp ends the trace span of an operation.
func endLookUp(span trace.Interval, res *object.Result, err error) {
	if err == nil {
		span.Text(trace.Source, res.Source.String())
		span.Text(trace.Outcome, res.Outcome.String())
	}
	if errors.Is(err, object.ErrNotHeld) {
		err = nil
	}
	span.End(err)
}

// readCached serves a plain hit from the hot set or the disk. It returns no result and no error for any other read.
func (o *owner) readCached(req *object.ReadRequest) (*object.Result, error) {
	o.lists.CompareKey(&req.Key)
	if req.HasMissedHere || req.CacheControl.MustRevalidate() {
		return nil, nil
	}
	if res, err := o.entries.ReadHot(req); res != nil || err != nil {
		return res, err
	}
	return o.entries.ReadDiskHit(req), nil
}

// readCurrent finds the object's current version, in the cache or at S3, and opens its bytes.
func (o *owner) readCurrent(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	f, err := o.versions.Current(ctx, b, req)
	if err != nil {
		return nil, err
	}
	defer f.Release()
	res := o.validity.Result(&f.Found, newResult(req, &f))
	if !f.Life.Keep {
		return o.readBypass(ctx, b, req, f, res)
	}
	res.Stored = f.Outcome == object.Miss && o.Store.Accepts(req.Key, f.Info.Size)
	if !req.HeadOnly {
		err := o.addBody(ctx, b, req, f, res)
		if errors.Is(err, object.ErrGone) {
			f.Retire()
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
// revalidated. The caller can then reuse its request, because a fetch keeps no pointer to it.
func newResult(req *object.ReadRequest, f *version.Found) *object.Result {
	if f.IsFetched() && f.Life.Keep && f.Info.Size <= store.HotMax {
		return req.NewAnswer()
	}
	return new(object.Result)
}

// applyTier handles the external cache (the Tier) for a result whose bytes did not come with its info. It reports the
// tier as the source if the version comes from there. If the bytes come from S3, it writes them to the tier.
func (o *owner) applyTier(b *buckets.Bucket, key object.Key, f *version.Found, res *object.Result) {
	isFromS3 := res.Source == object.SourceOrigin || res.Outcome == object.Miss && res.Source != object.SourceRedis
	switch {
	case f.Chunks() != nil:
	case f.IsFromTier():
		res.Source, res.Outcome, res.Stored, res.Collapsed = object.SourceRedis, f.Outcome, false, f.Collapsed
		if f.Outcome == object.Miss { // the reader has joined another reader's revalidation
			res.Outcome, res.ForwardStatus = object.Revalidated, http.StatusOK
		}
	case res.Length > 0 && isFromS3 && o.tiers.Takes(b, key, res.Info.Size):
		isWhole := res.Length == res.Info.Size
		o.tiers.Write(tiers.Write{Bucket: b, Key: key, Info: new(res.Info), IsFetched: true, IsWhole: isWhole})
	}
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
	if err := o.openBody(ctx, req, version.Found{}, p, res); err != nil {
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
	res, err := o.read(o.Tasks.Context, b, &object.ReadRequest{
		Key: key.Clone(), Pin: new(info.Pin()), PurgeMark: o.validity.ReaderMark(key, info), Consumed: max(from, 1),
		Range: object.Range{Kind: object.FromTo, First: from, Last: to - 1},
	})
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}
