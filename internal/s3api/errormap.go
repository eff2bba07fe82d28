package s3api

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
)

// StatusClientGone appears only in the log, since the client cannot read it. It is nginx's convention;
// no standard defines it.
const StatusClientGone = 499

// RetrySeconds is the Retry-After where the origin gave none.
const RetrySeconds = 1

// errorTable maps errors to answers; the first match by errors.Is applies. ErrorOfOrigin handles
// OriginErrors.
var errorTable = []struct {
	is error
	p  *Error
}{
	{object.ErrUnsatisfiableRange, errInvalidRange},
	{object.ErrUnknownBucket, ErrNoSuchBucket},
	{object.ErrBusy, &Error{
		Status: 503, Code: "SlowDown", RetryAfter: RetrySeconds,
		Message: "Please reduce your request rate.",
	}},
	{object.ErrGone, &Error{
		Status: 503, Code: "ServiceUnavailable", RetryAfter: RetrySeconds,
		Message: "The object is changing. Please try again.",
	}},
	{object.ErrUnreachable, &Error{
		Status: 503, Code: "ServiceUnavailable", RetryAfter: RetrySeconds,
		Message: "Please try again.",
	}},
	{object.ErrCannotDerive, &Error{
		Status: 503, Code: "ServiceUnavailable", RetryAfter: RetrySeconds,
		Message: "No node can make this variant of the object.",
	}},
	{object.ErrNotHeld, &Error{
		Status: 504, Code: "ServiceUnavailable",
		Message: "The object is not in the cache, and the request says only-if-cached.",
	}},
	{object.ErrInfoTooLarge, &Error{
		Status: 502, Code: "InternalError",
		Message: "The origin's headers are too large.",
	}}, // wrapped in ErrBroken, so it comes first
	{object.ErrBroken, &Error{Status: 502, Code: "InternalError", Message: "The origin's answer was inconsistent."}},
	{context.DeadlineExceeded, &Error{
		Status: 504, Code: "ServiceUnavailable",
		Message: "The origin did not answer in time.",
	}},
	{context.Canceled, &Error{
		Status: 503, Code: "ServiceUnavailable", RetryAfter: RetrySeconds,
		Message: "Please try again.",
	}},
}

// ErrorOf returns the answer for err. ctx is the client's: if the client has left, its answer is
// errClientGone.
func ErrorOf(ctx context.Context, err error) *Error {
	if own, ok := errors.AsType[*Error](err); ok {
		return own
	}
	if errors.Is(ctx.Err(), context.Canceled) || errors.Is(err, object.ErrClientLeft) {
		return errClientGone
	}
	if derive, ok := errors.AsType[*object.DeriveError](err); ok {
		retryAfter := int((derive.RetryAfter + time.Second - 1) / time.Second)
		return &Error{Status: derive.Status, Code: derive.Code, Message: derive.Message, RetryAfter: retryAfter}
	}
	if origin, ok := errors.AsType[*object.OriginError](err); ok {
		return ErrorOfOrigin(origin)
	}
	for _, row := range errorTable {
		if errors.Is(err, row.is) {
			return row.p
		}
	}
	return ErrInternal
}

// ErrorOfOrigin passes on 4xx statuses and the 501 of the origin. Its other failures become a 502, 503
// or 504 with the node's own message.
func ErrorOfOrigin(e *object.OriginError) *Error {
	if e.Status >= 400 && e.Status < 500 {
		return errorOf4xx(e)
	}
	switch e.Status {
	case http.StatusNotImplemented:
		return ErrNotImplemented
	case http.StatusServiceUnavailable:
		p := &Error{
			Status: 503, Code: "ServiceUnavailable", RetryAfter: max(e.RetryAfter, RetrySeconds),
			Message: "The origin is unavailable. Please try again.",
		}
		if e.Code == "SlowDown" {
			p.Code, p.Message = "SlowDown", "Please reduce your request rate."
		}
		return p
	case http.StatusGatewayTimeout:
		return &Error{Status: 504, Code: "ServiceUnavailable", Message: "The origin did not answer in time."}
	}
	return &Error{Status: 502, Code: "InternalError", Message: "The origin failed."}
}

// errNoSuchKey is the usual 404. It is shared, because clients may request absent objects as often as present ones.
var errNoSuchKey = &Error{Status: http.StatusNotFound, Code: "NoSuchKey", Message: "The specified key does not exist."}

// errorOf4xx returns the response for a request that the origin has refused.
func errorOf4xx(e *object.OriginError) *Error {
	code, message := cmp.Or(e.Code, codeOfStatus(e.Status)), e.Message
	// S3's message may contain the node's own identity and its bucket: "User: arn:aws:… is not
	// authorized to perform: s3:ListBucket on resource: …".
	if message == "" || code == "AccessDenied" || strings.Contains(message, "arn:") {
		message = messageOf(code, e.Status)
	}
	isNoSuchKey := e.Status == errNoSuchKey.Status && code == errNoSuchKey.Code && message == errNoSuchKey.Message
	if isNoSuchKey && !e.DeleteMarker && e.RetryAfter == 0 {
		return errNoSuchKey
	}
	return &Error{Status: e.Status, Code: code, Message: message, RetryAfter: e.RetryAfter, Header: markerFields(e)}
}

// RefusedByS3 returns the answer for a write that S3 has refused, or a request that was passed on. S3's message and
// details say what is wrong with the request.
func RefusedByS3(e *object.OriginError) *Error {
	p := *ErrorOfOrigin(e)
	if e.Status >= 500 && e.Status != http.StatusNotImplemented {
		return &p
	}
	if e.Code != "" && e.Message != "" &&
		!strings.Contains(e.Message, "arn:") && !strings.HasPrefix(e.Message, "User:") {
		p.Code, p.Message = e.Code, e.Message
	}
	p.DetailsXML = e.Details
	return &p
}

// markerFields are the fields that S3 sends with the error for a deleted object. S3 answers 405 for a
// delete marker that was requested by its version: it can only be deleted (S3 User Guide, "Working
// with delete markers").
func markerFields(e *object.OriginError) (fields []object.Field) {
	if e.Status == http.StatusMethodNotAllowed {
		fields = append(fields, object.Field{Name: "Allow", Value: "DELETE"})
	}
	if !e.DeleteMarker {
		return fields
	}
	fields = append(fields, object.Field{Name: "x-amz-delete-marker", Value: "true"})
	if e.Version != "" {
		fields = append(fields, object.Field{Name: "x-amz-version-id", Value: e.Version})
	}
	if !e.LastModified.IsZero() {
		modified := e.LastModified.UTC().Format(http.TimeFormat)
		fields = append(fields, object.Field{Name: "Last-Modified", Value: modified})
	}
	return fields
}

// codeOfStatus returns the S3 code for an origin's status without a code, as after a HEAD.
func codeOfStatus(status int) string {
	switch status {
	case http.StatusForbidden, http.StatusUnauthorized:
		return "AccessDenied"
	case http.StatusNotFound:
		return "NoSuchKey"
	case http.StatusMethodNotAllowed:
		return "MethodNotAllowed"
	case http.StatusPreconditionFailed:
		return "PreconditionFailed"
	case http.StatusRequestedRangeNotSatisfiable:
		return "InvalidRange"
	case http.StatusTooManyRequests:
		return "SlowDown"
	}
	return "InvalidRequest"
}

// messageOf returns S3's message for a code that came without one.
func messageOf(code string, status int) string {
	switch code {
	case "NoSuchKey":
		return errNoSuchKey.Message
	case "AccessDenied":
		return "Access Denied"
	}
	return http.StatusText(status)
}

// Unsatisfiable is errInvalidRange with the object's size, both in the XML, as in S3, and in Content-Range,
// which S3 leaves out and HTTP recommends (RFC 9110 §15.5.17).
func Unsatisfiable(rangeHeader string, size int64) *Error {
	p, text := *errInvalidRange, strconv.FormatInt(size, 10)
	p.Details = []object.Field{{Name: "RangeRequested", Value: rangeHeader}, {Name: "ActualObjectSize", Value: text}}
	p.Header = []object.Field{{Name: "Content-Range", Value: "bytes */" + text}}
	return &p
}

// Document returns the error as S3's XML.
func (e *Error) Document(resource, requestID string) string {
	var room [512]byte // for a usual document, so that only the result is allocated
	b := append(room[:0], xml.Header+"<Error>"...)
	b = appendElement(appendElement(b, "Code", e.Code), "Message", e.Message)
	for _, f := range e.Details {
		b = appendElement(b, f.Name, f.Value)
	}
	b = appendElement(appendElement(b, "Resource", resource), "RequestId", requestID)
	return string(append(append(b, e.DetailsXML...), "</Error>"...))
}

// appendElement appends an XML element with a text.
func appendElement(dst []byte, name, text string) []byte {
	if strings.ContainsFunc(text, mayNeedEscape) {
		var escaped strings.Builder
		_ = xml.EscapeText(&escaped, []byte(text)) // a strings.Builder does not fail
		text = escaped.String()
	}
	dst = append(append(append(dst, '<'), name...), '>')
	return append(append(append(append(dst, text...), "</"...), name...), '>')
}

func mayNeedEscape(c rune) bool {
	return c < ' ' || c > '~' || c == '<' || c == '>' || c == '&' || c == '"' || c == '\''
}
