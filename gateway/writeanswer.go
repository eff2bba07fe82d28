package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// send sends a write to S3. A client that leaves after its whole body was sent does not end the request, since S3
// may have done what it says.
func (c *Core) send(ctx context.Context, r *Request, b *route, w *object.Write, a *Answer) error {
	written, err := c.writer.Write(context.WithoutCancel(ctx), w)
	a.setAnswered(nil)
	if origin, ok := errors.AsType[*object.OriginError](err); ok && w.Signed == nil {
		return fmt.Errorf("%w (%w)", refusedByS3(origin), err)
	}
	if err != nil {
		return c.bodyFailed(r, a, err)
	}
	b.received(max(0, w.Length))
	a.Status, a.text = written.Status, b.ownDocument(string(written.Document), r)
	a.length, a.kept = int64(len(a.text)), r.BodyBytes >= 0
	fields := make([]object.Field, 0, len(written.Header)+4)
	for _, f := range written.Header {
		if isOfWrite(f.Name) {
			fields = append(fields, object.Field{Name: wireName(f.Name), Value: f.Value})
		}
	}
	if written.Status != http.StatusNoContent && written.Status != http.StatusNotModified {
		fields = append(fields, object.Field{Name: "Content-Length", Value: strconv.Itoa(len(a.text))})
	}
	if written.Pending {
		fields = append(fields, object.Field{Name: "X-Rookery-Purge", Value: "pending"})
	}
	a.Header = a.appendIDs(fields)
	return nil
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
