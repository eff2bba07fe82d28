package node

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// This file translates the flags of a request into the operation that they name. calls.go sets them.

// dispatch passes a request to the method for its operation.
func (o *owner) dispatch(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	b := o.validity.bucketOfRead(ctx, req.Key)
	if b == nil {
		return nil, object.ErrUnknownBucket
	}
	ctx = b.within(ctx)
	if req.PassedOver {
		o.remote.skipped.addSelf()
	}
	if req.Prewarm {
		o.store.Prewarm(req.Key)
		ctx = object.WithPriority(ctx, object.NewPriority(object.KindBackground))
	}
	if req.Offer {
		return o.dispatchOffer(ctx, req)
	}
	switch err := o.validity.awaitPurge(ctx, req.Floor); {
	case err != nil:
		return nil, err
	case req.Pin != nil:
		return o.dispatchPinned(ctx, req)
	case req.Ahead && req.Key.Variant != "":
		return o.variants.makeAhead(ctx, req.Key)
	}
	return o.readCurrent(ctx, req)
}

func (o *owner) dispatchOffer(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if req.Pin == nil || req.Asker == "" {
		return nil, object.ErrNotHeld
	}
	offered := &offer{from: req.Asker, key: req.Key, pin: *req.Pin, bytes: req.Range, isSpare: req.Spare}
	if err := o.offers.accept(ctx, offered); err != nil {
		return nil, err
	}
	return pinnedResult(req.Pin), nil
}

func (o *owner) dispatchPinned(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	from, to, err := req.Range.Resolve(req.Pin.Size)
	if err != nil {
		return nil, err
	}
	v := &versionRange{
		key: req.Key, pin: *req.Pin, bytes: interval{from, to},
		mark: purge.Higher(o.validity.purgeMark(req.Key, nil), req.Floor),
	}
	var lacksBytes bool
	switch isVariant := req.Key.Variant != ""; {
	case isVariant && !req.OnlyIfHave: // stored bytes of a variant are read like any others
		return o.variants.readPinned(ctx, req, v)
	case isVariant, !req.Confirm && !req.Ahead:
		return o.readPinned(ctx, req, v)
	case req.Confirm && req.OnlyIfHave:
		lacksBytes = !o.holds(v)
	case req.Confirm:
		lacksBytes, err = o.confirmExtents(ctx, v)
	default:
		o.flights.FetchParts(ctx, o.partOf(ctx, v))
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
func (v *versionRange) storedResult() *object.Result {
	res := pinnedResult(&v.pin)
	res.Offset, res.Length = v.bytes.from, v.bytes.to-v.bytes.from
	res.Source, res.Outcome = object.SourceDisk, object.Hit
	return res
}
