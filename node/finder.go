package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// finder finds the current info of an object for one reader, on the node that acts as the key's owner. It uses the
// stored info if the freshness rules and the purges allow that, and otherwise joins or starts an info fetch. It has no
// state of its own. Safe for concurrent use.
type finder struct {
	base
	fetches  *infoFetches
	resolver *resolver
}

// found is the result of a lookup.
type found struct {
	validity.Found
	// fetch is the info fetch that got the info, or nil if there was none. The reader must release the fetch.
	fetch *infoFetch
}

// chunks returns the chunk fetch that reads the body of the GET that returned the info. It returns nil if there is no
// such fetch.
func (f *found) chunks() *flight.ChunkFetch {
	if f.fetch == nil {
		return nil
	}
	return f.fetch.chunks
}

// find returns the object's current info, from the store if the stored info is fresh, and otherwise from S3. Only the
// key's owner, or the node that acts as the owner, calls find.
func (fd *finder) find(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (found, error) {
	f, err := fd.findShared(ctx, b, req)
	if refusesOnlyBytes(req, err) {
		// The reader needs only the info, but got the error of another reader's GET of an archived object. Send an
		// unshared HEAD, because a shared retry might join such a GET again.
		fd.entries.Negative.Remove(req.Key) // drop the cached error: the HEAD may show that the object is restored
		return fd.findNoStore(ctx, b, req)
	}
	return f, err
}

// findShared looks up the info. It may use a response from S3 that other readers have received or are waiting for.
func (fd *finder) findShared(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (found, error) {
	// The order matters. The node must check its lease after the read has arrived, and before it checks for purges.
	// Only then does the read see every purge that completed before the read began.
	need := infoNeed{
		bucket: b, arrived: fd.fetches.requests.now(),
		afterArrival: !fd.validity.IsLeased(req.Key), complete: !req.AcceptsPartial,
	}
	changes := fd.entries.Changes(req.Key)
	isPurged := false
	if info, ok := fd.Store.Info(req.Key); !ok {
		need.absentAt = changes
	} else if isPurged = fd.validity.CheckPurges(req.Key, &info) == purge.Dead; !isPurged &&
		fd.entries.IsUsable(req.Key, &info, !req.HeadOnly) {
		f, err := fd.useInfo(ctx, req, &info, need)
		if f.Info == &info {
			f.Changes = changes
		}
		return f, err
	}
	absent, purgeIndex := fd.entries.Negative.Get(req.Key)
	need.motive = fd.validity.Motive(req.Key, fd.validity.CauseOfMiss(req.Key, isPurged), nil)
	if absent != nil && !refusesOnlyBytes(req, absent) && fd.validity.CheckKey(req.Key, purgeIndex) == purge.Alive {
		switch {
		case need.afterArrival:
			need.motive.Cause = object.CauseNoLease
		case req.CacheControl.IsConfirming():
			need.motive.Cause = object.CauseConfirmed
		case req.CacheControl.Strict():
			need.motive.Cause = object.CauseRequested
		default:
			return found{}, absent
		}
	}
	if f, done, err := fd.findUnshared(ctx, b, req); done {
		return f, err
	}
	return fd.findAtS3(ctx, req, need)
}

// findUnshared serves the two kinds of clients that cannot share a request to S3: clients that accept only stored
// objects (only-if-cached), and clients that allow nothing to be stored (no-store). For other clients done is false.
func (fd *finder) findUnshared(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest,
) (f found, done bool, err error) {
	switch {
	case req.OnlyStored():
		return found{}, true, object.ErrNotHeld
	case req.CacheControl != nil && req.CacheControl.NoStore:
		f, err = fd.findNoStore(ctx, b, req)
		return f, true, err
	}
	return found{}, false, nil
}

// findSmall is used instead of find if the requesting node does not know the object's size, and asks this node as the
// single owner that all zones share for small objects. findSmall serves the object only if it is small and its info is
// stored here. Otherwise findSmall returns ErrNotHeld. The requesting node's zone then fetches the object itself, and
// hands it to this node if it is small (see ShareLater).
func (fd *finder) findSmall(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (found, error) {
	info, ok := fd.Store.Info(req.Key)
	if !ok && fd.copyFormerInfo(ctx, b, req.Key) {
		info, ok = fd.Store.Info(req.Key)
	}
	if !ok || info.Size > req.MaxSize {
		return found{}, object.ErrNotHeld
	}
	f, err := fd.find(ctx, b, req)
	if err == nil && f.Info.Size > req.MaxSize { // S3 has replaced the stored version with a larger one
		if f.fetch != nil {
			f.fetch.release()
		}
		return found{}, object.ErrNotHeld
	}
	return f, err
}

// copyFormerInfo copies an object's info from a node that was previously the key's owner in the ring of all zones. It
// reports whether it succeeded, and does not ask S3.
func (fd *finder) copyFormerInfo(ctx context.Context, b *buckets.Bucket, key object.Key) bool {
	name := fd.remote.HolderOf(ctx, fd.Rings.Far, key)
	return name != "" && fd.fetches.acceptInfo(ctx, b, &peerop.Offer{From: name, Key: key}) == nil
}

// useInfo serves a stored info if the info is fresh, or is stale within the limits of RFC 5861. Otherwise it
// revalidates the info with S3. The caller sets need.afterArrival if this node has no lease. The node may then have
// missed a purge, so useInfo revalidates the info on every read.
func (fd *finder) useInfo(
	ctx context.Context, req *object.ReadRequest, info *object.Info, need infoNeed,
) (found, error) {
	b, life := need.bucket, fd.validity.Lifetime(req.Key, info)
	f := validity.Found{Info: info, Life: life, Outcome: object.Hit, Source: object.SourceDisk}
	if req.OnlyIfHave {
		return handOver(req, f)
	}
	s := fd.validity.CheckInfo(req.Key, f, need.afterArrival)
	use := s.Use(req)
	isWhole := func() bool { return fd.entries.WasWhollyStored(req.Key, info) }
	isPrecaution := fd.needsPrecaution(req, &s, use, isWhole)
	if use != object.UseNot && !isPrecaution {
		if use == object.UseWhileRevalidating && !req.OnlyStored() {
			fd.revalidateLater(ctx, b, req.Key, info)
		}
		return found{Found: s.UsedAs(use)}, nil
	}
	if other, done, err := fd.findUnshared(ctx, b, req); done {
		return other, err
	}
	if isWeakConfirmedRange(req, info) {
		return fd.findRangeAlone(ctx, b, req, &s)
	}
	s.Requested = s.IsFreshButRefused(req)
	waiting := ctx
	if isPrecaution {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, timing.PrecautionWait)
		defer cancel()
	}
	cause := fd.validity.CauseOfRevalidation(req, &s, !need.afterArrival, isWhole)
	shared, err := fd.revalidate(waiting, req, info, infoNeed{
		bucket: b, arrived: need.arrived, afterArrival: s.IsSuspect || s.Requested, complete: need.complete,
		motive:          fd.validity.Motive(req.Key, cause, info),
		outlastsReaders: isPrecaution || req.Purpose == object.ToRevalidate,
	})
	switch {
	case isPrecaution && validity.IsServerError(err) && ctx.Err() == nil:
		fd.entries.FailPrecaution(req.Key)
		return found{Found: s.UsedAs(use)}, nil
	case err != nil:
		f, err = s.WithoutS3(ctx, req, err)
		return found{Found: f}, err
	}
	return fd.revalidated(req.Key, s.Found, shared), nil
}

// needsPrecaution reports whether an info must be revalidated although it is still usable. The only purpose of such a
// precaution is to keep a client's download from mixing the bytes of two versions.
func (fd *finder) needsPrecaution(
	req *object.ReadRequest, s *validity.Stored, use object.Use, isWhole func() bool,
) bool {
	return use != object.UseNot && fd.validity.ConfirmsOpen(req, s.Info, s.Life, s.Age, isWhole) &&
		!fd.entries.SkipsPrecaution(req)
}

// isWeakConfirmedRange reports whether a read is for a confirmed range of an object without a strong ETag.
func isWeakConfirmedRange(req *object.ReadRequest, info *object.Info) bool {
	return req.CacheControl.IsConfirming() && !info.Strong() && coldRange(req).Kind != object.Whole
}

// findRangeAlone serves a confirmed range of an object without a strong ETag. S3 cannot confirm the stored bytes, and
// replacing them would fetch the whole object for each range. So the reader gets its range from S3.
func (fd *finder) findRangeAlone(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, s *validity.Stored,
) (found, error) {
	f, err := fd.findNoStore(ctx, b, req)
	if err != nil {
		f.Found, err = s.WithoutS3(ctx, req, err)
	}
	return f, err
}

// handOver returns a stored info to another node, which checks the info's age and the purges itself. For a suspect info
// (an info that must be revalidated before use), handOver returns ErrNotHeld, because a result has no field that could
// tell the other node that the info is suspect.
func handOver(req *object.ReadRequest, f validity.Found) (found, error) {
	if !req.Accepts(f.Info) || validity.IsSuspect(f.Info) {
		return found{}, object.ErrNotHeld
	}
	return found{Found: f}, nil
}

// revalidated returns the lookup's result after S3 has responded to the revalidation of a stored info. The response may
// confirm the stored version, or describe another version.
func (fd *finder) revalidated(key object.Key, f validity.Found, shared share) found {
	if f.Outcome = object.Revalidated; !f.Info.IsConfirmedBy(shared.info) {
		f.Outcome, f.Source, f.Changed = object.Miss, object.SourceOrigin, true
	}
	f.Info, f.Life = shared.info, fd.validity.Lifetime(key, shared.info)
	f.Collapsed, f.Status = shared.joined, shared.status
	return found{f, shared.infoFetch}
}

// useRecord checks the freshness of an info that was read from the external cache (the Tier), as useInfo does for a
// stored info. It takes ownership of f, so the caller must not release f.
func (fd *finder) useRecord(ctx context.Context, req *object.ReadRequest, f share, need infoNeed) (found, error) {
	used, err := fd.useInfo(ctx, req, f.info, need)
	if err != nil || used.fetch != nil {
		// Release f, which is no longer needed. If the info was revalidated, the revalidating fetch holds its own
		// reference to the tier's record.
		f.release()
		return used, err
	}
	used.fetch = f.infoFetch
	return used, nil
}

// refusesOnlyBytes reports whether the reader needs only the info, and err is S3's refusal to GET an archived object.
// Such a reader must not get this error, because S3 responds to a HEAD of an archived object with 200, and clients poll
// with HEADs while they wait for a restore (S3 API reference, RestoreObject).
func refusesOnlyBytes(req *object.ReadRequest, err error) bool {
	if !req.HeadOnly {
		return false
	}
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Code == "InvalidObjectState"
}
