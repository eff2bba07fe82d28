package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// purgeField tells the client of a write that other nodes may still serve the former object.
const purgeField = "X-Rookery-Purge"

// send sends a write to S3. A client that leaves after its whole body was sent does not end the request, since S3
// may have done what it says.
func (c *Core) send(ctx context.Context, r *Request, b *route, w *object.Write, a *Answer) error {
	a.sendOrigin(r, b, w)
	if r.early != nil && mayTakeMinutes(r, w) {
		w.Working = func(header []object.Field) {
			if c.now().Sub(a.started) >= blanksAfter {
				a.beginEarly(r, header)
			}
		}
		defer r.early.stop()
	}
	written, err := c.writer.Write(context.WithoutCancel(ctx), w)
	a.setAnswered(nil)
	if err != nil {
		return c.writeFailed(r, w, a, err)
	}
	b.received(max(0, w.Length))
	a.Status, a.text = written.Status, b.ownDocument(string(written.Document), r)
	a.length, a.kept = int64(len(a.text)), r.BodyBytes >= 0
	fields := fieldsOfWrite(written.Header)
	if written.Status != http.StatusNoContent && written.Status != http.StatusNotModified {
		fields = append(fields, object.Field{Name: "Content-Length", Value: strconv.Itoa(len(a.text))})
	}
	if written.Pending {
		fields = append(fields, object.Field{Name: purgeField, Value: "pending"})
	}
	a.exposeAsS3(written.Header)
	a.Header = a.appendIDs(fields)
	return nil
}

// mayTakeMinutes reports whether S3 may send a 200 before it has the result, as for CompleteMultipartUpload and
// copies. A form is no such request: S3 gets it as a PUT, and the node chooses the status of its answer.
func mayTakeMinutes(r *Request, w *object.Write) bool {
	if r.Method == http.MethodPut {
		return w.Source != nil || r.first("X-Amz-Copy-Source") != ""
	}
	return r.Method == http.MethodPost && w.Method == http.MethodPost
}

// writeFailed returns the error for the client of a write. An error that S3 sent inside a 200 reaches the client
// inside a 200 too.
func (c *Core) writeFailed(r *Request, w *object.Write, a *Answer, err error) error {
	refused, ok := errors.AsType[*object.OriginError](err)
	switch {
	case ok && w.Working != nil && errors.Is(err, object.ErrAfter200):
		a.beginEarly(r, nil)
		return fmt.Errorf("%w (%w)", problemAfter200(refused, w.Signed != nil), err)
	case ok && w.Signed == nil:
		return fmt.Errorf("%w (%w)", s3api.RefusedByS3(refused), err)
	}
	return c.bodyFailed(r, a, err)
}

// problemAfter200 has S3's code, by which SDKs decide whether to try again. Its status is for the logs and the metrics.
// The message may describe the node's credentials or S3's hosts, so only a client that signed for S3 always gets it.
func problemAfter200(e *object.OriginError, clientSigned bool) *s3api.Error {
	p := &s3api.Error{Code: e.Code, Message: e.Message, DetailsXML: e.Details}
	switch {
	case e.Code == "", e.Code == s3api.ErrInternal.Code && !clientSigned:
		p.Code, p.Message = s3api.ErrInternal.Code, s3api.ErrInternal.Message
	case !clientSigned:
		p = s3api.RefusedByS3(&object.OriginError{Status: http.StatusBadRequest, Code: e.Code, Message: e.Message, Details: e.Details})
	}
	p.Status = http.StatusBadGateway
	return p
}

// fieldsOfWrite returns the fields of S3's answer to a write that the client gets.
func fieldsOfWrite(header []object.Field) []object.Field {
	fields := make([]object.Field, 0, len(header)+4)
	for _, f := range header {
		if isOfWrite(f.Name) {
			fields = append(fields, object.Field{Name: wireName(f.Name), Value: f.Value})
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

// ownDocument replaces the names of S3's bucket and host in a document by the client's.
func (r *route) ownDocument(document string, q *Request) string {
	if r.S3Access != nil { // clients use S3's names
		return document
	}
	document = replaceElement(document, "Bucket", r.Bucket)
	if strings.Contains(document, "<ListVersionsResult") {
		document = replaceElement(document, "Name", r.Bucket)
	}
	if strings.Contains(document, "<Location>") {
		document = replaceElement(document, "Location", q.location())
	}
	return document
}

// location returns the request's URL without its query.
func (r *Request) location() string {
	path, _, _ := strings.Cut(r.Target, "?")
	if r.Secure {
		return "https://" + r.Host + path
	}
	return "http://" + r.Host + path
}

// replaceElement replaces the text of the first element with that name.
func replaceElement(document, name, text string) string {
	before, rest, opened := strings.Cut(document, "<"+name+">")
	_, after, closed := strings.Cut(rest, "</"+name+">")
	if !opened || !closed {
		return document
	}
	return before + "<" + name + ">" + escaped(text) + "</" + name + ">" + after
}
