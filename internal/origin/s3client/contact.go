package s3client

import (
	"errors"
	"net/http"
	"sync"
	"time"

	"rookery/internal/object"
)

// contact records how a replica's latest requests have ended. Safe for concurrent use.
type contact struct {
	mu                sync.Mutex
	responded, failed time.Time // see Client.LastContact
}

// note records a request's result. A 501 is a working store's response to an operation that it lacks.
func (c *contact) note(err error, now time.Time) {
	refused, isRefused := errors.AsType[*object.OriginError](err)
	lacksOperation := isRefused && refused.Status == http.StatusNotImplemented
	c.mu.Lock()
	defer c.mu.Unlock()
	switch result := outcome(err); {
	case result == "error" && !lacksOperation:
		c.failed = now
	case result != "canceled":
		c.responded, c.failed = now, time.Time{}
	}
}

// LastContact returns when S3 last responded without a failure of its own, and when a request has failed since then.
// Each time is zero for none.
func (c *Client) LastContact() (responded, failed time.Time) {
	last := &c.standing.contact
	last.mu.Lock()
	defer last.mu.Unlock()
	return last.responded, last.failed
}
