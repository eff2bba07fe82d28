package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// owner answers reads with what this node has stored or fetches from S3, for its own clients and for other nodes. It
// never passes a read on to another node. Safe for concurrent use.
type owner struct {
	common
	validity  *validity
	entries   *entries
	flights   *flight.Table
	remote    *remote
	fetches   *infoFetches
	tiering   *tiering
	listCheck *listCheck
	offers    *offers
	sharing   *sharing
	finder    *finder
	rechecks  *rechecks
	variants  variantOwner
}

// variantOwner answers the reads of variants that owner cannot answer with a plain hit. It stands above owner, because
// it reads each variant's source like a client.
type variantOwner interface {
	readCurrent(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
	readPinned(ctx context.Context, req *object.ReadRequest, v *versionRange) (*object.Result, error)
	makeAhead(ctx context.Context, key object.Key) (*object.Result, error)
}

// read implements Node.OpenLocal, and records a span.
func (o *owner) read(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	ctx, span := trace.Begin(ctx, trace.Unmeasured, "look up")
	res, err := o.dispatch(ctx, req)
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

// readCurrent answers a request without a Pin.
func (o *owner) readCurrent(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	o.listCheck.pending.CompareKey(&req.Key)
	if req.Purpose == object.ToRecheck {
		return o.recheck(ctx, req)
	}
	if res, err := o.entries.readHot(req); res != nil || err != nil {
		return res, err
	}
	if res := o.entries.readDiskHit(req); res != nil {
		return res, nil
	}
	for restarts := 0; ; restarts++ {
		res, err := o.findAndRead(ctx, req)
		if err == nil {
			if err = o.entries.keepLargeHot(req, res); err != nil {
				res = nil
			}
		}
		if !errors.Is(err, object.ErrGone) || restarts == maxRestarts {
			return res, err
		}
	}
}

// findAndRead looks up the object's info, on this node's disk or at S3, and opens the bytes.
func (o *owner) findAndRead(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	if req.Key.Variant != "" {
		return o.variants.readCurrent(ctx, req)
	}
	find := o.finder.find
	if req.MaxSize > 0 {
		find = o.finder.findSmall
	}
	f, err := find(ctx, req)
	if err != nil {
		return nil, err
	}
	if f.fetch != nil {
		defer f.fetch.release()
	}
	res := &object.Result{
		Info: *f.info, Source: f.source, Outcome: f.outcome, Collapsed: f.collapsed,
		TTL: o.validity.ttl(o.now(), f.info, f.life), Changed: f.changed, Requested: f.requested,
		ForwardStatus: f.status,
	}
	if f.outcome == object.Stale { // it may be stale because of a soft purge, although its age is low
		res.TTL = min(res.TTL, timing.Expired)
	}
	if !f.life.Keep {
		return o.readBypass(ctx, req, f, res)
	}
	res.Stored = f.outcome == object.Miss && o.store.Accepts(req.Key, f.info.Size)
	if !req.HeadOnly {
		err := o.addBody(ctx, req, f, res)
		if errors.Is(err, object.ErrGone) && f.fetch != nil {
			o.fetches.remove(f.fetch, req.Key) // S3 has another version by now: the next reader must ask it again
		}
		if err != nil {
			return nil, err
		}
		o.sharing.shareLater(ctx, req.Key, res)
	} else if f.outcome == object.Hit {
		o.entries.putHotInfo(req.Key, f.info)
	}
	o.entries.nameSource(req.Key, res)
	o.tiering.finish(ctx, req, &f, res)
	o.validity.bucket(req.Key).count.result(res)
	return res, nil
}

// readPinned answers with the bytes that a request with a Pin names.
func (o *owner) readPinned(ctx context.Context, req *object.ReadRequest, v *versionRange) (*object.Result, error) {
	res := v.storedResult()
	if res.Length == 0 {
		return res, nil
	}
	if req.OnlyIfHave {
		res.Length = o.flights.StoredEnd(v.key, v.pin, v.mark, v.bytes.from, v.bytes.to) - v.bytes.from
		if res.Length == 0 {
			return nil, object.ErrNotHeld
		}
	}
	if err := o.openBody(ctx, req, found{}, v.pin, v.mark, res); err != nil {
		return nil, err
	}
	o.entries.nameSource(req.Key, res)
	o.validity.bucket(req.Key).count.result(res)
	return res, nil
}
