package worker

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"rookery/internal/object"
)

// The codes of the errors that a Pool makes.
const (
	CodeBusy     = "SlowDown"       // 503: the queue is full, or the job has waited too long
	CodeTooLarge = "EntityTooLarge" // 413: too much memory or output
	CodeTimeout  = "DeriveTimeout"  // 504
	CodeFailed   = "DeriveFailed"   // 500: the worker crashed, or its Handler failed
)

const (
	retryAfter = time.Second // of CodeBusy
	mib        = int64(1 << 20)
)

var (
	errClosed   = fmt.Errorf("%w: the workers have been shut down", object.ErrCannotDerive)
	errProtocol = errors.New("invalid message")
)

// Refuse returns the error with which a Handler refuses its input. The client sees all of it.
func Refuse(status int, code, format string, args ...any) error {
	return &object.DeriveError{Status: status, Code: code, Message: fmt.Sprintf(format, args...)}
}

func busyError(message string) error {
	return &object.DeriveError{
		Status: http.StatusServiceUnavailable, Code: CodeBusy, Message: message, RetryAfter: retryAfter,
	}
}

func neverFitsError(need, budget int64) error {
	return Refuse(http.StatusRequestEntityTooLarge, CodeTooLarge,
		"The job needs %d MiB of memory, but derive.memory is %d MiB.", (need+mib-1)/mib, budget/mib)
}

func overdrawnError(reserved int64) error {
	return Refuse(http.StatusRequestEntityTooLarge, CodeTooLarge,
		"The job needed more than the %d MiB that it had reserved of derive.memory.", reserved/mib)
}

func outputError(limit int64) error {
	return Refuse(http.StatusRequestEntityTooLarge, CodeTooLarge, "The result is larger than %d bytes.", limit)
}

func timeoutError(limit time.Duration) error {
	return Refuse(http.StatusGatewayTimeout, CodeTimeout, "The job took longer than derive.timeout (%s).", limit)
}

func crashError() error {
	return Refuse(http.StatusInternalServerError, CodeFailed, "The worker ended during the job.")
}
