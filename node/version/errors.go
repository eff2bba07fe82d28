package version

import (
	"errors"
	"fmt"
	"net/http"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/validity"
)

// errRepeat makes a fetch send its request again at once.
var errRepeat = errors.New("the response does not decide the version")

// errCached ends a fetch that need not ask S3, because another fetch has cached the info meanwhile.
var errCached = errors.New("the info has been cached meanwhile")

// needsNewFetch reports whether a fetch has ended without a response, so that its reader must begin again.
func needsNewFetch(err error) bool {
	return errors.Is(err, object.ErrAbandoned) || errors.Is(err, errCached)
}

// errLagging stands for the response of a replica that lacks the cached version. It is a failure of S3, so the request
// is retried, and stale-if-error applies.
var errLagging = &object.OriginError{
	Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable",
	Message: "The primary does not answer, and the replica lacks the object's newest version.",
}

// errOlder is errLagging for a replica that has sent an older version. The reader gets the cached one instead.
var errOlder = fmt.Errorf("%w: %w", errLagging, validity.ErrOlderReplica)

// isNotFound reports whether err is a 404 from S3.
func isNotFound(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status == http.StatusNotFound
}

// isTemporaryFailure reports whether err is a temporary failure of S3. A 501 does not count, because it may only mean
// that the server does not support HEAD.
func isTemporaryFailure(err error) bool {
	failed, ok := errors.AsType[*object.OriginError](err)
	return err != nil && flight.IsTemporary(err) && (!ok || failed.Status != http.StatusNotImplemented)
}

// isDown reports whether S3 has failed or its circuit breaker is open. Throttling does not count, whether by S3 or by
// the node's own limits: S3 then still accepts writes, and a retry can succeed. The response to a HEAD has no error
// code, so each 503 from S3 counts as throttling.
func isDown(err error) bool {
	failed, ok := errors.AsType[*object.OriginError](err)
	switch {
	case !ok || !validity.IsServerError(err):
		return false
	case failed.Unsent:
		return failed.Code == "ServiceUnavailable"
	}
	return failed.Status != http.StatusServiceUnavailable && failed.Status != http.StatusTooManyRequests
}

// refusesOnlyBytes reports whether the reader needs only the info, and err is S3's refusal to GET an archived object.
// Such a reader must not get this error, because S3 responds to a HEAD of an archived object with 200, and clients poll
// with HEADs while they wait for a restore (S3 API reference, RestoreObject).
func refusesOnlyBytes(req *object.ReadRequest, err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && req.HeadOnly && refused.Code == "InvalidObjectState"
}
