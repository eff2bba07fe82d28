package node

import (
	"context"
	"errors"
	"fmt"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
)

// This file has the owner's methods for the operations between nodes that package peerop defines. It passes reads on
// to owner.go.

// serve implements Node.Perform.
func (o *owner) serve(ctx context.Context, op peerop.Operation) (*object.Result, error) {
	subject := op.Subject()
	b := o.validity.MatchingBucket(subject.Key)
	// PassedOver means that other nodes recently skipped this node, so its successors may have stored its objects.
	// Record that fact, but only if this node knows the request's bucket. A node that lacks the bucket was skipped only
	// for that bucket, so its successors have none of its objects from other buckets.
	if subject.PassedOver && b != nil {
		o.remote.NoteSelfSkipped()
	}
	if read, ok := op.(peerop.Read); ok && read.Pin == nil && b != nil {
		return readWithRestarts(ctx, b, read.ReadRequest, o.read)
	}
	return o.perform(ctx, b, op)
}

// perform executes an operation for this node or for another node, and records a trace span. b is nil if this node
// lacks the bucket.
func (o *owner) perform(ctx context.Context, b *buckets.Bucket, op peerop.Operation) (res *object.Result, err error) {
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	if read, ok := op.(peerop.Read); ok {
		return o.read(ctx, b, read.ReadRequest)
	}
	ctx, span := trace.Begin(ctx, trace.Unmeasured, "look up")
	switch op := op.(type) {
	case peerop.Offer:
		res, err = o.accept(ctx, b, &op)
	case peerop.FetchAhead:
		res, err = o.fetchAhead(ctx, b, &op)
	case peerop.MakeAhead:
		res, err = o.makeAhead(b, &op)
	case peerop.Confirmation:
		res, err = o.confirm(ctx, b, &op)
	case peerop.Release:
		o.flights.Release(op.Key, op.Pin.Version, op.RequestID)
		res = pinnedResult(&op.Pin)
	case peerop.Question:
		res, err = o.holds(ctx, b, &op)
	default:
		err = fmt.Errorf("unknown operation %T", op)
	}
	endLookUp(span, res, err)
	return res, err
}

// accept copies an info or a chunk that another node offers, unless this node has it already. It sends no request to
// S3. The copy keeps the original's purge index (its position in the purge log), so the same purges cover it on both
// nodes.
func (o *owner) accept(ctx context.Context, b *buckets.Bucket, offered *peerop.Offer) (*object.Result, error) {
	if !o.Rings.Near.Load().Has(o.Name) {
		return nil, fmt.Errorf("%s is leaving too: %w", o.Name, object.ErrUnreachable)
	}
	if o.remote.IsAlone() || !o.Store.Accepts(offered.Key, offered.Pin.Size) {
		return nil, object.ErrNotHeld
	}
	if offered.IsSpare && !o.Store.Filling() { // no client has read these bytes, so they must not evict others
		return nil, object.ErrNotHeld
	}
	refusal := object.ErrNotHeld // this error stops the offering node from trying this node's successors
	isHandOver, isEarly := o.remote.IsHandOver(offered)
	if isEarly {
		// The offer has arrived before this node has learned that it is the new owner. Until the node learns that, its
		// reserved disk space does not apply to the object, and it waits only briefly for the bytes. An offer that
		// fails now may therefore succeed later.
		refusal = object.ErrBusy // this error makes the offering node try again
	}
	chunk := object.ChunkOf(offered.Bytes.First)
	if isHandOver && !o.Store.AdmitsHandOver(offered.Key, chunk, offered.Pin.Size) {
		return nil, refusal
	}
	var err error
	if offered.Bytes.Kind == object.Whole {
		err = o.acceptInfo(ctx, b, offered)
	} else {
		err = o.remote.AcceptChunk(ctx, offered)
	}
	switch {
	case errors.Is(err, object.ErrBusy):
		return nil, err
	case err != nil:
		// Wrap only refusal and keep err as text, because the offering node receives just one kind of error.
		return nil, fmt.Errorf("%w: %s", refusal, err.Error())
	}
	return pinnedResult(&offered.Pin), nil
}

// acceptInfo copies the info that another node offers, unless this node has that version. The store may hold another
// version, from an earlier time when this node owned the key.
func (o *owner) acceptInfo(ctx context.Context, b *buckets.Bucket, offered *peerop.Offer) error {
	info, ok := o.Store.Info(offered.Key)
	if ok && info.Version == offered.Pin.Version && o.validity.CheckPurges(offered.Key, &info) == purge.Alive {
		return nil
	}
	return o.versions.CopyInfo(ctx, b, offered.Key, offered.From)
}

// fetchAhead starts parallel fetches from S3 for the byte range op.Part, and does not wait for them.
func (o *owner) fetchAhead(ctx context.Context, b *buckets.Bucket, op *peerop.FetchAhead) (*object.Result, error) {
	p, err := o.resolvePart(ctx, b, &op.Part)
	if err != nil {
		return nil, err
	}
	o.flights.FetchParts(ctx, *p)
	return pinnedResult(&p.Pin), nil
}

// makeAhead starts the job that makes a variant, and does not wait for the job to finish.
func (o *owner) makeAhead(b *buckets.Bucket, op *peerop.MakeAhead) (*object.Result, error) {
	if err := o.variants.MakeAhead(b, op.Key); err != nil {
		return nil, err
	}
	return new(object.Result), nil
}

// confirm checks that S3 still has a version, by sending the GET for the first missing bytes of the range op.Part. It
// looks for missing bytes in the range's first extent, and then in the later extents that this node owns.
func (o *owner) confirm(ctx context.Context, b *buckets.Bucket, op *peerop.Confirmation) (*object.Result, error) {
	p, err := o.resolvePart(ctx, b, &op.Part)
	if err != nil {
		return nil, err
	}
	p.MayLeaveEarly, p.Priority = op.MayLeaveEarly, op.Priority
	for extent := *p; extent.From < p.To; extent.From = extent.To {
		extent.To = object.ExtentEnd(extent.From, p.To)
		if extent.From != p.From && !o.Rings.Owns(p.Key, object.ExtentOf(extent.From), p.Pin.Size) {
			continue
		}
		hasAskedS3, err := o.flights.Confirm(ctx, extent, op.RequestID)
		if err != nil {
			return nil, err
		}
		if hasAskedS3 {
			return hitOrMiss(&p.Pin, false), nil
		}
	}
	return hitOrMiss(&p.Pin, true), nil
}

// holds answers another node's question whether this node has the byte range op.Part. The result is a hit if all these
// bytes are stored or are being fetched, and a miss otherwise.
func (o *owner) holds(ctx context.Context, b *buckets.Bucket, op *peerop.Question) (*object.Result, error) {
	p, err := o.resolvePart(ctx, b, &op.Part)
	if err != nil {
		return nil, err
	}
	return hitOrMiss(&p.Pin, o.flights.HeldEnd(p.Key, p.Pin, p.PurgeMark, p.From, p.To) >= p.To), nil
}

// resolvePart converts another node's description of a byte range to a flight.Part. It first waits until this node has
// applied the purge log up to the position part.Mark.
func (o *owner) resolvePart(ctx context.Context, b *buckets.Bucket, part *peerop.Part) (*flight.Part, error) {
	if err := o.validity.AwaitPurge(ctx, part.Mark); err != nil {
		return nil, err
	}
	from, to, err := part.Bytes.Resolve(part.Pin.Size)
	if err != nil {
		return nil, err
	}
	return &flight.Part{
		S3: b.S3, Key: part.Key, Pin: part.Pin, From: from, To: to,
		PurgeMark: purge.Higher(o.validity.PurgeMark(part.Key, nil), part.Mark),
	}, nil
}

// pinnedResult returns a result that describes the version that pin names, and has no body. Its outcome is object.Miss.
func pinnedResult(pin *object.Pin) *object.Result {
	return &object.Result{
		Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, PurgeIndex: pin.PurgeIndex},
	}
}

// hitOrMiss returns the result of an operation whose only response is yes (a hit) or no (a miss).
func hitOrMiss(pin *object.Pin, isHit bool) *object.Result {
	res := pinnedResult(pin)
	if isHit {
		res.Outcome = object.Hit
	}
	return res
}
