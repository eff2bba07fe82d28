package origin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// healthSignal is what the outcome of a request says about the health of S3.
type healthSignal int

const (
	silent healthSignal = iota // the outcome says nothing about the origin's health
	good
	bad
	hung // a timeout while another replica is healthy; after another failure, it opens the breaker at once
)

// signalOf returns what the outcome of a request says about the origin's health. It never returns hung.
func signalOf(ctx context.Context, err error) healthSignal {
	refused, isRefused := errors.AsType[*object.OriginError](err)
	switch {
	case err == nil, isNotFound(err):
		return good
	case ctx.Err() != nil, errors.Is(err, s3client.ErrCredentials), errors.Is(err, s3client.ErrNoAddress):
		return silent
	case isRefused:
		if refused.Unsent {
			return silent
		}
		if refused.Status < 500 || refused.Status == http.StatusNotImplemented {
			return good // includes 501, because clients can request operations that S3 does not support
		}
		return bad
	case errors.Is(err, io.ErrUnexpectedEOF):
		return bad
	}
	// The remaining errors report another version, a 304 or an inconsistent response. In each case the origin has
	// responded, so it works.
	return good
}

// isNotFound reports whether err is a 404. These are frequent, so it lets callers skip their checks for failures.
func isNotFound(err error) bool {
	s3Err, ok := err.(*object.OriginError) //nolint:errorlint // a wrapper may change the meaning
	return ok && s3Err.Status == http.StatusNotFound && !s3Err.Unsent
}

// signalForBreaker is like signalOf, but returns hung for a timeout while another replica is healthy.
func signalForBreaker(ctx context.Context, err error, hasFailover bool) healthSignal {
	signal := signalOf(ctx, err)
	if signal == bad && hasFailover && isTimeout(err) {
		return hung
	}
	return signal
}

// isTimeout reports whether a request has failed because S3 sent nothing for too long.
func isTimeout(err error) bool {
	if refused, ok := errors.AsType[*object.OriginError](err); ok {
		return refused.Status == http.StatusGatewayTimeout
	}
	return errors.Is(err, s3client.ErrSilent)
}

// culprit returns the name under which the breaker counts a failure. That is normally the key, but it is the key's
// prefix if S3 has asked the node to slow down.
func culprit(name string, err error) string {
	if isThrottle(err) {
		return prefixOf(name)
	}
	return name
}

// prefixOf returns a key's name up to its last slash. S3 throttles requests by prefix but does not reveal the prefixes,
// so the node assumes this one.
func prefixOf(name string) string { return name[:strings.LastIndexByte(name, '/')+1] }

// errNoSignal stands for a result that says nothing about the health of S3.
var errNoSignal = &object.OriginError{Unsent: true}

// isServerError reports whether a request has failed with a 5xx other than a timeout.
func isServerError(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status != http.StatusGatewayTimeout && signalOf(context.Background(), err) == bad
}
