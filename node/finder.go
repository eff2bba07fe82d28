package node

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// finder finds the current info of an object for one reader, on the node that acts as the key's owner. It uses the
// stored info if it may, and otherwise enters an info fetch. It has no state of its own. Safe for concurrent use.
type finder struct {
	common
	validity *validity
	entries  *entries
	flights  *flight.Table
	handOff  *handOff
	fetches  *infoFetches
	resolver *resolver
	offers   *offers
}

// find finds the object's current info: in the store if it is fresh, or at S3. Only the key's
// owner, or the node that acts as the owner, does this.
func (fd *finder) find(ctx context.Context, req *object.ReadRequest) (found, error) {
	f, err := fd.findShared(ctx, req)
	if err == nil && f.life.Keep {
		fd.fetches.awaitAsides(ctx, req, f.info.Size)
		fd.fetches.awaitTransfers(ctx, req, f.info.Size)
	}
	if refusesOnlyBytes(req, err) { // the reader joined another reader's GET, and a retry might join one too
		fd.entries.negative.remove(req.Key) // the HEAD may say that the object is restored
		return fd.findNoStore(ctx, req)
	}
	return f, err
}

// findShared does the lookup, and may reuse responses of S3 that other readers have got or are waiting for.
func (fd *finder) findShared(ctx context.Context, req *object.ReadRequest) (found, error) {
	// The lease is checked after the read has arrived, and before the purge marks are read.
	need := infoNeed{
		arrived: fd.fetches.requests.now(), afterArrival: !fd.validity.isLeased(req.Key), complete: !req.AcceptsPartial,
	}
	changes := fd.entries.changes.now(req.Key)
	if info, ok := fd.store.Info(req.Key); !ok {
		need.absentAt = changes
	} else if fd.validity.checkPurges(req.Key, &info) != purge.Dead &&
		fd.entries.isUsable(req.Key, &info, !req.HeadOnly) {
		f, err := fd.useInfo(ctx, req, &info, need)
		if f.info == &info {
			f.changes = changes
		}
		return f, err
	}
	absent, purgeIndex := fd.entries.negative.get(req.Key)
	if absent != nil && !refusesOnlyBytes(req, absent) && !need.afterArrival &&
		fd.validity.checkKey(req.Key, purgeIndex) == purge.Alive && !req.Wish.Strict() {
		return found{}, absent
	}
	if f, done, err := fd.findUnshared(ctx, req); done {
		return f, err
	}
	return fd.findAtS3(ctx, req, need)
}

// findUnshared serves clients that cannot share a request to S3: those that accept only stored objects
// (only-if-cached), and those that allow nothing to be stored (no-store). For other clients done is false.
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

// findSmall replaces find on the owner for all zones, for a sender that does not have the object's size.
// It serves only small objects whose info is stored, and returns ErrNotHeld for the others. The sender's zone
// then fetches the object, and gives it to this node if it is small (shareLater).
func (fd *finder) findSmall(ctx context.Context, req *object.ReadRequest) (found, error) {
	info, ok := fd.store.Info(req.Key)
	if !ok && fd.copyFormerInfo(ctx, req.Key) {
		info, ok = fd.store.Info(req.Key)
	}
	if !ok || info.Size > req.MaxSize {
		return found{}, object.ErrNotHeld
	}
	f, err := fd.find(ctx, req)
	if err == nil && f.info.Size > req.MaxSize { // S3 has another version by now
		if f.fetch != nil {
			f.fetch.release()
		}
		return found{}, object.ErrNotHeld
	}
	return f, err
}

// copyFormerInfo copies an object's info from a former owner for all zones, if one has it. S3 is not asked.
func (fd *finder) copyFormerInfo(ctx context.Context, key object.Key) bool {
	for _, name := range fd.handOff.formerOwners(fd.spread.far, key, 0) {
		if fd.offers.acceptInfo(ctx, &offer{from: name, key: key}) == nil {
			return true
		}
	}
	return false
}

// useInfo uses a stored info if it is fresh, or stale within the limits of RFC 5861. Otherwise it revalidates the
// info with S3. Without a lease (need.afterArrival) this node may have missed a purge, so it revalidates each time.
func (fd *finder) useInfo(
	ctx context.Context, req *object.ReadRequest, info *object.Info, need infoNeed,
) (found, error) {
	f := found{info: info, life: fd.validity.lifetime(req.Key, info), outcome: object.Hit, source: object.SourceDisk}
	if req.OnlyIfHave {
		return handOver(req, f)
	}
	s := fd.validity.checkInfo(req.Key, f, need.afterArrival)
	use := s.use(req)
	// The info is usable, and S3 is asked only so that a download does not mix versions.
	isPrecaution := use != object.UseNot &&
		fd.validity.confirmsHead(req, s.life, s.age, func() bool { return fd.entries.isWhollyStored(req.Key, info) })
	if use != object.UseNot && !isPrecaution {
		if use == object.UseWhileRevalidating && !req.OnlyStored() {
			fd.revalidateLater(ctx, req.Key, info)
		}
		return s.usedAs(use), nil
	}
	if other, done, err := fd.findUnshared(ctx, req); done {
		return other, err
	}
	s.requested = s.age < s.life.Fresh && req.Wish.Strict()
	waiting := ctx
	if isPrecaution {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, timing.PrecautionWait)
		defer cancel()
	}
	shared, err := fd.revalidate(waiting, req, info, infoNeed{
		arrived: need.arrived, afterArrival: s.isSuspect || s.requested, complete: need.complete,
	})
	switch {
	case isPrecaution && isServerError(err) && ctx.Err() == nil:
		return s.usedAs(use), nil
	case err != nil:
		return s.withoutS3(ctx, req, err)
	}
	return s.revalidated(shared, fd.validity.lifetime(req.Key, shared.info)), nil
}

// handOver returns a stored info to another node, which checks its age and purges itself. A suspect info is
// withheld, because a result cannot carry that state.
func handOver(req *object.ReadRequest, f found) (found, error) {
	if !req.Accepts(f.info) || isSuspect(f.info) {
		return found{}, object.ErrNotHeld
	}
	return f, nil
}

// useRecord checks the freshness of an info that came from a tier's record. The caller must not release f.
func (fd *finder) useRecord(ctx context.Context, req *object.ReadRequest, f share, need infoNeed) (found, error) {
	used, err := fd.useInfo(ctx, req, f.info, need)
	if err != nil || used.fetch != nil { // a revalidation holds the record itself
		f.release()
		return used, err
	}
	used.fetch = f.infoFetch
	return used, nil
}
