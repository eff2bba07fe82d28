package listings

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"rookery/internal/object"
)

// A new message format needs a new path, so that older nodes respond with a 404.
const (
	entriesPath = "/lists/entries" // receives a time and a listing
	scopedPath  = "/lists/scoped"  // receives a time, a listing and its scope
	digestPath  = "/lists/digest"  // receives a time and the digest of a listing
	pagePath    = "/lists/page"    // receives a query, and answers with a head and a text
)

// statusUnknownDigest tells the sender of a digest to send the full entries. A 404 cannot be used, because it means
// that the node does not serve the path.
const statusUnknownDigest = http.StatusPreconditionFailed

var errUnknownDigest = errors.New("the node has no page with this digest")

// Node is the local node, to which the handlers pass the requests of other nodes. Safe for concurrent use.
type Node interface {
	ApplyListing(l *object.Listing)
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

// applyDigest looks up the page with the given digest, and applies it again with the time of the new list. Applying the
// page again is needed because the node may have cached an older version of an object since it last applied the page.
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
