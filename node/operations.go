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

// This file has the owner's methods for the operations between nodes that package peerop defines, except for reads.

// serve implements Node.Perform.
func (o *owner) serve(ctx context.Context, op peerop.Operation) (*object.Result, error) {
	// PassedOver means that other nodes recently skipped this node, so its successors may have stored its objects.
	// Record that fact, but only if this node knows the request's bucket. A node that lacks the bucket was skipped only
	// for that bucket, so its successors have none of its objects from other buckets.
	if subject := op.Subject(); subject.PassedOver && o.validity.BucketOfRead(ctx, subject.Key) != nil {
		o.remote.NoteSelfSkipped()
	}
	return o.perform(ctx, op)
}

// perform executes an operation for this node or for another node, and records a trace span.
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
// S3. The copy keeps the original's purge index (its position in the purge log), so the same purges cover it on both
// nodes.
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
	accept := o.remote.AcceptChunk
	if offered.Bytes.Kind == object.Whole {
		accept = o.fetches.acceptInfo
	}
	switch err := accept(b.Within(ctx), offered); {
	case errors.Is(err, object.ErrBusy):
		return nil, err
	case err != nil:
		// Wrap only refusal and keep err as text, because the offering node receives just one kind of error.
		return nil, fmt.Errorf("%w: %s", refusal, err.Error())
	}
	return pinnedResult(&offered.Pin), nil
}

// fetchAhead starts parallel fetches from S3 for the byte range op.Part, and does not wait for them.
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

// confirm checks that S3 still has a version, by sending the GET for the first missing bytes of the range op.Part. It
// looks for missing bytes in the range's first extent, and then in the later extents that this node owns.
func (o *owner) confirm(ctx context.Context, op *peerop.Confirmation) (*object.Result, error) {
	ctx, p, err := o.resolvePart(ctx, &op.Part)
	if err != nil {
		return nil, err
	}
	p.MayLeaveEarly, p.Priority = op.MayLeaveEarly, op.Priority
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

// holds answers another node's question whether this node has the byte range op.Part. The result is a hit if all these
// bytes are stored or are being fetched, and a miss otherwise.
func (o *owner) holds(ctx context.Context, op *peerop.Question) (*object.Result, error) {
	_, p, err := o.resolvePart(ctx, &op.Part)
	if err != nil {
		return nil, err
	}
	return hitOrMiss(&p.Pin, o.flights.HeldEnd(p.Key, p.Pin, p.PurgeMark, p.From, p.To) >= p.To), nil
}

// resolvePart converts another node's description of a byte range to a flight.Part. It first waits until this node has
// applied the purge log up to the position part.Mark. The returned context carries the bucket of the part's key.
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
		PurgeMark: purge.Higher(o.validity.PurgeMark(part.Key, nil), part.Mark),
	}, nil
}

// pinnedResult returns a result that describes the version that pin names, and has no body. Its outcome is object.Miss.
func pinnedResult(pin *object.Pin) *object.Result {
	return &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, PurgeIndex: pin.PurgeIndex}}
}

// hitOrMiss returns the result of an operation whose only response is yes (a hit) or no (a miss).
func hitOrMiss(pin *object.Pin, isHit bool) *object.Result {
	res := pinnedResult(pin)
	if isHit {
		res.Outcome = object.Hit
	}
	return res
}
