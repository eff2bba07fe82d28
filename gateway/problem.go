package gateway

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// problem is an error answer.
type problem struct {
	status        int
	code, message string
	details       []object.Field // additional elements of the XML
	more          string         // more of them, as XML
	retryAfter    int            // seconds; 0 is none
	fields        []object.Field // additional header fields
}

func (p *problem) Error() string { return p.code + ": " + p.message }

// The gateway's own refusals, with S3's codes and messages (S3 API reference, "Error responses").
var (
	rangeOfPart       = &problem{status: 400, code: "InvalidRequest", message: "Cannot specify both Range header and partNumber query parameter"}
	anonymousOverride = &problem{status: 400, code: "InvalidRequest", message: "Request specific response headers cannot be used for anonymous GET requests: a response-* parameter needs an authenticated request."}
	accessDenied      = &problem{status: 403, code: "AccessDenied", message: "Access Denied"}
	noSuchBucket      = &problem{status: 404, code: "NoSuchBucket", message: "The specified bucket does not exist."}
	methodNotAllowed  = &problem{status: 405, code: "MethodNotAllowed", message: "The specified method is not allowed against this resource.", fields: []object.Field{{Name: "Allow", Value: "GET, HEAD"}}}
	uriTooLong        = &problem{status: 414, code: "RequestURITooLong", message: "Your request's URI is too long."}
	headerTooLarge    = &problem{status: 431, code: "RequestHeaderSectionTooLarge", message: "Your request's header section is too large."}
	bodyOfRead        = &problem{status: 400, code: "InvalidRequest", message: "A request that reads has no body: send it without Transfer-Encoding, and without Content-Length or with 0."}
	bodyTooLarge      = &problem{status: 413, code: "EntityTooLarge", message: "A request that reads has no body, and this one exceeds the maximum allowed size."}
	preconditionFails = &problem{status: 412, code: "PreconditionFailed", message: "At least one of the pre-conditions you specified did not hold."}
	invalidRange      = &problem{status: 416, code: "InvalidRange", message: "The requested range is not satisfiable"}
	slowDown          = &problem{status: 429, code: "SlowDown", message: "Please reduce your request rate."}
	notImplemented    = &problem{status: 501, code: "NotImplemented", message: "The request implies functionality that is not implemented."}
	invalidAttributes = &problem{status: 400, code: "InvalidArgument", message: "Invalid attribute name specified."}
	noAttributes      = &problem{status: 400, code: "InvalidRequest", message: "The x-amz-object-attributes header specifying the attributes to be retrieved is either missing or empty"}
	invalidMaxParts   = &problem{status: 400, code: "InvalidArgument", message: "x-amz-max-parts and x-amz-part-number-marker must be integers between 0 and 2147483647."}
	internalError     = &problem{status: 500, code: "InternalError", message: "We encountered an internal error. Please try again."}
	clientGone        = &problem{status: statusClientGone, code: "RequestCanceled", message: "The client has gone."}
)

// statusClientGone appears only in the log, since the client cannot read it. It is nginx's convention;
// no standard defines it.
const statusClientGone = 499

// retrySeconds is the Retry-After where the origin gave none.
const retrySeconds = 1

// problems maps errors to answers; the first match by errors.Is applies. originProblem handles
// OriginErrors.
var problems = []struct {
	is error
	p  *problem
}{
	{object.ErrUnsatisfiableRange, invalidRange},
	{object.ErrUnknownBucket, noSuchBucket},
	{object.ErrBusy, &problem{status: 503, code: "SlowDown", message: "Please reduce your request rate.", retryAfter: retrySeconds}},
	{object.ErrGone, &problem{status: 503, code: "ServiceUnavailable", message: "The object is changing. Please try again.", retryAfter: retrySeconds}},
	{object.ErrUnreachable, &problem{status: 503, code: "ServiceUnavailable", message: "Please try again.", retryAfter: retrySeconds}},
	{object.ErrNotHeld, &problem{status: 504, code: "ServiceUnavailable", message: "The object is not in the cache, and the request says only-if-cached."}},
	{object.ErrInfoTooLarge, &problem{status: 502, code: "InternalError", message: "The origin's headers are too large."}}, // wrapped in ErrBroken, so it comes first
	{object.ErrBroken, &problem{status: 502, code: "InternalError", message: "The origin's answer was inconsistent."}},
	{context.DeadlineExceeded, &problem{status: 504, code: "ServiceUnavailable", message: "The origin did not answer in time."}},
	{context.Canceled, &problem{status: 503, code: "ServiceUnavailable", message: "Please try again.", retryAfter: retrySeconds}},
}

// problemOf returns the answer for err. ctx is the client's: if the client has left, its answer is
// clientGone.
func problemOf(ctx context.Context, err error) *problem {
	var own *problem
	var fault *s3api.Error
	var origin *object.OriginError
	switch {
	case errors.As(err, &own):
		return own
	case errors.As(err, &fault):
		return problemOfFault(fault)
	case errors.Is(ctx.Err(), context.Canceled):
		return clientGone
	case errors.As(err, &origin):
		return originProblem(origin)
	}
	for _, row := range problems {
		if errors.Is(err, row.is) {
			return row.p
		}
	}
	return internalError
}

func problemOfFault(e *s3api.Error) *problem {
	p := &problem{status: e.Status, code: e.Code, message: e.Message, details: e.Details}
	if e.Allow != "" {
		p.fields = []object.Field{{Name: "Allow", Value: e.Allow}}
	}
	return p
}

// originProblem passes on 4xx statuses and the 501 of the origin. Its other failures become a 502, 503
// or 504 with the gateway's own message.
func originProblem(e *object.OriginError) *problem {
	if e.Status >= 400 && e.Status < 500 {
		p := &problem{status: e.Status, code: e.Code, message: e.Message, retryAfter: e.RetryAfter}
		if p.code == "" {
			p.code = codeOfStatus(e.Status)
		}
		// S3's message may contain the node's own identity and its bucket: "User: arn:aws:… is not
		// authorized to perform: s3:ListBucket on resource: …".
		if p.message == "" || p.code == "AccessDenied" || strings.Contains(p.message, "arn:") {
			p.message = messageOf(p.code, e.Status)
		}
		p.fields = markerFields(e)
		return p
	}
	switch e.Status {
	case http.StatusNotImplemented:
		return notImplemented
	case http.StatusServiceUnavailable:
		p := &problem{status: 503, code: "ServiceUnavailable", message: "The origin is unavailable. Please try again.", retryAfter: max(e.RetryAfter, retrySeconds)}
		if e.Code == "SlowDown" {
			p.code, p.message = "SlowDown", "Please reduce your request rate."
		}
		return p
	case http.StatusGatewayTimeout:
		return &problem{status: 504, code: "ServiceUnavailable", message: "The origin did not answer in time."}
	}
	return &problem{status: 502, code: "InternalError", message: "The origin failed."}
}

// refusedByS3 returns the answer for a write that S3 has refused, or a request that was passed on. S3's message and
// details say what is wrong with the request.
func refusedByS3(e *object.OriginError) *problem {
	p := *originProblem(e)
	if e.Status >= 500 && e.Status != http.StatusNotImplemented {
		return &p
	}
	if e.Code != "" && e.Message != "" && !strings.Contains(e.Message, "arn:") && !strings.HasPrefix(e.Message, "User:") {
		p.code, p.message = e.Code, e.Message
	}
	p.more = e.Details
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
		fields = append(fields, object.Field{Name: "Last-Modified", Value: e.LastModified.UTC().Format(http.TimeFormat)})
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

// unsatisfiable is invalidRange with the object's size, both in the XML, as in S3, and in Content-Range,
// which S3 leaves out and HTTP recommends (RFC 9110 §15.5.17).
func unsatisfiable(rangeHeader string, size int64) *problem {
	p, text := *invalidRange, strconv.FormatInt(size, 10)
	p.details = []object.Field{{Name: "RangeRequested", Value: rangeHeader}, {Name: "ActualObjectSize", Value: text}}
	p.fields = []object.Field{{Name: "Content-Range", Value: "bytes */" + text}}
	return &p
}

// document returns the problem as S3's XML.
func (p *problem) document(resource, requestID string) string {
	var b strings.Builder
	b.WriteString(xml.Header + "<Error>")
	elements := append([]object.Field{{Name: "Code", Value: p.code}, {Name: "Message", Value: p.message}}, p.details...)
	for _, e := range append(elements, object.Field{Name: "Resource", Value: resource}, object.Field{Name: "RequestId", Value: requestID}) {
		b.WriteString("<" + e.Name + ">")
		_ = xml.EscapeText(&b, []byte(e.Value)) // a strings.Builder does not fail
		b.WriteString("</" + e.Name + ">")
	}
	b.WriteString(p.more + "</Error>")
	return b.String()
}
