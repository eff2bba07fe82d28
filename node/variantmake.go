package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/node/internal/timing"
	"rookery/node/internal/variants"
)

// This file answers a reader with the result of a job of package variants.

// make reads the source, and answers with the result of a job for that version.
func (v *variantReader) make(
	ctx context.Context, req *object.ReadRequest, when variants.Remake,
) (*object.Result, error) {
	deriver := *v.deriver.Load()
	switch {
	case req.OnlyStored():
		return nil, v.notHeld(ctx, req)
	case deriver == nil:
		return nil, object.ErrCannotDerive
	}
	b := v.validity.bucketOfRead(ctx, req.Key)
	read := func(ctx context.Context, source *object.ReadRequest) (*object.Result, error) {
		return v.readSource(ctx, b, source)
	}
	j, err := v.jobs.Make(ctx, variants.Order{Request: req, When: when, Deriver: deriver, Read: read})
	if err != nil {
		return nil, err
	}
	defer j.Release()
	f := v.confirmed(req.Key, j.Info(), j.Source)
	if j.IsDerived() {
		return v.serveDerived(ctx, req, j, f, when)
	}
	res, err := v.serve(ctx, req, f)
	if errors.Is(err, object.ErrNotHeld) {
		return v.make(ctx, req, variants.EvenIfStored)
	}
	return res, err
}

// serveDerived answers with the bytes that a job has made. Many bytes come from the disk if possible, so that a slow
// client does not hold the Deriver's memory.
func (v *variantReader) serveDerived(
	ctx context.Context, req *object.ReadRequest, j variants.Share, f found, when variants.Remake,
) (*object.Result, error) {
	f.outcome, f.source, f.collapsed = object.Miss, j.Source.Source, j.Joined
	if !j.MayStore() || !f.life.Keep {
		f.outcome = object.Bypass
	}
	res, err := v.result(req, &f)
	if err != nil {
		return nil, err
	}
	res.Stored = j.IsStored()
	prefersDisk := res.Stored && res.Length > object.BlockBytes && when == variants.IfMissing
	if res.Length > 0 && (!prefersDisk || v.openStored(ctx, req, v.Mark(req.Key, &res.Info), res) != nil) {
		j.Lend(res)
	}
	return res, nil
}

// confirmationRequest returns the request for the source's info, to confirm a stored variant.
func confirmationRequest(req *object.ReadRequest, variant *object.Info) *object.ReadRequest {
	source := variants.SourceRequest(req)
	source.HeadOnly = true
	if req.Purpose == object.ToOpen {
		source.Purpose = object.ToOpen
	}
	if source.Wish == nil && mayMixVersions(req, variant.Size) { // any max-age rules out stale-while-revalidate
		source.Wish = &object.CacheControl{MaxAge: timing.AnyAge, MaxStale: object.NoLimit}
	}
	return source
}

// readSource reads a source as a client of this node would. The result's time of validation is by this node's clock.
func (v *variantReader) readSource(ctx context.Context, b *bucket, req *object.ReadRequest) (*object.Result, error) {
	asked := v.now()
	res, err := v.router.read(ctx, b, req)
	if err == nil && res.Source == object.SourcePeer && (res.Outcome == object.Stale || res.Outcome == object.Bypass) {
		res.Info.Validated = asked.Add(res.TTL - v.validity.lifetime(req.Key, &res.Info).Fresh) // see setValidated
	}
	return res, err
}
