package node

import (
	"context"
	"errors"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/node/flight"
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
	fetch *infoFetch // the fetch that got the info, or nil; the reader must release it
}

// chunks returns the chunk fetch that came with the info, or nil.
func (f *found) chunks() *flight.ChunkFetch {
	if f.fetch == nil {
		return nil
	}
	return f.fetch.chunks
}

// find returns the object's current info, from the store if the stored info is fresh, and otherwise from S3. Only the
// key's owner, or the node that acts as the owner, calls find.
func (fd *finder) find(ctx context.Context, req *object.ReadRequest) (found, error) {
	f, err := fd.findShared(ctx, req)
	if refusesOnlyBytes(req, err) { // the error is from another reader's GET, and a retry might join such a GET again
		fd.entries.Negative.Remove(req.Key) // the HEAD may say that the object is restored
		return fd.findNoStore(ctx, req)
	}
	return f, err
}

// findShared looks up the info. It may use a response from S3 that other readers have received or are waiting for.
func (fd *finder) findShared(ctx context.Context, req *object.ReadRequest) (found, error) {
	// The order matters: the node must check its lease after the read has arrived, and before it reads the purge marks.
	need := infoNeed{
		arrived: fd.fetches.requests.now(), afterArrival: !fd.validity.IsLeased(req.Key), complete: !req.AcceptsPartial,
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
		case req.Wish.Strict():
			need.motive.Cause = object.CauseRequested
		default:
			return found{}, absent
		}
	}
	if f, done, err := fd.findUnshared(ctx, req); done {
		return f, err
	}
	return fd.findAtS3(ctx, req, need)
}

// findUnshared serves the two kinds of clients that cannot share a request to S3: clients that accept only stored
// objects (only-if-cached), and clients that allow nothing to be stored (no-store). For other clients done is false.
func (fd *finder) findUnshared(ctx context.Context, req *object.ReadRequest) (f found, done bool, err error) {
	switch {
	case req.OnlyStored():
		return found{}, true, object.ErrNotHeld
	case req.Wish != nil && req.Wish.NoStore:
		f, err = fd.findNoStore(ctx, req)
		return f, true, err
	}
	return found{}, false, nil
}

// findSmall replaces find when this node is asked as the owner that all zones share for a small object, and the
// requesting node does not know the object's size. findSmall serves only small objects whose info is stored, and
// returns ErrNotHeld for all other objects. The requesting node's zone then fetches the object and, if the object is
// small, hands it to this node (ShareLater).
func (fd *finder) findSmall(ctx context.Context, req *object.ReadRequest) (found, error) {
	info, ok := fd.Store.Info(req.Key)
	if !ok && fd.copyFormerInfo(ctx, req.Key) {
		info, ok = fd.Store.Info(req.Key)
	}
	if !ok || info.Size > req.MaxSize {
		return found{}, object.ErrNotHeld
	}
	f, err := fd.find(ctx, req)
	if err == nil && f.Info.Size > req.MaxSize { // S3 has another version by now
		if f.fetch != nil {
			f.fetch.release()
		}
		return found{}, object.ErrNotHeld
	}
	return f, err
}

// copyFormerInfo copies an object's info from a node that was previously the key's owner in the ring of all zones. It
// reports whether it succeeded, and does not ask S3.
func (fd *finder) copyFormerInfo(ctx context.Context, key object.Key) bool {
	name := fd.remote.HolderOf(ctx, fd.Rings.Far, key)
	return name != "" && fd.fetches.acceptInfo(ctx, &peerop.Offer{From: name, Key: key}) == nil
}

// useInfo uses a stored info if it is fresh, or stale within the limits of RFC 5861. Otherwise it revalidates the info
// with S3. Without a lease (need.afterArrival) this node may have missed a purge, so useInfo then revalidates the info
// on every read.
func (fd *finder) useInfo(
	ctx context.Context, req *object.ReadRequest, info *object.Info, need infoNeed,
) (found, error) {
	life := fd.validity.Lifetime(req.Key, info)
	f := validity.Found{Info: info, Life: life, Outcome: object.Hit, Source: object.SourceDisk}
	if req.OnlyIfHave {
		return handOver(req, f)
	}
	s := fd.validity.CheckInfo(req.Key, f, need.afterArrival)
	use := s.Use(req)
	// A precaution is the revalidation of an info that is still usable. Its only purpose is to keep a client's download
	// from mixing the bytes of two versions.
	isWhole := func() bool { return fd.entries.IsWhollyStored(req.Key, info) }
	isPrecaution := use != object.UseNot && fd.validity.ConfirmsHead(req, info, s.Life, s.Age, isWhole)
	if use != object.UseNot && !isPrecaution {
		if use == object.UseWhileRevalidating && !req.OnlyStored() {
			fd.revalidateLater(ctx, req.Key, info)
		}
		return found{Found: s.UsedAs(use)}, nil
	}
	if other, done, err := fd.findUnshared(ctx, req); done {
		return other, err
	}
	s.Requested = s.Age < s.Life.Fresh && req.Wish.Strict()
	waiting := ctx
	if isPrecaution {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, timing.PrecautionWait)
		defer cancel()
	}
	shared, err := fd.revalidate(waiting, req, info, infoNeed{
		arrived: need.arrived, afterArrival: s.IsSuspect || s.Requested, complete: need.complete,
		motive: fd.validity.Motive(req.Key, fd.validity.CauseOfRevalidation(req, &s, !need.afterArrival), info),
	})
	switch {
	case isPrecaution && validity.IsServerError(err) && ctx.Err() == nil:
		return found{Found: s.UsedAs(use)}, nil
	case err != nil:
		f, err = s.WithoutS3(ctx, req, err)
		return found{Found: f}, err
	}
	return fd.revalidated(req.Key, s.Found, shared), nil
}

// handOver returns a stored info for another node, which checks the info's age and the purges itself. It returns
// ErrNotHeld for a suspect info (one that must be revalidated before use), because a result has no way to mark an info
// as suspect.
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

// useRecord checks the freshness of an info that came from a tier's record. It takes ownership of f, so the caller must
// not release f.
func (fd *finder) useRecord(ctx context.Context, req *object.ReadRequest, f share, need infoNeed) (found, error) {
	used, err := fd.useInfo(ctx, req, f.info, need)
	if err != nil || used.fetch != nil { // a revalidation's info fetch has its own reference to the record
		f.release()
		return used, err
	}
	used.fetch = f.infoFetch
	return used, nil
}

// refusesOnlyBytes reports whether the reader needs only the info, and err is S3's refusal to GET an archived object.
// S3 responds to a HEAD of such an object with 200, and clients poll with HEADs while they wait for a restore (S3 API
// reference, RestoreObject).
func refusesOnlyBytes(req *object.ReadRequest, err error) bool {
	if !req.HeadOnly {
		return false
	}
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Code == "InvalidObjectState"
}
