package gateway

import (
	"context"
	"errors"
	"net/http"

	"rookery/internal/object"
)

// failsAgainstCache reports whether a client's If-Match has failed without a request to S3. The client may
// have the ETag from S3 itself, and know a newer version than the cache.
func (q *question) failsAgainstCache(found *object.Answer, v verdict, err error) bool {
	if q.conditions.IfMatch == "" || q.wish != nil && q.wish.OnlyIfCached {
		return false
	}
	if refused, ok := errors.AsType[*object.OriginError](err); ok {
		return refused.Status == http.StatusNotFound && refused.Remembered > 0
	}
	return err == nil && v.status == http.StatusPreconditionFailed && (found.Outcome == object.Hit || found.Outcome == object.Stale)
}

// hasChanged has the object revalidated, and reports whether it is another one than the cached one, which is
// nil for a 404. If S3 fails, the cached answer stands.
func (q *question) hasChanged(ctx context.Context, cached *object.Answer) bool {
	ask := q.ask(true, object.Range{})
	ask.Purpose, ask.AcceptsPartial = object.ToRecheck, true
	now, err := q.reader.Open(ctx, ask)
	if err != nil {
		refused, ok := errors.AsType[*object.OriginError](err)
		return ok && refused.Status == http.StatusNotFound && cached != nil
	}
	drop(now)
	return cached == nil || now.Info.ETag != cached.Info.ETag
}
