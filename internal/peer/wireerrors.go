package peer

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"rookery/internal/object"
)

// failure is the number of an error on the wire. Zero means success.
type failure uint8

const (
	failedNot      failure = 0
	failedInternal failure = 1 // any error that has no code of its own; the owner's log has its text
	failedOrigin   failure = 2 // followed by an *object.OriginError
	failedGone     failure = 3
	failedNotHeld  failure = 4
	failedBusy     failure = 5
	failedBroken   failure = 6
	failedBucket   failure = 7
	failedRange    failure = 8
	failedTime     failure = 9
	// failedBefore marks a cached *object.OriginError. It is followed by the time until the error expires, and then by
	// the same fields as failedOrigin. The time is 0 for a stale error.
	failedBefore failure = 10
	// failedMarked is followed by a delete marker's time and version, and then by failedOrigin or failedBefore.
	failedMarked failure = 11
	// failedDerive and failedCannotDerive occur only in responses to requests for variants.
	failedDerive       failure = 12 // followed by an *object.DeriveError
	failedCannotDerive failure = 13
	// failedChanged is the code for errFileChanged. It is sent only after frames without CRCs.
	failedChanged failure = 14
	// failedReferred and failedIndexed are sent only to nodes that support trees. failedReferred is not an error: it is
	// followed by an object.Referral and the head of a result. failedIndexed is followed by a purge index and the
	// cached error to which the index belongs.
	failedReferred failure = 15
	failedIndexed  failure = 16
)

// errFileChanged means that the owner's cache file changed while it was being sent, so the client may already have
// forwarded wrong bytes. The client must not resume such a body from another node.
var errFileChanged = errors.New("a file of the owner's cache was changed while its bytes were sent")

// errTimeUp means that the owner had not finished its response when the client's time limit ended. The client may
// receive this error just before its own timer fires.
var errTimeUp = fmt.Errorf("no answer in time: %w", context.DeadlineExceeded)

// wireErrors lists the sentinel errors that cross the wire, so that the client returns the same error as the server
// had.
var wireErrors = [...]struct {
	number failure
	err    error
	kind   string // the metrics' label
}{
	{failedGone, object.ErrGone, "gone"},
	{failedNotHeld, object.ErrNotHeld, "not_held"},
	{failedBusy, object.ErrBusy, "busy"},
	{failedBroken, object.ErrBroken, "broken"},
	{failedBucket, object.ErrUnknownBucket, "unknown_bucket"},
	{failedRange, object.ErrUnsatisfiableRange, "range"},
	{failedTime, errTimeUp, "canceled"},
	{failedCannotDerive, object.ErrCannotDerive, "cannot_derive"},
	{failedChanged, errFileChanged, "file_changed"},
}

const (
	maxCodeBytes    = 128
	maxMessageBytes = 1 << 10
	maxMarkerBytes  = 1 << 10 // the longest version ID of a delete marker
	maxStatus       = 999
	maxRetrySeconds = 24 * 60 * 60
)

// appendFailure encodes an error, or success if err is nil.
func appendFailure(dst []byte, err error) []byte {
	if err == nil {
		return append(dst, byte(failedNot))
	}
	if refused, ok := errors.AsType[*object.DeriveError](err); ok {
		dst = binary.LittleEndian.AppendUint16(append(dst, byte(failedDerive)), uint16(refused.Status))
		dst = binary.LittleEndian.AppendUint32(dst, milliseconds(refused.RetryAfter))
		return appendBytes(appendBytes(dst, cut(refused.Code, maxCodeBytes)), cut(refused.Message, maxMessageBytes))
	}
	if origin, ok := errors.AsType[*object.OriginError](err); ok {
		if origin.Remembered != 0 {
			dst = append(dst, byte(failedBefore))
			dst = binary.LittleEndian.AppendUint32(dst, milliseconds(origin.Remembered))
		} else {
			dst = append(dst, byte(failedOrigin))
		}
		dst = binary.LittleEndian.AppendUint16(dst, uint16(origin.Status))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(max(0, origin.RetryAfter)))
		dst = appendBytes(dst, cut(origin.Code, maxCodeBytes))
		return appendBytes(dst, cut(origin.Message, maxMessageBytes))
	}
	for _, t := range wireErrors {
		if errors.Is(err, t.err) {
			return append(dst, byte(t.number))
		}
	}
	return append(dst, byte(failedInternal))
}

// appendMarker encodes the S3 delete marker that err reports, and appends nothing if err reports none. The caller must
// append the error itself next.
func appendMarker(dst []byte, err error) []byte {
	origin, ok := errors.AsType[*object.OriginError](err)
	if !ok || !origin.DeleteMarker {
		return dst
	}
	dst = append(dst, byte(failedMarked))
	var made int64
	if !origin.LastModified.IsZero() {
		made = origin.LastModified.Unix()
	}
	return appendBytes(appendInt(dst, made), cut(origin.Version, maxMarkerBytes))
}

// continuesWith reports whether the next byte is the given error code. It does not consume the byte.
func (f *fields) continuesWith(kind failure) bool {
	rest := f.Rest()
	return len(rest) > 0 && failure(rest[0]) == kind
}

// marked decodes a delete marker that appendMarker has encoded, and the error after it.
func (f *fields) marked() error {
	made, version := f.i64(), f.str(maxMarkerBytes)
	if !f.continuesWith(failedOrigin) && !f.continuesWith(failedBefore) {
		f.Fail()
		return errFrame
	}
	err := f.failure()
	if origin, ok := errors.AsType[*object.OriginError](err); ok {
		origin.DeleteMarker, origin.Version = true, version
		if made != 0 {
			origin.LastModified = time.Unix(made, 0).UTC()
		}
	}
	return err
}

// failure decodes an error that appendFailure has encoded; nil means success.
func (f *fields) failure() error {
	switch number := failure(f.Byte()); {
	case f.Failed():
		return errFrame
	case number == failedNot:
		return nil
	case number == failedMarked:
		return f.marked()
	case number == failedIndexed:
		return f.indexed()
	case number == failedDerive:
		return f.deriveError()
	case number == failedOrigin, number == failedBefore:
		var left time.Duration
		if number == failedBefore {
			left = cmp.Or(time.Duration(f.u32())*time.Millisecond, -time.Second)
		}
		status, retry := f.u16(), f.u32()
		if status > maxStatus {
			f.Fail()
		}
		return &object.OriginError{
			Status: int(status), Remembered: left, RetryAfter: int(min(retry, maxRetrySeconds)),
			Code: f.str(maxCodeBytes), Message: f.str(maxMessageBytes),
		}
	default:
		return number.err()
	}
}

// deriveError decodes what follows failedDerive.
func (f *fields) deriveError() error {
	status, retry := f.u16(), time.Duration(f.u32())*time.Millisecond
	if status > maxStatus {
		f.Fail()
	}
	return &object.DeriveError{
		Status: int(status), RetryAfter: retry, Code: f.str(maxCodeBytes), Message: f.str(maxMessageBytes),
	}
}

func (n failure) err() error {
	for _, t := range wireErrors {
		if n == t.number {
			return t.err
		}
	}
	return fmt.Errorf("%w: error number %d from the other node", object.ErrUnreachable, n)
}

// kinds returns all labels that kindOf can return.
func kinds() []string {
	all := []string{"unreachable", "origin", "derive"}
	for _, t := range wireErrors {
		all = append(all, t.kind)
	}
	return all
}

// kindOf returns the label of an error in the metrics.
func kindOf(err error) string {
	if _, ok := errors.AsType[*object.OriginError](err); ok {
		return "origin"
	}
	if _, ok := errors.AsType[*object.DeriveError](err); ok {
		return "derive"
	}
	for _, t := range wireErrors {
		if errors.Is(err, t.err) {
			return t.kind
		}
	}
	// ErrUnreachable may wrap a timeout of the connection, which must not count as a cancellation by the caller.
	silent := errors.Is(err, object.ErrUnreachable)
	if !silent && (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)) {
		return "canceled"
	}
	return "unreachable"
}
