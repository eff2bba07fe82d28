package origin

import (
	"context"
	"errors"
	"time"

	"rookery/internal/object"
)

// maxAbandoned is how many of a replica's requests may go on without a response after their clients have left. Clients
// that always give up before the first byte get their objects through these. More would keep a slow store busy for
// nobody, so that the clients that still wait would give up too.
const maxAbandoned = 5

// abandonedCountsFor is how long such a request counts, so that five requests that hang do not end all others.
const abandonedCountsFor = 5 * time.Second

// watchClients makes the request end when its clients have left, until ignoreClients is called. Optional requests have
// no clients, and a request without an object.Wait ends with its reader's context.
func (r *request) watchClients() {
	if r.Wait == nil || r.Wait.Clients == nil || rulesOf(r.Priority.Kind()).isOptional {
		return
	}
	r.makeCancelable()
	r.watchesClients = true
	r.Wait.Add(r)
}

// Abandon implements object.Abandonable.
func (r *request) Abandon() {
	if r.abandoned.Add(1) <= maxAbandoned {
		r.abandonTimer = time.AfterFunc(abandonedCountsFor, func() { r.abandoned.Add(-1) })
		return
	}
	r.abandoned.Add(-1)
	r.cancel(object.ErrAbandoned)
}

// ignoreClients ends what watchClients has begun. isAbandoned then says whether that was too late.
func (r *request) ignoreClients() {
	if !r.watchesClients {
		return
	}
	r.watchesClients = false
	r.Wait.Remove(r)
	if r.abandonTimer != nil && r.abandonTimer.Stop() {
		r.abandoned.Add(-1)
	}
}

// isAbandoned reports whether the request has been cancelled because its clients had left.
func (r *request) isAbandoned() bool {
	return r.ctx.Err() != nil && errors.Is(context.Cause(r.ctx), object.ErrAbandoned)
}
