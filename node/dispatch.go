package node

import (
	"context"
	"errors"
	"fmt"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/remote"
)

// This file translates the flags of a request into the operation that they name. Package remote sets them.

// dispatch passes a request to the method for its operation.
func (o *owner) dispatch(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	b := o.validity.BucketOfRead(ctx, req.Key)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	ctx = b.Within(ctx)
	if req.PassedOver {
		o.remote.NoteSelfSkipped()
	}
	if req.Prewarm {
		o.Store.Prewarm(req.Key)
		ctx = object.WithPriority(ctx, object.NewPriority(object.KindBackground))
	}
	if req.Offer {
		if req.Pin == nil || req.Asker == "" {
			return nil, object.ErrNotHeld
		}
		offered := &remote.Offer{From: req.Asker, Key: req.Key, Pin: *req.Pin, Bytes: req.Range, IsSpare: req.Spare}
		return o.accept(ctx, offered)
	}
	switch err := o.validity.AwaitPurge(ctx, req.Floor); {
	case err != nil:
		return nil, err
	case req.Pin != nil:
		return o.dispatchPinned(ctx, b.S3, req)
	case req.Ahead && req.Key.Variant != "":
		return o.variants.MakeAhead(ctx, req.Key)
	}
	return o.readCurrent(ctx, req)
}

// readHit implements Node.OpenHit. It takes the first steps of dispatch and readCurrent, for requests that need no
// others.
func (o *owner) readHit(req *object.ReadRequest, most int64) *object.Result {
	if req.Pin != nil || req.Offer || req.Ahead || req.Prewarm || req.PassedOver || req.Floor.Applied != 0 ||
		o.validity.BucketOfRead(o.Tasks.Context, req.Key) == nil {
		return nil
	}
	short := *req
	short.MaxSize = largestFor(req, most)
	o.lists.CompareKey(&short.Key)
	if res, err := o.entries.ReadHot(&short); res != nil || err != nil {
		return res
	}
	return o.entries.ReadDiskHit(&short)
}

// largestFor returns the MaxSize with which the result of a request has at most so many bytes.
func largestFor(req *object.ReadRequest, most int64) int64 {
	isShortRange := req.Range.Kind == object.FromTo && req.Range.Last-req.Range.First < most
	isShortSuffix := req.Range.Kind == object.Suffix && req.Range.Last <= most
	hasLowLimit := 0 < req.MaxSize && req.MaxSize <= most
	if req.HeadOnly || isShortRange || isShortSuffix || hasLowLimit {
		return req.MaxSize
	}
	return most
}

// accept copies an info or a chunk that another node offers, unless this node has it already. S3 is not asked. The copy
// keeps its purge index, so the same purges cover it on both nodes.
func (o *owner) accept(ctx context.Context, offered *remote.Offer) (*object.Result, error) {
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
		// Until this node is the owner, its reserves do not apply, and it waits only briefly for the bytes.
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
	switch err := accept(ctx, offered); {
	case errors.Is(err, object.ErrBusy):
		return nil, err
	case err != nil: // err is not wrapped, because only one kind of error reaches the other node
		return nil, fmt.Errorf("%w: %s", refusal, err.Error())
	}
	return pinnedResult(&offered.Pin), nil
}

func (o *owner) dispatchPinned(ctx context.Context, s3 *flight.S3, req *object.ReadRequest) (*object.Result, error) {
	from, to, err := req.Range.Resolve(req.Pin.Size)
	if err != nil {
		return nil, err
	}
	p := &flight.Part{
		S3: s3, Key: req.Key, Pin: *req.Pin, From: from, To: to,
		Floor: purge.Higher(o.validity.PurgeMark(req.Key, nil), req.Floor),
	}
	var lacksBytes bool
	switch isVariant := req.Key.Variant != ""; {
	case req.Tree.Role == object.TreeChild:
		return o.trees.OpenForChild(ctx, p, storedResult(p))
	case req.Tree.Role == object.TreeReport:
		lacksBytes = o.trees.ShouldLeave(req, p)
	case isVariant && !req.OnlyIfHave: // stored bytes of a variant are read like any others
		return o.variants.ReadPinned(ctx, req, p.Floor, storedResult(p))
	case isVariant, !req.Confirm && !req.Ahead:
		return o.readPinned(ctx, req, p)
	case req.Confirm && req.OnlyIfHave:
		lacksBytes = o.flights.HeldEnd(p.Key, p.Pin, p.Floor, from, to) < to
	case req.Confirm:
		lacksBytes, err = o.confirmExtents(ctx, p)
	default:
		o.flights.FetchParts(ctx, *p)
		lacksBytes = true
	}
	if err != nil {
		return nil, err
	}
	res := pinnedResult(req.Pin)
	if !lacksBytes {
		res.Outcome = object.Hit
	}
	return res, nil
}

// pinnedResult returns the result of a request with a pin, without bytes.
func pinnedResult(pin *object.Pin) *object.Result {
	return &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note}}
}

// storedResult returns the result of a hit on the disk, without its body.
func storedResult(p *flight.Part) *object.Result {
	res := pinnedResult(&p.Pin)
	res.Offset, res.Length = p.From, p.To-p.From
	res.Source, res.Outcome = object.SourceDisk, object.Hit
	return res
}

// confirmExtents answers remote.Nodes.Confirm.
func (o *owner) confirmExtents(ctx context.Context, p *flight.Part) (asked bool, err error) {
	for extent := *p; extent.From < p.To && !asked && err == nil; extent.From = extent.To {
		extent.To = object.ExtentEnd(extent.From, p.To)
		if extent.From == p.From || o.Rings.Owns(p.Key, object.ExtentOf(extent.From), p.Pin.Size) {
			asked, err = o.flights.Confirm(ctx, extent)
		}
	}
	return asked, err
}
