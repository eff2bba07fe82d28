package variants

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/internal/buckets"
	"rookery/node/internal/validity"
)

// errOutdated means that the stored variant was not made from the current version of its source.
var errOutdated = errors.New("the variant is outdated")

// ReadCurrent runs on a variant's owner, and serves a request for the current version (one without req.Pin). It returns
// the stored variant, or makes the variant.
func (v *Reader) ReadCurrent(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	unleased := !v.validity.IsLeased(req.Key) // the lease must be checked before the purge marks are read
	f, ok := v.lookup(ctx, req)
	switch {
	case !ok:
		return v.make(ctx, b, req, ifMissing)
	case req.OnlyIfHave:
		// Serve the variant unchecked, because the requesting node checks its age and the purges itself.
		return v.serveCounted(ctx, b, req, f)
	}
	s := v.validity.CheckInfo(req.Key, f, unleased)
	res, err := v.useStored(ctx, b, req, &s)
	switch {
	case errors.Is(err, object.ErrNotHeld):
		// The stored bytes are lost, or the client allows no request to S3. v.make handles both cases.
		return v.make(ctx, b, req, evenIfStored)
	case errors.Is(err, errOutdated):
		if res, err = v.make(ctx, b, req, ifMissing); err == nil {
			res.Changed = res.Outcome == object.Miss
		}
	}
	return res, err
}

// lookup finds a stored variant that no hard purge has invalidated. It succeeds only if the bytes that the reader needs
// are stored too.
func (v *Reader) lookup(ctx context.Context, req *object.ReadRequest) (f validity.Found, ok bool) {
	f = validity.Found{Outcome: object.Hit, Source: object.SourceDisk, Changes: v.entries.Changes(req.Key)}
	info, ok := v.Store.Info(req.Key)
	if !ok && !req.OnlyIfHave && allowsStoring(req) && v.copyFromFormerOwner(ctx, req.Key) {
		f.Source, f.Changes = object.SourcePeer, 0
		info, ok = v.Store.Info(req.Key)
	}
	if !ok || v.validity.CheckPurges(req.Key, &info) == purge.Dead {
		return validity.Found{}, false
	}
	f.Info, f.Life = &info, v.validity.Lifetime(req.Key, &info)
	return f, f.Life.Keep && v.hasBytes(req, &info)
}

// hasBytes reports whether the requested range of a variant is stored, and has not been invalidated by a purge.
func (v *Reader) hasBytes(req *object.ReadRequest, info *object.Info) bool {
	from, to, err := req.Range.Resolve(info.Size)
	return req.HeadOnly || err != nil ||
		v.entries.IsStored(req.Key, info.Pin(), from, to, v.validity.ReaderMark(req.Key, info))
}

// useStored serves a stored variant that is fresh or may be served stale. It also serves an older variant after
// confirming that the source object has not changed. To confirm this, useStored reads the source's info through the
// cache. That read decides whether a request goes to S3, and whether the request runs in the background.
func (v *Reader) useStored(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, s *validity.Stored,
) (*object.Result, error) {
	use := s.Use(req)
	if (use == object.UseFresh || use == object.UseStale) &&
		!v.validity.ConfirmsOpen(req, s.Info, s.Life, s.Age, func() bool { return true }) {
		return v.serveCounted(ctx, b, req, s.UsedAs(use))
	}
	source, err := v.readSource(ctx, b, confirmationRequest(req, s.Info))
	if err != nil {
		return v.withoutSource(ctx, b, req, s, err)
	}
	info := renewedBy(&source.Info, s.Info)
	if info == nil || !v.validity.Lifetime(req.Key, info).Keep || !v.hasBytes(req, info) {
		return nil, errOutdated
	}
	if allowsStoring(req) {
		v.putInfo(req.Key, info)
	}
	return v.serve(ctx, b, req, v.confirmed(req.Key, info, source))
}

// withoutSource is called when reading the source's info has failed with err. It serves the stored variant if the
// variant may be used without confirmation, as under stale-if-error. Otherwise it returns an error.
func (v *Reader) withoutSource(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, s *validity.Stored, err error,
) (*object.Result, error) {
	switch use := s.Use(req); {
	case validity.IsAbsent(err):
		v.entries.DropInfo(req.Key, s.Info.Version)
		return nil, err
	case use != object.UseNot && validity.IsServerError(err) && ctx.Err() == nil:
		return v.serve(ctx, b, req, s.UsedAs(use))
	case errors.Is(err, object.ErrNotHeld):
		return nil, err
	}
	f, err := s.WithoutS3(ctx, req, err)
	if err != nil {
		return nil, err
	}
	return v.serve(ctx, b, req, f)
}

// notHeld returns the error for a request that accepts only a stored variant, when no variant is stored. The error is
// normally object.ErrNotHeld. If the node has cached a 404 or 403 from S3 for the source object, notHeld returns that
// error instead.
func (v *Reader) notHeld(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) error {
	source := sourceRequest(req)
	if cached, _ := v.entries.Negative.Get(source.Key); cached != nil && !req.OnlyIfHave {
		source.HeadOnly = true
		if _, err := v.remote.Local(ctx, b, peerop.Read{ReadRequest: source}); validity.IsAbsent(err) {
			return err
		}
	}
	return object.ErrNotHeld
}

// confirmed builds the lookup result for a stored variant, after a read of the source object has shown that the variant
// is still current. source is the result of that read.
func (v *Reader) confirmed(key object.Key, info *object.Info, source *object.Result) validity.Found {
	f := validity.Found{
		Info: info, Life: v.validity.Lifetime(key, info), Outcome: source.Outcome, Source: object.SourceDisk,
		Status: source.ForwardStatus, Requested: source.Requested, Collapsed: source.Collapsed,
	}
	if f.Outcome == object.Miss || f.Outcome == object.Bypass {
		// Report Revalidated instead of the source's Miss or Bypass. For a variant, these two outcomes would wrongly
		// mean that a job has just made the variant.
		f.Outcome = object.Revalidated
	}
	return f
}

// serveCounted calls serve, and counts the result in the metrics. It is used for reads that did not need the source.
// All other reads are already counted as reads of the source.
func (v *Reader) serveCounted(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, f validity.Found,
) (*object.Result, error) {
	res, err := v.serve(ctx, b, req, f)
	if err == nil {
		v.validity.Bucket(req.Key).Count.Result(res)
	}
	return res, err
}

// serve returns a result with a stored variant. The error is object.ErrNotHeld if the first requested byte is not
// stored.
func (v *Reader) serve(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, f validity.Found,
) (*object.Result, error) {
	res, err := v.result(req, &f)
	switch {
	case err != nil:
		return nil, err
	case f.Info.Size == 0 && v.Rings.Owns(req.Key, 0, 0):
		v.entries.PutHot(req.Key, f.Info, nil, f.Changes)
	case req.HeadOnly:
		v.entries.PutHotInfo(req.Key, f.Info)
	case res.Length > 0 && !v.entries.SetSmallBody(req.Key, &f, res):
		if err := v.openStored(ctx, b, req, v.validity.ReaderMark(req.Key, f.Info), res); err != nil {
			return nil, err
		}
	}
	v.entries.NameSource(req.Key, res)
	return res, nil
}

// result builds the Result for a request from the variant f. It sets the offset and the length, but not the body.
func (v *Reader) result(req *object.ReadRequest, f *validity.Found) (*object.Result, error) {
	res := v.validity.Result(f, new(object.Result))
	if req.HeadOnly || f.Info.Unchanged {
		return res, nil
	}
	from, to, err := req.Range.Resolve(f.Info.Size)
	res.Offset, res.Length = from, to-from
	return res, err
}
