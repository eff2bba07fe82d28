package serve

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
)

// ifRangeWait limits the wait for S3 after a failed If-Range. The cached object is a valid response too.
const ifRangeWait = 3 * time.Second

// failsAgainstCache reports whether a client's If-Match has failed without a request to S3. The client may
// have the ETag from S3 itself, and know a newer version than the cache.
func (q *readRequest) failsAgainstCache(found *object.Result, v selection, err error) bool {
	if q.conditions.IfMatch == "" || !q.mayRecheck() {
		return false
	}
	if err != nil {
		return isCachedAbsence(err)
	}
	return v.status == http.StatusPreconditionFailed && isFromCache(found)
}

// changedForIfRange reports whether a client's If-Range has failed against the cache, and S3 has another version.
func (q *readRequest) changedForIfRange(ctx context.Context, cached *object.Result, v selection) bool {
	if !v.hasBody() || q.conditions.RangeHolds(&cached.Info) || !isFromCache(cached) || !q.mayRecheck() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, ifRangeWait)
	defer cancel()
	return q.hasChanged(ctx, cached)
}

// hasChanged has the object revalidated, and reports whether it is another one than the cached one, which is
// nil for a 404. If S3 fails, the cached answer stands.
func (q *readRequest) hasChanged(ctx context.Context, cached *object.Result) bool {
	read := q.forNode(true, object.Range{})
	read.Purpose, read.AcceptsPartial = object.ToRecheck, true
	now, err := q.openInfo(ctx, read)
	if err != nil {
		refused, ok := errors.AsType[*object.OriginError](err)
		return ok && refused.Status == http.StatusNotFound && cached != nil
	}
	return cached == nil || now.Info.ETag != cached.Info.ETag || !now.Info.LastModified.Equal(cached.Info.LastModified)
}

// mayRecheck reports whether a request to S3 is allowed, and could show more than the read itself has.
func (q *readRequest) mayRecheck() bool {
	isOnlyIfCached := q.control != nil && q.control.OnlyIfCached
	return !isOnlyIfCached && !q.isStrong
}

// isFromCache reports whether a result's version may be one that S3 named before the read began.
func isFromCache(found *object.Result) bool {
	return found.Outcome == object.Hit || found.Outcome == object.Stale || found.Collapsed ||
		heldInPart(found) && found.ForwardStatus == 0
}

// isCachedAbsence reports whether err is a 404 from the negative cache.
func isCachedAbsence(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status == http.StatusNotFound && refused.Remembered > 0
}
