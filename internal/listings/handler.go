package listings

import (
	"io"
	"net/http"
	"time"

	"rookery/internal/object"
)

// entriesPath receives a time and a listing. Another format needs another path.
const entriesPath = "/lists/entries"

// Node is the node that receives the requests of the others. Safe for concurrent use.
type Node interface {
	ApplyListing(l *object.Listing)
}

// Handle registers this package's paths. Only other nodes may be able to reach mux.
func Handle(mux *http.ServeMux, n Node) {
	mux.HandleFunc("POST "+entriesPath, func(w http.ResponseWriter, r *http.Request) {
		if err := applyEntries(n, r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
}

func applyEntries(n Node, r *http.Request) error {
	arrived := time.Now()
	body, err := readBody(r.Body, r.ContentLength)
	if err != nil {
		return err
	}
	l, err := decodeListing(body, arrived)
	if err != nil {
		return err
	}
	n.ApplyListing(l)
	return nil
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
