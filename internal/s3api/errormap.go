package s3api

import (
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
	var own *Error
	var origin *object.OriginError
	var derive *object.DeriveError
	switch {
	case errors.As(err, &own):
		return own
	case errors.Is(ctx.Err(), context.Canceled), errors.Is(err, object.ErrClientLeft):
		return errClientGone
	case errors.As(err, &derive):
		retryAfter := int((derive.RetryAfter + time.Second - 1) / time.Second)
		return &Error{Status: derive.Status, Code: derive.Code, Message: derive.Message, RetryAfter: retryAfter}
	case errors.As(err, &origin):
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
		p := &Error{Status: e.Status, Code: e.Code, Message: e.Message, RetryAfter: e.RetryAfter}
		if p.Code == "" {
			p.Code = codeOfStatus(e.Status)
		}
		// S3's message may contain the node's own identity and its bucket: "User: arn:aws:… is not
		// authorized to perform: s3:ListBucket on resource: …".
		if p.Message == "" || p.Code == "AccessDenied" || strings.Contains(p.Message, "arn:") {
			p.Message = messageOf(p.Code, e.Status)
		}
		p.Header = markerFields(e)
		return p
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
		return "The specified key does not exist."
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
	var b strings.Builder
	b.WriteString(xml.Header + "<Error>")
	elements := append([]object.Field{{Name: "Code", Value: e.Code}, {Name: "Message", Value: e.Message}}, e.Details...)
	elements = append(elements,
		object.Field{Name: "Resource", Value: resource}, object.Field{Name: "RequestId", Value: requestID})
	for _, f := range elements {
		b.WriteString("<" + f.Name + ">")
		_ = xml.EscapeText(&b, []byte(f.Value)) // a strings.Builder does not fail
		b.WriteString("</" + f.Name + ">")
	}
	b.WriteString(e.DetailsXML + "</Error>")
	return b.String()
}
