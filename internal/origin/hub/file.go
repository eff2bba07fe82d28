package hub

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// file finds out where a file's bytes are, and returns the file's entity. A request that names a version with IfMatch
// may use a cached location. Any other request asks the Hub, so that the node gets a fresh location after a purge.
func (c *call) file(ctx context.Context) (*entity, error) {
	var at *location
	var err error
	if c.fetch.IfMatch != "" {
		at, err = c.remembered(ctx, c.fetch.IfMatch, c.hub.o.Now())
	} else if at, err = c.locate(ctx); err == nil {
		c.hub.locations.Add(fileVersion{c.fetch.Key.Name, at.etag}, at.entry())
	}
	if err != nil {
		return nil, err
	}
	header := http.Header{"Etag": {at.etag}, "Content-Type": {at.contentType}, "Cache-Control": {hubname.AtCommit}}
	return &entity{header, at.size, func(ctx context.Context, from, to int64) (io.ReadCloser, bool, error) {
		return c.open(ctx, at, from, to)
	}}, nil
}

// locate finds a file's location by sending a HEAD to the Hub. For a large file the Hub responds with a redirect to the
// CDN. The Content-Length of that redirect is not the file's size.
func (c *call) locate(ctx context.Context) (*location, error) {
	r, err := newRequest(ctx, http.MethodHead, c.route(), "")
	if err != nil {
		return nil, err
	}
	var etag, commit string // each is taken from the first response in the chain of redirects that has it
	isLinked := func(res *http.Response) bool {
		etag, commit = cmp.Or(etag, res.Header.Get("X-Linked-Etag")), cmp.Or(commit, res.Header.Get("X-Repo-Commit"))
		return etag != "" && res.Header.Get("X-Linked-Size") != ""
	}
	res, err := c.follow(r, isLinked)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK && !isRedirect(res.StatusCode) {
		return nil, c.hub.errorOf(res)
	}
	isLinked(res)
	at := locationOf(res)
	at.etag, at.expires = strongETag(cmp.Or(etag, res.Header.Get("ETag"))), expiryOf(at.url, c.hub.o.Now())
	switch {
	case hubname.IsCommit(commit) && commit != c.name.Revision:
		return nil, broken("a file of another commit")
	case !object.StrongETag(at.etag) || at.size < 0:
		return nil, broken("a file without its ETag or its size")
	}
	c.share(ctx, at)
	return at, nil
}

// locationOf extracts a file's location from a 200, or from a redirect with X-Linked-Size. The size is -1 if the
// response does not give it.
func locationOf(res *http.Response) *location {
	at := &location{url: res.Request.URL.String(), size: res.ContentLength, contentType: "application/octet-stream"}
	if to, err := res.Location(); err == nil && isRedirect(res.StatusCode) {
		at.url = to.String()
		if at.size, err = strconv.ParseInt(res.Header.Get("X-Linked-Size"), 10, 64); err != nil {
			at.size = -1
		}
		return at
	}
	if isEncoded(res) {
		at.size = -1
	}
	// Serve text and JSON as plain text. Anybody can put a web page into a repository, and a browser would run the
	// page's scripts with the node's cookies.
	if text := res.Header.Get("Content-Type"); strings.HasPrefix(text, "text/") || strings.Contains(text, "json") {
		at.contentType = "text/plain; charset=utf-8"
	}
	return at
}

func isEncoded(res *http.Response) bool {
	encoding := res.Header.Get("Content-Encoding")
	return encoding != "" && encoding != "identity"
}

// strongETag returns an ETag with quotes and without W/. Clients use the ETag as the name of their local file.
func strongETag(etag string) string {
	return `"` + strings.Trim(strings.TrimPrefix(etag, "W/"), `"`) + `"`
}

// open requests the bytes [from, to) of a file. If the signed URL in the location has expired, open gets a new location
// and tries once more.
func (c *call) open(ctx context.Context, at *location, from, to int64) (io.ReadCloser, bool, error) {
	res, err := c.getRange(ctx, at, from, to)
	if err == nil && isExpired(res.StatusCode) {
		drop(res)
		var renewed *location
		if renewed, err = c.remembered(ctx, at.etag, at.expires); err != nil {
			return nil, false, err
		}
		if renewed.etag != at.etag || renewed.size != at.size {
			return nil, false, broken("two versions of a file of one commit")
		}
		res, err = c.getRange(ctx, renewed, from, to)
	}
	if err != nil {
		return nil, false, err
	}
	if err := c.checkBytes(res, at, contentRange(from, to, at.size)); err != nil {
		res.Body.Close()
		return nil, false, err
	}
	return res.Body, res.StatusCode == http.StatusOK, nil
}

func isExpired(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusGone
}

// getRange requests a range of a file. It sends Range even for a whole file, because the CDN refuses very large files
// without that header.
func (c *call) getRange(ctx context.Context, at *location, from, to int64) (*http.Response, error) {
	r, err := newRequest(ctx, http.MethodGet, at.url, "")
	if err != nil {
		return nil, err
	}
	r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
	return c.follow(r, nil)
}

// checkBytes verifies that a response has the requested range or the whole file, and that the file's size matches
// at.size.
func (c *call) checkBytes(res *http.Response, at *location, wanted string) error {
	etag := cmp.Or(res.Header.Get("X-Linked-Etag"), res.Header.Get("ETag"))
	var fits bool
	switch res.StatusCode {
	case http.StatusOK:
		isKnownByETag := res.ContentLength < 0 && strongETag(etag) == at.etag
		fits = res.ContentLength == at.size || isKnownByETag
	case http.StatusPartialContent:
		fits = res.Header.Get("Content-Range") == wanted
	default:
		return c.hub.errorOf(res)
	}
	if !fits || isEncoded(res) {
		return broken("other bytes than %s", wanted)
	}
	return nil
}
