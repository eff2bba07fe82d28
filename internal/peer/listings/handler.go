package listings

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"rookery/internal/object"
)

// These are the HTTP paths of this package. Give each new message format a new path, so that older nodes respond to it
// with a 404.
const (
	entriesPath = "/lists/entries" // receives the time of a list request, and the encoded listing
	scopedPath  = "/lists/scoped"  // like entriesPath, but the listing ends with its Listing.Scope
	digestPath  = "/lists/digest"  // like entriesPath, but receives only the digest of the listing
	emptyPath   = "/lists/empty"   // receives the IDs of pages without objects
	pagePath    = "/lists/page"    // receives a list query, and responds with a page's metadata and text
)

// statusUnknownDigest tells the sender of a digest to send the full entries. The status cannot be 404, because a 404
// means that the node does not serve the path.
const statusUnknownDigest = http.StatusPreconditionFailed

var errUnknownDigest = errors.New("the node has no page with this digest")

// Node is the local node, to which the handlers pass the requests of other nodes. Safe for concurrent use.
type Node interface {
	ApplyListing(l *object.Listing)
	ListedEmpty(page object.PageID)
	OpenOwnList(ctx context.Context, q object.Query, onlyIfCached bool) (*object.Result, error)
}

// Handle registers this package's paths. The caller must make sure that only other nodes can reach mux.
func (c *Client) Handle(mux *http.ServeMux, n Node) {
	for _, path := range []string{entriesPath, scopedPath} {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
			reportError(w, c.applyEntries(n, r))
		})
	}
	mux.HandleFunc("POST "+digestPath, func(w http.ResponseWriter, r *http.Request) {
		reportError(w, c.applyDigest(n, r))
	})
	mux.HandleFunc("POST "+emptyPath, func(w http.ResponseWriter, r *http.Request) { reportError(w, applyEmpty(n, r)) })
	mux.HandleFunc("POST "+pagePath, func(w http.ResponseWriter, r *http.Request) {
		reportError(w, servePage(n, w, r))
	})
}

// reportError responds with the status of an error. It does nothing for nil.
func reportError(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, errUnknownDigest):
		http.Error(w, err.Error(), statusUnknownDigest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
}

func (c *Client) applyEntries(n Node, r *http.Request) error {
	arrived := time.Now()
	body, err := readBody(r.Body, r.ContentLength)
	if err != nil {
		return err
	}
	sent, listing, err := cutTime(body, arrived)
	if err != nil {
		return err
	}
	l, err := decodeListing(listing, sent)
	if err != nil {
		return err
	}
	c.recent.keep(listing)
	decodeHeader(r.Header, l)
	n.ApplyListing(l)
	return nil
}

// applyDigest looks up the request's digest among the recently kept pages. It passes the page to n.ApplyListing again,
// with the time of the new list request. The entries are unchanged, but the node must compare them with its cache
// again, because it may have cached an older version of an object since the last comparison.
func (c *Client) applyDigest(n Node, r *http.Request) error {
	arrived := time.Now()
	body, err := readBody(r.Body, r.ContentLength)
	if err != nil {
		return err
	}
	sent, d, err := cutTime(body, arrived)
	if err != nil || len(d) != len(digest{}) {
		return errMalformed
	}
	listing, ok := c.recent.get(digest(d))
	if !ok {
		return errUnknownDigest
	}
	l, err := decodeListing(listing, sent)
	if err != nil {
		return err
	}
	decodeHeader(r.Header, l)
	n.ApplyListing(l)
	return nil
}

// decodeHeader sets the fields of a listing that travel in HTTP headers. These fields are not part of the message's
// body, and so do not affect its digest.
func decodeHeader(from http.Header, l *object.Listing) {
	l.Page = decodePageID(from)
	decodeClasses(from, l)
	decodeRequester(from, l)
}

// readBody reads a message of a known length.
func readBody(from io.Reader, length int64) ([]byte, error) {
	if length < 0 || length > maxMessageBytes {
		return nil, errMalformed
	}
	body := make([]byte, length)
	_, err := io.ReadFull(from, body)
	return body, err
}
