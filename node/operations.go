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
)

// This file has the owner's method for each operation of package peerop, other than a read.

// serve implements Node.OpenLocal. It is the only place where a request from another node is decoded.
func (o *owner) serve(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	// PassedOver means that this node was recently skipped, so its successors may have stored its objects. The node
	// does not record this if it lacks the request's bucket. It was then skipped only for that bucket, so its
	// successors have none of its other objects.
	if req.PassedOver && o.validity.BucketOfRead(ctx, req.Key) != nil {
		o.remote.NoteSelfSkipped()
	}
	op, err := peerop.Decode(req)
	if err != nil {
		return nil, err
	}
	return o.perform(ctx, op)
}

// perform executes an operation for this node or for another one, and records a span.
func (o *owner) perform(ctx context.Context, op peerop.Operation) (res *object.Result, err error) {
	ctx, span := trace.Begin(ctx, trace.Unmeasured, "look up")
	switch op := op.(type) {
	case peerop.Read:
		res, err = o.readUntraced(ctx, op.ReadRequest)
	case peerop.Offer:
		res, err = o.accept(ctx, &op)
	case peerop.FetchAhead:
		res, err = o.fetchAhead(ctx, &op)
	case peerop.MakeAhead:
		res, err = o.makeAhead(ctx, &op)
	case peerop.Confirmation:
		res, err = o.confirm(ctx, &op)
	case peerop.Question:
		res, err = o.holds(ctx, &op)
	default:
		err = fmt.Errorf("unknown operation %T", op)
	}
	if err == nil {
		span.Text(trace.Source, res.Source.String())
		span.Text(trace.Outcome, res.Outcome.String())
	}
	if errors.Is(err, object.ErrNotHeld) {
		span.End(nil)
	} else {
		span.End(err)
	}
	return res, err
}

// accept copies an info or a chunk that another node offers, unless this node has it already. It sends no request to
// S3. The copy keeps the original's purge index, so the same purges cover it on both nodes.
func (o *owner) accept(ctx context.Context, offered *peerop.Offer) (*object.Result, error) {
	b := o.validity.BucketOfRead(ctx, offered.Key)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	if !o.Rings.Near.Load().Has(o.Name) {
		return nil, fmt.Errorf("%s is leaving too: %w", o.Name, object.ErrUnreachable)
	}
	if o.remote.IsAlone() || !o.Store.Accepts(offered.Key, offered.Pin.Size) {
		return nil, object.ErrNotHeld
	}
	if offered.IsSpare && !o.Store.Filling() { // a spare copy must not displace other objects
		return nil, object.ErrNotHeld
	}
	refusal := object.ErrNotHeld // stops the other node from trying the successors
	isHandOver, isEarly := o.remote.IsHandOver(offered)
	if isEarly {
		// The offer has arrived before this node has become the owner. Until then, this node's disk reserves do not
		// apply to the object, and the node waits only briefly for the bytes. The offer may therefore succeed later.
		refusal = object.ErrBusy // the other node tries again
	}
	chunk := object.ChunkOf(offered.Bytes.First)
	if isHandOver && !o.Store.AdmitsHandOver(offered.Key, chunk, offered.Pin.Size) {
		return nil, refusal
	}
	accept := o.remote.AcceptChunk
	if offered.Bytes.Kind == object.Whole {
		accept = o.fetches.acceptInfo
	}
	switch err := accept(b.Within(ctx), offered); {
	case errors.Is(err, object.ErrBusy):
		return nil, err
	case err != nil: // only refusal is wrapped, because the other node receives just one kind of error
		return nil, fmt.Errorf("%w: %s", refusal, err.Error())
	}
	return pinnedResult(&offered.Pin), nil
}

// fetchAhead starts parallel fetches of a part, and does not wait for them.
func (o *owner) fetchAhead(ctx context.Context, op *peerop.FetchAhead) (*object.Result, error) {
	ctx, p, err := o.resolvePart(ctx, &op.Part)
	if err != nil {
		return nil, err
	}
	o.flights.FetchParts(ctx, *p)
	return pinnedResult(&p.Pin), nil
}

// makeAhead starts the job that makes a variant, and does not wait for the job to finish.
func (o *owner) makeAhead(ctx context.Context, op *peerop.MakeAhead) (*object.Result, error) {
	b := o.validity.BucketOfRead(ctx, op.Key)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	if err := o.variants.MakeAhead(b.Within(ctx), op.Key); err != nil {
		return nil, err
	}
	return new(object.Result), nil
}

// confirm checks that S3 still has a version, by sending the GET for the first missing bytes of a part. It looks for
// missing bytes in the part's first extent, and then in the later extents that this node owns.
func (o *owner) confirm(ctx context.Context, op *peerop.Confirmation) (*object.Result, error) {
	ctx, p, err := o.resolvePart(ctx, &op.Part)
	if err != nil {
		return nil, err
	}
	for extent := *p; extent.From < p.To; extent.From = extent.To {
		extent.To = object.ExtentEnd(extent.From, p.To)
		if extent.From != p.From && !o.Rings.Owns(p.Key, object.ExtentOf(extent.From), p.Pin.Size) {
			continue
		}
		hasAskedS3, err := o.flights.Confirm(ctx, extent)
		if err != nil {
			return nil, err
		}
		if hasAskedS3 {
			return hitOrMiss(&p.Pin, false), nil
		}
	}
	return hitOrMiss(&p.Pin, true), nil
}

// holds returns a hit if this node has stored a part, or is fetching it.
func (o *owner) holds(ctx context.Context, op *peerop.Question) (*object.Result, error) {
	_, p, err := o.resolvePart(ctx, &op.Part)
	if err != nil {
		return nil, err
	}
	return hitOrMiss(&p.Pin, o.flights.HeldEnd(p.Key, p.Pin, p.Floor, p.From, p.To) >= p.To), nil
}

// resolvePart waits until this node has applied the purge log up to the part's purge mark, and converts the part to a
// flight.Part. The returned context carries the part's bucket.
func (o *owner) resolvePart(ctx context.Context, part *peerop.Part) (context.Context, *flight.Part, error) {
	b := o.validity.BucketOfRead(ctx, part.Key)
	if b == nil {
		return nil, nil, object.ErrUnknownBucket
	}
	if err := o.validity.AwaitPurge(ctx, part.Mark); err != nil {
		return nil, nil, err
	}
	from, to, err := part.Bytes.Resolve(part.Pin.Size)
	if err != nil {
		return nil, nil, err
	}
	return b.Within(ctx), &flight.Part{
		S3: b.S3, Key: part.Key, Pin: part.Pin, From: from, To: to,
		Floor: purge.Higher(o.validity.PurgeMark(part.Key, nil), part.Mark),
	}, nil
}

// pinnedResult returns a result that describes the pinned version and has no body. Its outcome is object.Miss.
func pinnedResult(pin *object.Pin) *object.Result {
	return &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note}}
}

// hitOrMiss returns the result of an operation whose only response is yes (a hit) or no (a miss).
func hitOrMiss(pin *object.Pin, isHit bool) *object.Result {
	res := pinnedResult(pin)
	if isHit {
		res.Outcome = object.Hit
	}
	return res
}
