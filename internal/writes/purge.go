package writes

import (
	"context"
	"slices"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

// purgeWritten purges the objects of a write that S3 has done, and returns the result for its client. mayKeepVersion
// says that the write may have changed only headers. A claim leads to a revalidation, and a 304 would renew the former
// headers, so no claim can stand in for the purge of such a write.
func (w *Writer) purgeWritten(
	ctx context.Context, e *entry, written *object.Written, mayKeepVersion bool,
) (*object.Written, error) {
	needsCover := hasScope(e.orders, w.needsClaim)
	var isComplete, isCovered bool
	if needsCover && !mayKeepVersion && w.claimsCanCover(e) {
		isComplete, isCovered = w.purgeClaimed(ctx, e)
	} else {
		isComplete, isCovered = w.purgeNow(ctx, e), !needsCover
	}
	switch {
	case isComplete:
		return written, nil
	case !isCovered:
		w.pendingErrors.Inc()
		return nil, object.ErrPurgePending
	}
	w.pendingSuccesses.Inc()
	written.Pending = true
	return written, nil
}

// needsClaim reports whether a write may succeed only once no node serves the former state of a scope. A bucket with
// stale_without_lease has given that up, unless it is exclusive.
func (w *Writer) needsClaim(s purge.Scope) bool {
	allowsOldReads := w.o.ServesWithoutLease(s.Bucket) && !w.o.IsExclusive(s.Bucket)
	return s.Kind == purge.Object && w.readersRelyOnScope(s) && !allowsOldReads
}

// claimsCanCover reports whether an entry's claims can stand in for its purge. A write to an exclusive bucket must be
// covered in every bucket whose readers rely on the purge, even in one with stale_without_lease.
func (w *Writer) claimsCanCover(e *entry) bool {
	mustCover := w.needsClaim
	if hasScope(e.orders, func(s purge.Scope) bool { return w.o.IsExclusive(s.Bucket) }) {
		mustCover = w.readersRelyOnScope
	}
	return !hasScope(e.orders, func(s purge.Scope) bool { return mustCover(s) && !w.claimsReach(e, s.Bucket) })
}

// claimsReach reports whether an entry's claims end a bucket's former state. They do not if a reload has made its
// readers rely on purges during the write, or if nodes serve it without a lease.
func (w *Writer) claimsReach(e *entry, bucket string) bool {
	isClaimed := slices.Contains(e.claimed, bucket) || slices.Contains(e.claimed, object.Every)
	return isClaimed && !w.o.ServesWithoutLease(bucket)
}

// isSameObject reports whether a copy's source, which may be nil, is its target under any name.
func (w *Writer) isSameObject(source *object.Key, target object.Key) bool {
	return slices.ContainsFunc(w.twinsOf(source), func(twin object.Key) bool {
		return twin.Bucket == target.Bucket && object.Resolve(twin.Name) == object.Resolve(target.Name)
	})
}

// purgeClaimed is purgeNow for a write that S3 has done. isCovered reports that no node serves the former state of the
// claimed buckets.
func (w *Writer) purgeClaimed(ctx context.Context, e *entry) (isComplete, isCovered bool) {
	reports, isCovered, err := w.o.Register.PurgeWritten(ctx, e.claimed, e.orders, purgeWait)
	_, isComplete = w.completion(reports, err)
	w.schedule(e, isComplete)
	return isComplete, isCovered
}

// purgeNow purges the objects of a write for the first time, and reports whether that is complete. A node without a
// lease would probably wait in vain, so it postpones a purge on which no reader relies.
func (w *Writer) purgeNow(ctx context.Context, e *entry) (complete bool) {
	complete = !e.needsPurge(ctx)
	if !complete && (w.isLeased() || w.readersRelyOn(e.orders)) {
		_, complete = w.purge(ctx, e.orders)
	}
	w.schedule(e, complete)
	return complete
}

// purge commits orders and waits for them. It returns the highest of their numbers, and whether all are complete.
func (w *Writer) purge(ctx context.Context, orders []purge.Order) (number uint64, complete bool) {
	return w.completion(w.o.Purge(ctx, orders, purgeWait))
}

// completion returns the highest number of some purges and whether all are complete, and logs their error.
func (w *Writer) completion(reports []*council.Report, err error) (number uint64, complete bool) {
	if err != nil {
		w.o.Log.Warn("purging written objects failed; it will be repeated", "error", err)
		return 0, false
	}
	for _, r := range reports {
		if !r.Complete {
			return 0, false
		}
		number = max(number, r.Number)
	}
	return number, true
}
