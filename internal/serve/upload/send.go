package upload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// PurgeField tells the client of a write that other nodes may still serve the former object.
const PurgeField = "X-Rookery-Purge"

// purgePending is an error because no S3 client reads PurgeField.
var purgePending = &s3api.Error{
	Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable", RetryAfter: s3api.RetrySeconds,
	Message: "S3 has done the write, but other nodes may still serve the former state.",
	Header:  []object.Field{{Name: PurgeField, Value: "pending"}},
}

var diskStalled = &s3api.Error{
	Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable", RetryAfter: s3api.RetrySeconds,
	Message: "The node's disk is too slow, so it has not sent the write to S3. Please try again.",
}

// Send sends a request to S3, and responds with S3's response. A client that leaves after S3 has the whole request
// does not end the request, since S3 may have done what it says.
func (s *Sender) Send(ctx context.Context, x *serve.Exchange, w *object.Write) error {
	x.KeepAlive = x.Request.BodyBytes >= 0
	x.CORS.BeforeWrite(x, w)
	w.Streams = mayStream(x, w)
	if x.Early != nil && !w.Streams && mayTakeMinutes(&x.Request, w) {
		w.Working = func(header []object.Field) {
			if x.Now().Sub(x.Event.Started) >= blanksAfter {
				beginEarly(x, header)
			}
		}
		defer x.Early.Stop()
	}
	isClosed := x.Request.HasLeft
	w.ClientLeft = func() bool { return ctx.Err() != nil || (isClosed != nil && isClosed()) }
	w.MayKeepVersion = w.MayKeepVersion || !x.Op.Replaces
	written, err := s.callWriter(ctx, x, w)
	x.SetAnswered()
	if err != nil {
		return writeFailed(x, w, err)
	}
	x.Event.Forwarded, x.Event.Received = true, max(0, w.Length)
	x.CORS.AfterWrite(x, written.Header)
	respond(x, written)
	if x.Length() < 0 && x.Request.LacksChunks {
		_, err = x.Objects().TakeBody() // which gives the response a length
	}
	return err
}

// mayStream reports whether the client can get S3's response as it arrives: that to a Select, or to a GET of an
// object's sub-resource. The node checks the responses to changes, and rewrites the names in lists.
func mayStream(x *serve.Exchange, w *object.Write) bool {
	if x.Op.Name == "" || len(w.Changes) > 0 {
		return false
	}
	if w.Method == http.MethodGet {
		return x.Op.Kind != s3api.ListParts && !listsAnnotations(x)
	}
	return w.Method == http.MethodPost && x.Op.Kind == s3api.Other // only Select has no Changes
}

// respond makes S3's response that of the exchange.
func respond(x *serve.Exchange, written *object.Written) {
	text, fields := ownDocument(x, string(written.Document)), fieldsOfWrite(written.Header)
	length := int64(len(text))
	if written.Body != nil {
		length = written.Length
	}
	if length >= 0 && written.Status != http.StatusNoContent && written.Status != http.StatusNotModified {
		fields = append(fields, object.Field{Name: "Content-Length", Value: strconv.FormatInt(length, 10)})
	}
	if written.Pending {
		fields = append(fields, object.Field{Name: PurgeField, Value: "pending"})
	}
	if written.Body != nil {
		x.RespondFrom(written.Status, written.Body, length, fields...)
	} else {
		x.Respond(written.Status, text, fields...)
	}
}

// callWriter sends a request to S3. A write outlives its client, and a read does not. A list needs its memory first,
// but does not keep it while S3 is slow.
func (s *Sender) callWriter(ctx context.Context, x *serve.Exchange, w *object.Write) (*object.Written, error) {
	switch {
	case w.Method != http.MethodGet && !w.Streams:
		return s.Writer.Write(context.WithoutCancel(ctx), w)
	case x.Op.Name != "" && x.Op.Kind != s3api.ListParts:
		return s.Writer.Write(ctx, w)
	}
	limits := x.Limits()
	w.ReserveRoom = func() error { return limits.Hold(ctx, serve.ListBytes) }
	var list *object.Written
	err := limits.HoldAround(ctx, serve.ListBytes, func() (err error) {
		list, err = s.Writer.Write(ctx, w)
		return err
	})
	return list, err
}

// blanksAfter is the age of a request from which S3's blanks begin its response. A response that is complete before
// then has its length and X-Rookery-Purge in the header.
const blanksAfter = 5 * time.Second

// beginEarly sends a 200 with the fields of S3's header, unless it has done so before.
func beginEarly(x *serve.Exchange, header []object.Field) {
	if x.Early.HasBegun() {
		return
	}
	x.CORS.AfterWrite(x, header)
	fields := slices.DeleteFunc(fieldsOfWrite(header), func(f object.Field) bool { return f.Name == "Content-Type" })
	x.BeginEarly(append(fields,
		object.Field{Name: "Content-Type", Value: "application/xml"}, object.Field{Name: "Trailer", Value: PurgeField}))
}

// mayTakeMinutes reports whether S3 may send a 200 before it has the result, as for CompleteMultipartUpload and
// copies. A form is no such request: S3 gets it as a PUT, and the node chooses the status of its answer.
func mayTakeMinutes(r *serve.Request, w *object.Write) bool {
	if r.Method == http.MethodPut {
		return w.Source != nil || r.First("X-Amz-Copy-Source") != ""
	}
	return r.Method == http.MethodPost && w.Method == http.MethodPost
}

// writeFailed returns the error for the client of a write. An error that S3 sent inside a 200 reaches the client
// inside a 200 too.
func writeFailed(x *serve.Exchange, w *object.Write, err error) error {
	refused, ok := errors.AsType[*object.OriginError](err)
	_, hasOwnResponse := errors.AsType[*s3api.Error](err)
	switch {
	case errors.Is(err, object.ErrPurgePending):
		return purgePending
	case errors.Is(err, object.ErrDiskStalled):
		return fmt.Errorf("%w (%w)", diskStalled, err)
	case ok && w.Working != nil && errors.Is(err, object.ErrAfter200):
		beginEarly(x, nil)
		return fmt.Errorf("%w (%w)", errorAfter200(refused, w.Signed != nil), err)
	case ok && refused.Unsent && hasOwnResponse:
		return err
	case ok && w.Signed == nil:
		return fmt.Errorf("%w (%w)", s3api.RefusedByS3(refused), err)
	}
	return BodyError(x, err)
}

// errorAfter200 has S3's code, by which SDKs decide whether to try again. Its status is for the logs and the metrics.
// The message may describe the node's credentials or S3's hosts, so only a client that signed for S3 always gets it.
func errorAfter200(e *object.OriginError, clientSigned bool) *s3api.Error {
	p := &s3api.Error{Code: e.Code, Message: e.Message, DetailsXML: e.Details}
	switch {
	case e.Code == "", e.Code == s3api.ErrInternal.Code && !clientSigned:
		p.Code, p.Message = s3api.ErrInternal.Code, s3api.ErrInternal.Message
	case !clientSigned:
		p = s3api.RefusedByS3(&object.OriginError{
			Status: http.StatusBadRequest, Code: e.Code, Message: e.Message, Details: e.Details,
		})
	}
	p.Status = http.StatusBadGateway
	return p
}

// fieldsOfWrite returns the fields of S3's answer to a write that the client gets.
func fieldsOfWrite(header []object.Field) []object.Field {
	fields := make([]object.Field, 0, len(header)+4)
	for _, f := range header {
		if isOfWrite(f.Name) {
			fields = append(fields, object.Field{Name: serve.WireName(f.Name), Value: f.Value})
		}
	}
	return fields
}

// isOfWrite reports whether a field of S3's answer to a write is passed on.
func isOfWrite(name string) bool {
	switch name {
	case "Etag", "Content-Type", "Last-Modified": // the last one belongs to GetObjectAttributes
		return true
	case "X-Amz-Request-Id", "X-Amz-Id-2", "X-Amz-Bucket-Region":
		return false
	}
	return strings.HasPrefix(name, "X-Amz-")
}
