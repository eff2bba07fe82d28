package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/validity"
)

// This file lets the confirmations of one key overlap. A reader that S3 must confirm cannot use a request that was sent
// before it arrived, so it joins the key's next info fetch. If that fetch waited for the previous one, the parallel
// ranges of a file would take two round trips. It therefore gathers readers only for a moment, and then sends a HEAD.
// The responses are still applied in the order of the fetches, and such a HEAD can only confirm the previous response.

// maxOverlapping is how many confirmations of a key may be in progress. Each gathers its readers for the same fraction
// of S3's usual time, so that the confirmations of a hot key are evenly spaced.
const maxOverlapping = 4

// awaitPrevious waits until the key's previous fetch has its answer, or until f may send a HEAD beside it. In the
// second case it returns true.
func (r *resolver) awaitPrevious(f *infoFetch, key object.Key) (overlaps bool) {
	gathered := time.NewTimer(f.bucket.S3.UsualTime() / maxOverlapping)
	defer gathered.Stop()
	if oldest := f.earlier(maxOverlapping); oldest != nil {
		<-oldest.done
	}
	select {
	case <-f.prev.done:
		return false
	case <-gathered.C:
	}
	if f.prev.isDone() || !r.gainsByHead(f, key) {
		<-f.prev.done
		return false
	}
	return true
}

// earlier returns the fetch that is n places before f in the key's queue, or nil if the queue is shorter.
func (f *infoFetch) earlier(n int) *infoFetch {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	for ; n > 0 && f != nil; n-- {
		f = f.prev
	}
	return f
}

func (f *infoFetch) isDone() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}

// gainsByHead reports whether the readers of f need a request of their own whatever the previous fetch brings, and a
// HEAD is probably all that they need.
func (r *resolver) gainsByHead(f *infoFetch, key object.Key) bool {
	need, isGet := f.needs()
	if need.part.Kind != object.Whole || r.validity.Freshness(key).Unstored || r.entries.Unstorable.Has(key) {
		return false
	}
	if need.motive.Cause == object.CauseChanged {
		return false // the previous fetch probably brings a new version, which a HEAD beside it cannot confirm
	}
	stored, isStored := r.Store.Info(key)
	if !isStored {
		_, bringsBytes := f.prev.needs()
		return need.afterArrival && (bringsBytes || !isGet)
	}
	isNeverFresh := r.validity.Lifetime(key, &stored).Fresh == 0
	return stored.Strong() && (need.afterArrival || isNeverFresh)
}

// confirmPrevious sends a HEAD while the key's previous fetch is in progress, and then waits for that fetch. The answer
// is empty unless the two agree.
func (r *resolver) confirmPrevious(f *infoFetch, key object.Key) answer {
	purgeIndex := f.markSent(asking)
	info, err := f.head(key)
	prev := f.prev
	<-prev.done
	f.leaveQueue()
	switch {
	case isNotFound(err) && isNotFound(prev.err), isOutage(err) && isOutage(prev.err):
		return answer{err: flight.AsOrigin(err)}
	case err != nil, prev.info == nil, !prev.info.IsConfirmedBy(info):
		return answer{}
	}
	info.Note = purgeIndex
	if f.compareWithShown(info) != nil || r.validity.CheckPurges(key, info) != purge.Alive {
		return answer{}
	}
	r.storeInfo(f, key, info)
	return answer{info: info, from: fromS3, status: http.StatusOK}
}

// head sends a HEAD for the fetch.
func (f *infoFetch) head(key object.Key) (*object.Info, error) {
	return f.s3().Head(f.ctx, func(ctx context.Context) (*object.Info, error) {
		return f.bucket.Origin.Head(ctx, key, "")
	})
}

// isNotFound reports whether err is a 404 from S3.
func isNotFound(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status == http.StatusNotFound
}

// isOutage reports whether err shows that S3 cannot answer at present.
func isOutage(err error) bool {
	return validity.IsServerError(err) && !errors.Is(err, object.ErrAbandoned)
}
