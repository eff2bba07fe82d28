package object

import (
	"errors"
	"fmt"
	"net/http"
	"time"
)

// Errors that packages return to each other and, by number, nodes to each other.
var (
	// ErrUnreachable says that a node gave no usable response: no connection, a timeout, a broken frame, or
	// it refuses to exchange data with this node. Try the next one.
	ErrUnreachable = errors.New("node unreachable")
	// ErrInterrupted is an ErrUnreachable that concerns only one body's connection. Ask the same node for the rest.
	ErrInterrupted = fmt.Errorf("%w: the connection did not resume after a pause", ErrUnreachable)
	// ErrSlow is an ErrUnreachable of a node that is passed over because it is far slower than the others.
	ErrSlow = fmt.Errorf("%w: it is far slower than the others", ErrUnreachable)
	// ErrGone says that S3 has replaced the pinned version. Ask the key's owner again with the version as
	// Suspect.
	ErrGone = errors.New("version is gone")
	// ErrNotHeld says that the object is not stored, for a ReadRequest with OnlyIfHave or a client's
	// only-if-cached.
	ErrNotHeld = errors.New("not held")
	// ErrBusy says that a limit on bytes or requests is reached. Clients get a 503 with Retry-After.
	ErrBusy = errors.New("too busy")
	// ErrNoSlot is the cause of an OriginError whose request found all connections to the origin in use.
	ErrNoSlot = errors.New("no place for another request to the origin")
	// ErrBroken says that a response of S3 is inconsistent: too short or long, a wrong Content-Range, a
	// changed ETag. Nothing of it is stored. Clients get a 502 unless the response has begun.
	ErrBroken = errors.New("inconsistent answer from the origin")
	// ErrUpload says that a client's body ended early or could not be read. S3 has not received all of it.
	ErrUpload = errors.New("the client's body broke off")
	// ErrUnknownBucket says that the node has no bucket of that name in its configuration.
	ErrUnknownBucket = errors.New("unknown bucket")
)

// OriginError is an error response of S3, or the failure to get a response. Status, Code and Message are
// S3's own.
type OriginError struct {
	Status  int    // HTTP status; 502 or 504 when S3 gave no response
	Code    string // S3 error code ("NoSuchKey"); "" if unknown, as after a HEAD
	Message string
	// Details are more elements of S3's error document, as XML. They say what is wrong with the request, such as
	// ArgumentName. Only the node that sent the request knows them.
	Details string
	// RetryAfter is S3's Retry-After in seconds; 0 if there was none.
	RetryAfter int
	// Unsent says that this node refused the request to protect S3: a limit was reached or a breaker is
	// open. Such requests must not be retried at once.
	Unsent bool
	// Remembered is how much longer this error is cached; 0 if it comes directly from S3, and below 0 if it is stale.
	Remembered time.Duration
	// PurgeIndex is the position in the purge log from before S3 was asked for a cached error. It is nil if the error
	// is not cached.
	PurgeIndex *PurgeIndex
	// Replica says that the response came from a replica other than the first, which may lag behind.
	Replica bool
	// DeleteMarker says that the requested version is a delete marker, with LastModified and Version. Those
	// are zero if S3 did not send them.
	DeleteMarker bool
	LastModified time.Time
	Version      string
}

func (e *OriginError) Error() string {
	return fmt.Sprintf("origin: %d %s: %s", e.Status, e.Code, e.Message)
}

// Temporary reports whether a retry may succeed: S3 gave no response or a 5xx, or asked to slow down. A 501
// is permanent, since S3 does not support the request.
func (e *OriginError) Temporary() bool {
	return e.Status >= 500 && e.Status != http.StatusNotImplemented || e.Status == http.StatusTooManyRequests
}
