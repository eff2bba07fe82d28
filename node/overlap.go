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
// Such a HEAD can only confirm the stored version or the previous response, so the store changes in the order of the
// fetches.

const (
	// maxOverlapping is how many confirmations of a key may be in progress.
	maxOverlapping = 4
	// gatherShare is the fraction of S3's usual time for which a confirmation gathers the readers that arrive together.
	gatherShare = 32
)

// awaitPrevious waits until the key's earlier fetches have their answers, or until f may send a HEAD beside them. In
// the second case it returns true.
func (r *resolver) awaitPrevious(f *infoFetch, key object.Key) (overlaps bool) {
	usual := f.bucket.S3.UsualTime()
	wait := usual / gatherShare
	running := f.running()
	if len(running) > 1 { // space the further ones evenly, so that no reader of a hot key waits long for a turn
		wait = max(wait, time.Until(running[0].overlapTime().Add(usual/maxOverlapping)))
	}
	gathered := time.NewTimer(wait)
	defer gathered.Stop()
	if len(running) >= maxOverlapping {
		<-running[maxOverlapping-1].done
	}
	select {
	case <-f.prev.done:
	case <-gathered.C:
	}
	if len(f.running()) > 0 && r.gainsByHead(f, key) {
		return true
	}
	f.awaitEarlier()
	return false
}

// running returns the fetches before f in the key's queue that have no answer yet. The newest is first.
func (f *infoFetch) running() (all []*infoFetch) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	for earlier := f.prev; earlier != nil; earlier = earlier.prev {
		if !earlier.isPublished() {
			all = append(all, earlier)
		}
	}
	return all
}

// awaitEarlier waits until all fetches before f have their answers. f.prev is then the last one that could change the
// store.
func (f *infoFetch) awaitEarlier() {
	for isLast := false; !isLast; isLast = !f.skipOvertaking() {
		<-f.prev.done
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

// confirmPrevious sends a HEAD while the key's previous fetch is in progress. Unless the HEAD confirms the stored
// version, it then waits for that fetch, and the answer is empty unless the two agree.
func (r *resolver) confirmPrevious(f *infoFetch, key object.Key) answer {
	purgeIndex := f.markOverlapping()
	info, err := f.head(key)
	if err == nil {
		info.PurgeIndex = purgeIndex
		if r.confirmsStored(f, key, info) && f.overtake() {
			return answer{info: info, from: fromS3, status: http.StatusOK}
		}
	}
	f.awaitEarlier()
	prev := f.prev
	f.leaveQueue()
	switch {
	case isNotFound(err) && isNotFound(prev.err), isOutage(err) && isOutage(prev.err):
		return answer{err: flight.AsOrigin(err)}
	case err != nil, prev.info == nil, !prev.info.IsConfirmedBy(info):
		return answer{}
	}
	if f.compareWithShown(info) != nil || r.validity.CheckPurges(key, info) != purge.Alive {
		return answer{}
	}
	r.storeInfo(f, key, info)
	return answer{info: info, from: fromS3, status: http.StatusOK}
}

// confirmsStored reports whether the info from a HEAD is that of the stored version, which no purge has ended.
func (r *resolver) confirmsStored(f *infoFetch, key object.Key, info *object.Info) bool {
	stored, isStored := r.Store.Info(key)
	return isStored && stored.IsConfirmedBy(info) && !validity.IsSuspect(&stored) &&
		r.validity.CheckPurges(key, &stored) == purge.Alive && f.compareWithShown(info) == nil
}

// head sends a HEAD for the fetch.
func (f *infoFetch) head(key object.Key) (*object.Info, error) {
	return f.s3().Head(f.ctx, func(ctx context.Context, a object.Attempt) (*object.Info, error) {
		a.Motive = f.attempt.Motive
		return f.bucket.Origin.Head(ctx, key, a)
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
