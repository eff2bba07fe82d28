package s3test

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"rookery/internal/lib/pause"
)

// nameOf returns the bucket and key of a raw path. It decodes the path once and does not clean
// it. A host such as bucket.localhost or bucket.localhost:9000 has the bucket (virtual-host
// style).
func nameOf(host, path string) name {
	path = strings.TrimPrefix(path, "/")
	if decoded, err := url.PathUnescape(path); err == nil {
		path = decoded
	}
	host, _, _ = strings.Cut(host, ":")
	if bucket, ok := strings.CutSuffix(host, ".localhost"); ok {
		return name{bucket, path}
	}
	bucket, key, _ := strings.Cut(path, "/")
	return name{bucket, key}
}

// plan is a planned answer: a status, and the object's bytes [from, to) if there is a body.
type plan struct {
	status   int
	code     string
	version  *version
	from, to int64
	// before and after are the text around the bytes in a multipart body.
	before, after string
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	q := s.begin(r)
	defer s.end(q)
	n := name{q.Bucket, q.Key}
	gates, stub := s.gatesOf(n), s.next(q)
	if !s.pass(r.Context(), gates, BeforeHeaders) || stub.Drop {
		panic(http.ErrAbortHandler)
	}
	if stub.Silent {
		s.stall(r.Context())
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("X-Amz-Request-Id", "S3TEST")
	w.Header().Set("X-Amz-Id-2", "s3test")
	w.Header().Set("Server", "s3test")
	if q.Query != "" && stub.Status == 0 {
		s.document(w, r, q, stub)
		return
	}
	if stub.Status == 0 && q.isHeadBucket() && s.hasBucket(q.Bucket) {
		s.start(q, http.StatusOK, 0, 0)
		return
	}
	if stub.Status == 0 && s.upload(w, r, q) {
		return
	}
	p := s.plan(q, stub)
	if stub.Late > 0 && pause.For(r.Context(), stub.Late) != nil {
		panic(http.ErrAbortHandler)
	}
	if p.version == nil || p.status >= 300 {
		s.refuse(w, q, p, stub)
		return
	}
	p.to += stub.Extra
	header(w.Header(), q, p, stub)
	if r.Method == http.MethodHead {
		s.start(q, p.status, 0, 0)
		w.WriteHeader(p.status)
		return
	}
	s.start(q, p.status, p.from, p.to)
	w.WriteHeader(p.status)
	s.body(w, r, q, p, gates, stub)
}

// plan plans the answer. It checks conditions before ranges (RFC 9110 §13.2.2).
func (s *Server) plan(q *Request, stub Stub) plan {
	if stub.Status != 0 {
		return plan{status: stub.Status, code: stub.Code}
	}
	if q.Method != http.MethodGet && q.Method != http.MethodHead {
		return plan{status: http.StatusMethodNotAllowed, code: "MethodNotAllowed"}
	}
	v := s.find(name{q.Bucket, q.Key}, q.VersionID)
	switch {
	case v == nil && !s.hasBucket(q.Bucket):
		return plan{status: http.StatusNotFound, code: "NoSuchBucket"}
	case v == nil && q.VersionID != "":
		return plan{status: http.StatusNotFound, code: "NoSuchVersion"}
	case v == nil:
		return plan{status: http.StatusNotFound, code: "NoSuchKey"}
	}
	if status := precondition(q.Header, v.meta, stub); status != 0 {
		return plan{status: status, code: "PreconditionFailed", version: v}
	}
	if q.Part != "" {
		return partPlan(q, v)
	}
	size, header := v.object.Size, q.Header.Get("Range")
	if header == "" || stub.IgnoreRange {
		return plan{status: http.StatusOK, version: v, to: size}
	}
	from, to, ok := interval(header, size)
	if !ok {
		return plan{status: http.StatusRequestedRangeNotSatisfiable, code: "InvalidRange", version: v}
	}
	p := plan{status: http.StatusPartialContent, version: v, from: from + stub.Shift, to: to + stub.Shift}
	if stub.Multipart {
		p.before = "--" + boundary + "\r\nContent-Type: binary/octet-stream\r\n" +
			"Content-Range: " + p.contentRange(0) + "\r\n\r\n"
		p.after = "\r\n--" + boundary + "--\r\n"
	}
	return p
}

// partPlan plans the answer with one part. Like S3, it always answers 206, also to a HEAD and for
// an object that was uploaded whole, and it refuses a request that has a Range too.
func partPlan(q *Request, v *version) plan {
	n, err := strconv.Atoi(q.Part)
	if err != nil || q.Header.Get("Range") != "" {
		return plan{status: http.StatusBadRequest, code: "InvalidRequest"}
	}
	sizes := v.meta.Parts
	if sizes == nil {
		sizes = []int64{v.object.Size}
	}
	if n < 1 || n > len(sizes) {
		return plan{status: http.StatusRequestedRangeNotSatisfiable, code: "InvalidPartNumber"}
	}
	var from int64
	for _, size := range sizes[:n-1] {
		from += size
	}
	return plan{status: http.StatusPartialContent, version: v, from: from, to: from + sizes[n-1]}
}

// boundary separates the parts of a multipart body.
const boundary = "s3test"

func (p plan) contentRange(extra int64) string {
	return fmt.Sprintf("bytes %d-%d/%d", p.from, p.to-extra-1, p.version.object.Size)
}

// precondition returns 412 or 304 if a condition fails, and otherwise 0.
func precondition(h http.Header, m Meta, stub Stub) int {
	since := func(field string) bool { // whether the object was modified since the field's time
		t, err := http.ParseTime(h.Get(field))
		return err != nil || m.LastModified.Truncate(time.Second).After(t)
	}
	if match := h.Get("If-Match"); match != "" && !stub.IgnoreIfMatch {
		if match != "*" && (match != m.ETag || strings.HasPrefix(match, "W/")) {
			return http.StatusPreconditionFailed
		}
	} else if h.Get("If-Unmodified-Since") != "" && since("If-Unmodified-Since") {
		return http.StatusPreconditionFailed
	}
	if none := h.Get("If-None-Match"); none != "" && !stub.IgnoreIfNoneMatch {
		if none == "*" || strings.TrimPrefix(none, "W/") == strings.TrimPrefix(m.ETag, "W/") {
			return http.StatusNotModified
		}
	} else if h.Get("If-Modified-Since") != "" && !since("If-Modified-Since") {
		return http.StatusNotModified
	}
	return 0
}

// interval parses a single byte range. It does not use object.ParseRange, so that tests can find
// errors in that.
func interval(header string, size int64) (from, to int64, ok bool) {
	spec := strings.TrimPrefix(header, "bytes=")
	a, b, found := strings.Cut(spec, "-")
	first, errFirst := strconv.ParseInt(a, 10, 64)
	last, errLast := strconv.ParseInt(b, 10, 64)
	switch {
	case !found || spec == header:
		return 0, 0, false
	case a == "" && errLast == nil:
		return max(0, size-last), size, last > 0 && size > 0
	case b == "" && errFirst == nil:
		return first, size, first < size
	case errFirst == nil && errLast == nil:
		return first, min(last+1, size), first <= last && first < size
	}
	return 0, 0, false
}

func header(h http.Header, q *Request, p plan, stub Stub) {
	m := p.version.meta
	whole := p.status == http.StatusOK
	h.Set("Content-Type", "binary/octet-stream")
	for field, values := range m.Header {
		if strings.HasPrefix(field, "X-Amz-Checksum-") && (!whole || q.Header.Get("X-Amz-Checksum-Mode") != "ENABLED") {
			continue
		}
		h[field] = values
	}
	if q.Part != "" && m.Parts != nil {
		h.Set("X-Amz-Mp-Parts-Count", strconv.Itoa(len(m.Parts)))
	}
	h.Set("Accept-Ranges", "bytes")
	validators(h, m)
	switch {
	case p.before != "":
		h.Set("Content-Type", "multipart/byteranges; boundary="+boundary)
	case !whole:
		h.Set("Content-Range", p.contentRange(stub.Extra))
	}
	if !stub.NoLength {
		h.Set("Content-Length", strconv.FormatInt(int64(len(p.before))+p.to-p.from+int64(len(p.after)), 10))
	}
	override(h, stub)
}

func validators(h http.Header, m Meta) {
	if m.ETag != "" {
		h.Set("ETag", m.ETag)
	}
	if !m.LastModified.IsZero() {
		h.Set("Last-Modified", m.LastModified.UTC().Format(http.TimeFormat))
	}
	if m.VersionID != "" {
		h.Set("X-Amz-Version-Id", m.VersionID)
	}
}

func override(h http.Header, stub Stub) {
	for field, values := range stub.Header {
		if len(values) == 0 {
			delete(h, field)
			continue
		}
		h[field] = values
	}
}

// refuse answers with an error document, if HTTP allows a body.
func (s *Server) refuse(w http.ResponseWriter, q *Request, p plan, stub Stub) {
	message := cmp.Or(stub.Message, "scripted: "+p.code)
	document := fmt.Sprintf("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"+
		"<Error><Code>%s</Code><Message>%s</Message><RequestId>S3TEST</RequestId></Error>", p.code, message)
	isOfCondition := p.status == http.StatusNotModified || p.status == http.StatusPreconditionFailed
	if isOfCondition && p.version != nil { // as MinIO does
		validators(w.Header(), p.version.meta)
	}
	if p.status == http.StatusRequestedRangeNotSatisfiable && p.version != nil {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", p.version.object.Size))
	}
	w.Header().Set("Content-Type", "application/xml")
	override(w.Header(), stub)
	s.start(q, p.status, 0, 0)
	w.WriteHeader(p.status)
	if q.Method != http.MethodHead && p.status != http.StatusNotModified {
		_, _ = io.WriteString(w, document) // fails only if the client has disconnected
	}
}
