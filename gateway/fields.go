package gateway

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// defaultContentType is what S3 sends for an object that was stored without a type.
const defaultContentType = "binary/octet-stream"

// fieldText builds header values or header lines.
type fieldText struct{ bytes []byte }

// take returns the text written since the last take.
func (t *fieldText) take() string {
	s := string(t.bytes)
	t.bytes = t.bytes[:0]
	return s
}

func (t *fieldText) text(s string) { t.bytes = append(t.bytes, s...) }

func (t *fieldText) number(n int64) { t.bytes = strconv.AppendInt(t.bytes, n, 10) }

// objectFields returns the header block of a 200, 206 or 304: the origin's fields that the status
// allows, and the gateway's own. A HEAD gets the fields of a GET. Date is left out for signed
// requests, where the connection's is used. The result uses the memory of room if that is large enough.
func (a *Answer) objectFields(room []object.Field) []object.Field {
	t := fieldText{make([]byte, 0, 64)}
	fields := a.lastingFields(room)
	if a.signed {
		fields = fields[1:]
	}
	if a.ages() {
		t.number(a.age())
		fields = append(fields, object.Field{Name: "Age", Value: t.take()})
	}
	t.cacheStatus(a.found, a.Status)
	fields = append(fields, object.Field{Name: "Cache-Status", Value: t.take()}, object.Field{Name: "X-Cache", Value: a.found.Outcome.String()})
	return a.appendOwn(fields)
}

// lastingFields are the fields that stay the same for as long as the object does. Date is the first.
func (a *Answer) lastingFields(room []object.Field) []object.Field {
	info, v := &a.found.Info, a.verdict
	fields := slices.Grow(room[:0], len(info.Header)+14)
	date, modified, length, contentRange := a.formatValues()
	fields = append(fields, object.Field{Name: "Date", Value: date})
	typed := false
	for _, f := range info.Header {
		typed = typed || f.Name == "Content-Type"
		if passes(f.Name, v.status) && (a.checksums || !isChecksum(f.Name)) {
			fields = append(fields, object.Field{Name: wireName(f.Name), Value: f.Value})
		}
	}
	if v.hasBody() {
		for _, o := range a.overrides {
			typed = typed || o.Name == "Content-Type"
			fields = append(slices.DeleteFunc(fields, func(f object.Field) bool { return f.Name == o.Name }), o)
		}
		if !typed {
			fields = append(fields, object.Field{Name: "Content-Type", Value: defaultContentType})
		}
		fields = append(fields, object.Field{Name: "Content-Length", Value: length}, object.Field{Name: "Accept-Ranges", Value: "bytes"})
	}
	if v.status == http.StatusPartialContent {
		fields = append(fields, object.Field{Name: "Content-Range", Value: contentRange})
	}
	if info.ETag != "" {
		fields = append(fields, object.Field{Name: "ETag", Value: info.ETag})
	}
	if !info.LastModified.IsZero() {
		fields = append(fields, object.Field{Name: "Last-Modified", Value: modified})
	}
	return a.keepPrivate(fields)
}

// formatValues returns the values of Date, Last-Modified, Content-Length and Content-Range. They share one allocation.
func (a *Answer) formatValues() (date, modified, length, contentRange string) {
	info, v := &a.found.Info, a.verdict
	var room [160]byte
	dates := object.AppendDate(room[:0], a.made())
	first := len(dates)
	dates = object.AppendDate(dates, info.LastModified)
	b := strconv.AppendInt(dates, v.to-v.from, 10)
	last := len(b)
	if v.status == http.StatusPartialContent {
		b = strconv.AppendInt(append(b, "bytes "...), v.from, 10)
		b = strconv.AppendInt(append(b, '-'), v.to-1, 10)
		b = strconv.AppendInt(append(b, '/'), info.Size, 10)
	}
	all := string(b)
	return all[:first], all[first:len(dates)], all[len(dates):last], all[last:]
}

// made is the time at which the origin made or last confirmed the answer. Shared caches compute an
// object's lifetime from its Date (Expires − Date, RFC 9111 §4.2.1), and add its Age. Requests that
// are signed for AWS get the current time instead, because SDKs set their clocks by it.
func (a *Answer) made() time.Time {
	if at := a.found.Info.Made(); !at.IsZero() {
		return at
	}
	return a.since()
}

// ages reports whether an answer has an Age: a stored response is used for it, or another cache
// sent it (RFC 9111 §5.1).
func (a *Answer) ages() bool {
	found := a.found
	return found.Outcome == object.Hit || found.Outcome == object.Stale || heldInPart(found) || found.Info.Get("Age") != ""
}

func (a *Answer) age() int64 {
	return max(0, int64(a.answered.Sub(a.found.Info.Validated).Seconds()))
}

// passes reports whether a field of the origin's belongs in an answer with that status.
func passes(name string, status int) bool {
	if !isObjects(name) {
		return false
	}
	switch status {
	case http.StatusPartialContent:
		// A checksum covers the whole object; a client would check it against
		// the part.
		return !isChecksum(name)
	case http.StatusNotModified: // RFC 9110 §15.4.5
		switch name {
		case "Cache-Control", "Content-Location", "Expires", "Vary", "X-Amz-Version-Id":
			return true
		}
		return false
	}
	return true
}

// isObjects reports whether a field describes the object and may be passed from S3 to clients: the
// fields that S3 documents for GetObject (S3 API reference), and those of HTTP for representations
// and caches. All others are dropped, since they would describe the gateway or its connection, or
// instruct the browser.
func isObjects(name string) bool {
	switch name {
	case "Cache-Control", "Cdn-Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Location",
		"Content-Type", "Expires", "Vary",
		"X-Amz-Archive-Status", "X-Amz-Delete-Marker", "X-Amz-Expiration", "X-Amz-Missing-Meta", "X-Amz-Mp-Parts-Count",
		"X-Amz-Replication-Status", "X-Amz-Restore", "X-Amz-Storage-Class", "X-Amz-Tagging-Count", "X-Amz-Version-Id",
		"X-Amz-Website-Redirect-Location":
		return true
	}
	for _, family := range [...]string{"X-Amz-Meta-", "X-Amz-Checksum-", "X-Amz-Object-Lock-", "X-Amz-Server-Side-Encryption"} {
		if strings.HasPrefix(name, family) {
			return true
		}
	}
	return false
}

// isChecksum reports whether a field is a checksum. S3 sends these only to clients that ask for them
// (S3 API reference, "GetObject", x-amz-checksum-mode).
func isChecksum(name string) bool { return strings.HasPrefix(name, "X-Amz-Checksum-") }

// wireName is a field's name as S3 writes it. SDKs take the case of a metadata key from
// x-amz-meta-*.
func wireName(name string) string {
	switch {
	case strings.HasPrefix(name, "X-Amz-"):
		return strings.ToLower(name)
	case name == "Etag":
		return "ETag"
	}
	return name
}

// errorFields is the header block of a problem. Only if the node was called does it have the cache's
// status; a request that was refused earlier gets none.
func (a *Answer) errorFields(p *s3api.Error, err error) []object.Field {
	fields := append(make([]object.Field, 0, 8),
		object.Field{Name: "Content-Type", Value: "application/xml"},
		object.Field{Name: "Content-Length", Value: strconv.Itoa(len(a.text))})
	if p.RetryAfter > 0 {
		fields = append(fields, object.Field{Name: "Retry-After", Value: strconv.Itoa(p.RetryAfter)})
	}
	var t fieldText
	switch {
	case a.found != nil:
		t.cacheStatus(a.found, p.Status)
		fields = append(fields, object.Field{Name: "Cache-Status", Value: t.take()}, object.Field{Name: "X-Cache", Value: a.found.Outcome.String()})
	case !a.answered.IsZero():
		outcome := t.errorStatus(err, p.Status)
		fields = append(fields, object.Field{Name: "Cache-Status", Value: t.take()}, object.Field{Name: "X-Cache", Value: outcome.String()})
	}
	return a.appendIDs(append(fields, p.Header...))
}

func (a *Answer) plainFields(contentType string) []object.Field {
	return a.appendIDs([]object.Field{
		{Name: "Content-Type", Value: contentType},
		{Name: "Content-Length", Value: strconv.Itoa(len(a.text))},
		{Name: "Cache-Control", Value: "no-store"},
	})
}

func (a *Answer) appendIDs(fields []object.Field) []object.Field {
	return a.appendOwn(a.keepPrivate(fields))
}

// appendOwn appends the fields that depend on the request and not on the answer.
func (a *Answer) appendOwn(fields []object.Field) []object.Field {
	fields = append(fields, a.cors...)
	return append(fields, object.Field{Name: "X-Request-ID", Value: a.requestID}, object.Field{Name: "x-amz-request-id", Value: a.requestID})
}
