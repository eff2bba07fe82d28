package writes

import (
	"context"
	"slices"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

// purgeWritten purges the objects of a write that S3 has done, and returns the result for its client.
func (w *Writer) purgeWritten(ctx context.Context, e *entry, written *object.Written) (*object.Written, error) {
	exclusive := w.exclusiveBuckets(e.orders)
	var isComplete, isCovered bool
	if w.claimsCanCover(e, exclusive) {
		isComplete, isCovered = w.purgeClaimed(ctx, e)
	} else {
		isComplete, isCovered = w.purgeNow(ctx, e), len(exclusive) == 0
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

// claimsCanCover reports whether an entry's claims can stand in for its purge in the exclusive buckets. They cannot if
// a reload has made a further bucket exclusive, or if nodes serve a bucket without a lease.
func (w *Writer) claimsCanCover(e *entry, exclusive []string) bool {
	return len(exclusive) > 0 && !slices.ContainsFunc(exclusive, func(bucket string) bool {
		isClaimed := slices.Contains(e.claimed, bucket) || slices.Contains(e.claimed, object.Every)
		return !isClaimed || w.o.ServesWithoutLease(bucket)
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
