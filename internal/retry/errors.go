package retry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"rookery/internal/object"
)

// ErrClosed ends requests when the node closes.
var ErrClosed = fmt.Errorf("node is closed: %w", object.ErrUnreachable)

// IsTemporary reports whether the same request may succeed the next time.
func IsTemporary(err error) bool {
	if s3Err, ok := errors.AsType[*object.OriginError](err); ok && !s3Err.Temporary() {
		return false
	}
	return !errors.Is(err, object.ErrGone) && !errors.Is(err, object.ErrBroken)
}

// AsOrigin converts a network error to an *object.OriginError with status 502, or 504 for a timeout.
func AsOrigin(err error) error {
	_, isOrigin := errors.AsType[*object.OriginError](err)
	switch {
	case err == nil, isOrigin, errors.Is(err, object.ErrGone), errors.Is(err, object.ErrBroken),
		errors.Is(err, ErrClosed):
		return err
	case errors.Is(err, context.Canceled):
		return ErrClosed // a fetch is cancelled only when the node closes
	case errors.Is(err, context.DeadlineExceeded):
		return &object.OriginError{Status: http.StatusGatewayTimeout, Message: err.Error()}
	}
	return &object.OriginError{Status: http.StatusBadGateway, Message: err.Error()}
}

// retryAfterOf returns the Retry-After of an error, or 0.
func retryAfterOf(err error) time.Duration {
	if s3Err, ok := errors.AsType[*object.OriginError](err); ok {
		return time.Duration(s3Err.RetryAfter) * time.Second
	}
	return 0
}

// isRetryable reports whether the same read may send the request again. It may not if this node held it back.
func isRetryable(err error) bool {
	s3Err, ok := errors.AsType[*object.OriginError](err)
	isUnsent := ok && s3Err.Unsent
	return IsTemporary(err) && !isUnsent && !errors.Is(err, ErrClosed) && !errors.Is(err, object.ErrSlowList)
}

// isFinal reports whether a request has succeeded, or has got an error response that a hedge would get too.
func isFinal(err error) bool {
	return err == nil || !IsTemporary(err) || errors.Is(err, object.ErrNotModified)
}

// isRequestTimeout reports whether S3, or a load balancer in front of it, has timed out waiting for the request.
// Clients normally retry this error themselves, but they cannot once the body has begun.
func isRequestTimeout(err error) bool {
	s3Err, ok := errors.AsType[*object.OriginError](err)
	return ok && (s3Err.Status == http.StatusRequestTimeout || s3Err.Code == "RequestTimeout")
}
