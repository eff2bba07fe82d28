package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/node/internal/variants"
)

// errOutdated says that the stored variant is made from another version than the source's present one.
var errOutdated = errors.New("the variant is outdated")

// readCurrent answers a request without a Pin as the variant's owner. It uses the stored variant, or makes it.
func (v *variantReader) readCurrent(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	unleased := !v.validity.isLeased(req.Key) // before the purge marks are read
	f, ok := v.lookup(ctx, req)
	switch {
	case !ok:
		return v.make(ctx, req, variants.IfMissing)
	case req.OnlyIfHave: // the other node checks its age and purges itself
		return v.serveCounted(ctx, req, f)
	}
	s := v.validity.checkInfo(req.Key, f, unleased)
	res, err := v.useStored(ctx, req, &s)
	switch {
	case errors.Is(err, object.ErrNotHeld): // the bytes are lost, or the client allows no request to S3
		return v.make(ctx, req, variants.EvenIfStored)
	case errors.Is(err, errOutdated):
		if res, err = v.make(ctx, req, variants.IfMissing); err == nil {
			res.Changed = res.Outcome == object.Miss
		}
	}
	return res, err
}

// lookup finds a stored variant that no hard purge covers, with the bytes that the reader needs.
func (v *variantReader) lookup(ctx context.Context, req *object.ReadRequest) (f found, ok bool) {
	f = found{outcome: object.Hit, source: object.SourceDisk, changes: v.entries.changes.now(req.Key)}
	info, ok := v.store.Info(req.Key)
	if !ok && !req.OnlyIfHave && variants.AllowsStoring(req) && v.copyFromFormerOwner(ctx, req.Key) {
		f.source, f.changes = object.SourcePeer, 0
		info, ok = v.store.Info(req.Key)
	}
	if !ok || v.validity.checkPurges(req.Key, &info) == purge.Dead {
		return found{}, false
	}
	f.info, f.life = &info, v.validity.lifetime(req.Key, &info)
	return f, f.life.Keep && v.hasBytes(req, &info)
}

// hasBytes reports whether the bytes that a reader needs of a variant are stored, and not dead.
func (v *variantReader) hasBytes(req *object.ReadRequest, info *object.Info) bool {
	from, to, err := req.Range.Resolve(info.Size)
	return req.HeadOnly || err != nil || v.entries.isStored(req.Key, info.Pin(), from, to, v.Mark(req.Key, info))
}

// Mark returns the purge mark for a reader's bytes, and implements variants.Node. Purges after the info's purge index
// are left out: the info would be dead too.
func (v *variantReader) Mark(key object.Key, info *object.Info) object.PurgeIndex {
	return purge.Lower(v.validity.purgeMark(key, info), info.Note)
}

// useStored answers with a stored variant if it is fresh, if the source's info confirms it, or if it may be served
// stale. The source's read decides whether S3 is asked, and whether in the background.
func (v *variantReader) useStored(ctx context.Context, req *object.ReadRequest, s *storedInfo) (*object.Result, error) {
	use := s.use(req)
	if (use == object.UseFresh || use == object.UseStale) &&
		!v.validity.confirmsHead(req, s.life, s.age, func() bool { return true }) {
		return v.serveCounted(ctx, req, s.usedAs(use))
	}
	source, err := v.readSource(ctx, v.validity.bucketOfRead(ctx, req.Key), confirmationRequest(req, s.info))
	if err != nil {
		return v.withoutSource(ctx, req, s, err)
	}
	info := variants.RenewedBy(&source.Info, s.info)
	if info == nil || !v.validity.lifetime(req.Key, info).Keep || !v.hasBytes(req, info) {
		return nil, errOutdated
	}
	if variants.AllowsStoring(req) {
		v.putInfo(req.Key, info)
	}
	return v.serve(ctx, req, v.confirmed(req.Key, info, source))
}

// withoutSource answers a reader after the source's info could not be read.
func (v *variantReader) withoutSource(
	ctx context.Context, req *object.ReadRequest, s *storedInfo, err error,
) (*object.Result, error) {
	switch use := s.use(req); {
	case isAbsent(err):
		v.entries.dropInfo(req.Key, s.info.Version)
		return nil, err
	case use != object.UseNot && isServerError(err) && ctx.Err() == nil:
		return v.serve(ctx, req, s.usedAs(use))
	case errors.Is(err, object.ErrNotHeld):
		return nil, err
	}
	f, err := s.withoutS3(ctx, req, err)
	if err != nil {
		return nil, err
	}
	return v.serve(ctx, req, f)
}

// notHeld returns the error for a reader that accepts only a stored variant, if there is none: S3's cached 404 or 403
// for the source, or object.ErrNotHeld.
func (v *variantReader) notHeld(ctx context.Context, req *object.ReadRequest) error {
	source := variants.SourceRequest(req)
	if cached, _ := v.entries.negative.get(source.Key); cached != nil && !req.OnlyIfHave {
		source.HeadOnly = true
		if _, err := v.owner.read(ctx, source); isAbsent(err) {
			return err
		}
	}
	return object.ErrNotHeld
}

// confirmed returns the lookup's result for a stored variant that a read of its source has confirmed.
func (v *variantReader) confirmed(key object.Key, info *object.Info, source *object.Result) found {
	f := found{
		info: info, life: v.validity.lifetime(key, info), outcome: source.Outcome, source: object.SourceDisk,
		status: source.ForwardStatus, requested: source.Requested, collapsed: source.Collapsed,
	}
	if f.outcome == object.Miss || f.outcome == object.Bypass { // for a variant these say that a job has made it
		f.outcome = object.Revalidated
	}
	return f
}

// serveCounted is serve for a read that did not need the source. Other reads are counted as the source's.
func (v *variantReader) serveCounted(ctx context.Context, req *object.ReadRequest, f found) (*object.Result, error) {
	res, err := v.serve(ctx, req, f)
	if err == nil {
		v.validity.bucket(req.Key).count.result(res)
	}
	return res, err
}

// serve answers with a stored variant. The error is object.ErrNotHeld if its first byte is missing.
func (v *variantReader) serve(ctx context.Context, req *object.ReadRequest, f found) (*object.Result, error) {
	res, err := v.result(req, &f)
	switch {
	case err != nil:
		return nil, err
	case f.info.Size == 0 && v.spread.owns(req.Key, 0, 0):
		v.entries.putHot(req.Key, f.info, nil, f.changes)
	case req.HeadOnly:
		v.entries.putHotInfo(req.Key, f.info)
	case res.Length > 0 && !v.entries.setSmallBody(req.Key, &f, res):
		if err := v.openStored(ctx, req, v.Mark(req.Key, f.info), res); err != nil {
			return nil, err
		}
	}
	v.entries.nameSource(req.Key, res)
	return res, nil
}

// result returns a reader's result without its body.
func (v *variantReader) result(req *object.ReadRequest, f *found) (*object.Result, error) {
	res := &object.Result{
		Info: *f.info, Source: f.source, Outcome: f.outcome, Collapsed: f.collapsed,
		TTL: v.validity.ttl(v.now(), f.info, f.life), Requested: f.requested, ForwardStatus: f.status,
	}
	if f.outcome == object.Stale {
		res.TTL = min(res.TTL, timing.Expired)
	}
	if req.HeadOnly || f.info.Unchanged {
		return res, nil
	}
	from, to, err := req.Range.Resolve(f.info.Size)
	res.Offset, res.Length = from, to-from
	return res, err
}
