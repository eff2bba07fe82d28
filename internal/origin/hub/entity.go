package hub

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// ofRefusal is the Cache-Control with which the node caches the Hub's refusal of a request. The lifetime is short,
// because a repository may be created or made public at any time.
const ofRefusal = "max-age=10"

// untilRefresh returns the Cache-Control for an object that can change. The node uses this value instead of the Hub's
// own Cache-Control.
func (h *Hub) untilRefresh() string { return hubname.CacheControl(h.o.Refresh, hubname.WhileFailing) }

// lifetimeOf returns the Cache-Control for one of the Hub's API documents.
func (h *Hub) lifetimeOf(n hubname.Name) string {
	switch {
	case !n.CanChange():
		return hubname.AtCommit
	case n.Subject.HasRevision():
		// Allow the document to be served stale for a year while the Hub is down. A client that names a commit can then
		// still load that commit, as long as the commit's files are cached.
		return hubname.CacheControl(h.o.Refresh, hubname.Year)
	}
	return h.untilRefresh()
}

// entity is the current version of an object at the Hub.
type entity struct {
	header http.Header // the response header, which always has a strong ETag
	size   int64
	// open returns the non-empty byte range [from, to). If isWhole is true, the body has the whole object instead.
	open func(ctx context.Context, from, to int64) (body io.ReadCloser, isWhole bool, err error)
}

// inMemory returns an entity whose content is body. Its ETag is a hash of body and of the given header fields.
func inMemory(body []byte, contentType, lifetime string, fields ...object.Field) *entity {
	header, hash := http.Header{"Content-Type": {contentType}, "Cache-Control": {lifetime}}, sha256.New()
	hash.Write(body)
	for _, f := range fields {
		if f.Value != "" {
			header.Set(f.Name, f.Value)
			fmt.Fprintf(hash, "\n%s: %s", f.Name, f.Value)
		}
	}
	header.Set("ETag", fmt.Sprintf(`"%x"`, hash.Sum(nil)))
	return &entity{header, int64(len(body)), func(_ context.Context, from, to int64) (io.ReadCloser, bool, error) {
		return io.NopCloser(bytes.NewReader(body[from:to])), false, nil
	}}
}

// entityOf encodes a refusal as an empty object with header fields, so that it can be cached.
func (h *Hub) entityOf(r *hubname.Refusal) *entity {
	lifetime := ofRefusal
	switch {
	case r.MovedTo != "":
		lifetime = h.untilRefresh()
	case r.Code == hubname.EntryNotFound:
		// A file that is missing from a commit stays missing, because a commit is immutable.
		lifetime = hubname.AtCommit
	}
	return inMemory(nil, "text/plain", lifetime, r.Fields()...)
}

// respond returns the response that S3 would give for the object. It evaluates If-Match and If-None-Match itself,
// because the CDN's ETags differ from the Hub's.
func (e *entity) respond(ctx context.Context, method string, f object.Fetch) (*http.Response, error) {
	res := &http.Response{StatusCode: http.StatusOK, Header: e.header, ContentLength: e.size, Body: http.NoBody}
	wanted := f.Range
	if f.To != 0 {
		wanted = object.Range{Kind: object.FromTo, First: f.From, Last: f.To - 1}
	}
	from, to, err := wanted.Resolve(e.size)
	switch etag := e.header.Get("ETag"); {
	case f.IfMatch != "" && f.IfMatch != etag:
		res.StatusCode = http.StatusPreconditionFailed
	case f.IfNoneMatch == etag:
		res.StatusCode = http.StatusNotModified
	case method == http.MethodHead, e.size == 0 && f.To == 0:
		// For an empty object, return a 200 whatever range was requested. A refusal by the Hub is encoded in the header
		// fields of an empty object, and a 416 would hide the refusal.
		return res, nil
	case err != nil:
		res.StatusCode = http.StatusRequestedRangeNotSatisfiable
	default:
		var isWhole bool
		if res.Body, isWhole, err = e.open(ctx, from, to); err != nil {
			return nil, err
		}
		if !isWhole && !f.IsWhole() {
			res.StatusCode, res.ContentLength = http.StatusPartialContent, to-from
			res.Header.Set("Content-Range", contentRange(from, to, e.size))
		}
	}
	return res, nil
}

func contentRange(from, to, size int64) string {
	return fmt.Sprintf("bytes %d-%d/%d", from, to-1, size)
}
