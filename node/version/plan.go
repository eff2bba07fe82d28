package version

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/validity"
)

// This file has the methods with which a reader decides whether the cache can serve it, and what it needs otherwise.

// newNeed returns the part of the reader's need that does not depend on the cache.
func (r *reader) newNeed() need {
	limitsAge := r.req.CacheControl.Strict() && !r.req.CacheControl.NamesVersion()
	return need{
		bucket: r.bucket, key: r.req.Key, entry: r.entry, priority: r.req.Priority, arrived: r.arrived,
		afterArrival: r.hadOldResponse || !r.isLeased || limitsAge, isComplete: !r.req.AcceptsPartial,
		wantsBytes: !r.req.HeadOnly, followsHead: r.mustGet, isChanging: r.entry.IsChanging, clientRange: r.req.Range,
	}
}

// isEntryUsable reports whether the entry can be served, at least after a revalidation.
func (r *reader) isEntryUsable() bool {
	key, info := r.req.Key, r.entry.Info
	if info == nil || r.Validity.CheckPurges(key, info) == purge.Dead {
		return false
	}
	isLoaded := r.entry.Changes == 0 // the bytes may be in the external cache
	return isLoaded || r.Entries.IsUsable(key, info, !r.req.HeadOnly)
}

// useEntry returns the entry if it is fresh, or is stale within the limits of RFC 5861. Otherwise it returns no info,
// and completes n for a revalidation.
func (r *reader) useEntry(ctx context.Context, n *need) (validity.Found, error) {
	req, info := r.req, r.entry.Info
	cached := validity.Found{
		Info: info, Life: r.Validity.Lifetime(req.Key, info), Outcome: object.Hit, Source: object.SourceDisk,
		Changes: r.entry.Changes,
	}
	if req.OnlyIfHave {
		// Another node checks the info's age and the purges itself, but no field could tell it that the info is
		// suspect.
		if !req.Accepts(info) || validity.IsSuspect(info) {
			return validity.Found{}, object.ErrNotHeld
		}
		return cached, nil
	}
	s := &r.stale
	*s = r.Validity.CheckInfo(req.Key, cached, !r.isLeased)
	isWhole := func() bool { return r.Entries.WasWhollyStored(req.Key, info) }
	use := s.Use(req)
	switch {
	case use == object.UseNot, use == object.UseWhileRevalidating && r.isBackground:
		r.precaution = object.UseNot
	case r.Validity.ConfirmsOpen(req, info, s.Life, s.Age, isWhole) && !r.Entries.SkipsPrecaution(req):
		r.precaution = use
	default:
		if use == object.UseWhileRevalidating && !req.OnlyStored() {
			r.revalidateLater(ctx, r.bucket, req.Key, info)
		}
		return s.UsedAs(use), nil
	}
	n.motive = r.Validity.Motive(req.Key, r.Validity.CauseOfRevalidation(req, s, r.isLeased, isWhole), info)
	return validity.Found{}, r.planRevalidation(ctx, n)
}

// planRevalidation completes n for a revalidation of r.stale.
func (r *reader) planRevalidation(ctx context.Context, n *need) error {
	req, s, control := r.req, &r.stale, r.req.CacheControl
	if req.OnlyStored() {
		return object.ErrNotHeld
	}
	// Replacing the bytes of a version without a strong ETag would fetch the whole object for each range.
	if cold := coldRequest(req); control.IsStrongRead() && !s.Info.Strong() && cold.isRange() {
		r.isAlone = true
	}
	s.Requested = s.IsFreshButRefused(req)
	isNeverFresh := s.Life.Fresh == 0 && !control.NamesVersion()
	n.afterArrival = n.afterArrival || s.IsSuspect || isNeverFresh || req.Suspect == s.Info.Version
	n.outlastsReaders = r.precaution != object.UseNot || req.Purpose == object.ToRevalidate
	n.request, n.fallback = r.revalidationRequest(ctx, r.bucket, req, &r.entry), fallbackOf(req)
	if n.request.isForced && r.entry.IsChanging {
		n.motive.Cause = object.CauseChanged
	}
	return nil
}

// planMiss completes n for an object without a usable entry. It returns the key's cached 404 or 403, if there is one
// that the reader may get.
func (r *reader) planMiss(n *need) error {
	req, key := r.req, r.req.Key
	isPurged := r.entry.Info != nil && r.Validity.CheckPurges(key, r.entry.Info) == purge.Dead
	n.motive = r.Validity.Motive(key, r.Validity.CauseOfMiss(key, isPurged || r.mustGet), nil)
	absent, purgeIndex := r.Entries.Negative.Get(key)
	if absent != nil && !refusesOnlyBytes(req, absent) && r.Validity.CheckKey(key, purgeIndex) == purge.Alive {
		switch {
		case !r.isLeased:
			n.motive.Cause = object.CauseNoLease
		case req.CacheControl.Strict():
			n.motive.Cause = object.CauseRequested
		case !r.hadOldResponse:
			return absent
		}
	}
	if req.OnlyStored() {
		return object.ErrNotHeld
	}
	n.request, n.mayLoad = r.missRequest(n), r.entryFetch == nil && !r.mustGet
	if _, hasUpload := r.Uploads.Find(key); hasUpload && !r.mustGet { // only the headers are missing
		n.request, n.motive.Cause = request{}, object.CauseWritten
	}
	return nil
}

// missRequest returns the request for an object without a usable entry.
func (r *reader) missRequest(n *need) request {
	q := coldRequest(r.req)
	// A reader of the whole object still joins a fetch if it can, which may bring a 404 or a cacheable version.
	needsOwnGet := q.isRange() || n.afterArrival
	switch key := r.req.Key; {
	case r.isWeak:
		q = request{isGet: true}
	case needsOwnGet && (r.Validity.Freshness(key).Unstored || r.Entries.Unstorable.Has(key)):
		return unsharedRequest(r.req)
	}
	q.isForced = q.isGet && (r.mustGet || r.entry.IsChanging && n.afterArrival)
	return q
}
