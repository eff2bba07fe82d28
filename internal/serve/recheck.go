package serve

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
)

// failsAgainstCache reports whether a client's If-Match has failed without a request to S3. The client may
// have the ETag from S3 itself, and know a newer version than the cache.
func (q *readRequest) failsAgainstCache(found *object.Result, v selection, err error) bool {
	if q.conditions.IfMatch == "" || q.control != nil && q.control.OnlyIfCached {
		return false
	}
	if refused, ok := errors.AsType[*object.OriginError](err); ok {
		return refused.Status == http.StatusNotFound && refused.Remembered > 0
	}
	return err == nil && v.status == http.StatusPreconditionFailed &&
		(found.Outcome == object.Hit || found.Outcome == object.Stale)
}

// hasChanged has the object revalidated, and reports whether it is another one than the cached one, which is
// nil for a 404. If S3 fails, the cached answer stands.
func (q *readRequest) hasChanged(ctx context.Context, cached *object.Result) bool {
	read := q.forNode(true, object.Range{})
	read.Purpose, read.AcceptsPartial = object.ToRecheck, true
	now, err := q.reader.Open(ctx, read)
	if err != nil {
		refused, ok := errors.AsType[*object.OriginError](err)
		return ok && refused.Status == http.StatusNotFound && cached != nil
	}
	drop(now)
	return cached == nil || now.Info.ETag != cached.Info.ETag
}
