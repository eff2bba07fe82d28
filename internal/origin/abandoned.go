package origin

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"rookery/internal/lib/lazyctx"
	"rookery/internal/object"
)

// maxAbandoned is how many of a replica's requests may go on without a response after their clients have left. Clients
// that always give up before the first byte get their objects through these. More would keep a slow store busy for
// nobody, so that the clients that still wait would give up too.
const maxAbandoned = 5

// abandonedCountsFor is how long such a request counts, so that five requests that hang do not end all others.
const abandonedCountsFor = 5 * time.Second

// abandonable is the part of an admission that ends its request when the last client has left.
type abandonable struct {
	count   *atomic.Int32 // of the replica's abandoned requests that go on
	ctx     lazyctx.Context
	unwatch func()
	counted *time.Timer // takes the request out of count; nil unless it has been counted
}

// watchClients makes the request end when its clients have left, until keepRunning is called. Optional requests have no
// clients, and a request without an object.Wait ends with its reader's context.
func (a *admission) watchClients() {
	if a.Wait == nil || a.Wait.Clients == nil || rulesOf(a.Priority.Kind()).isOptional {
		return
	}
	own := &abandonable{count: &a.abandoned}
	a.ctx = own.ctx.Init(a.ctx)
	a.clients, own.unwatch = own, a.Wait.WhenAbandoned(own.abandon)
}

func (b *abandonable) abandon() {
	if b.count.Add(1) <= maxAbandoned {
		b.counted = time.AfterFunc(abandonedCountsFor, func() { b.count.Add(-1) })
		return
	}
	b.count.Add(-1)
	b.ctx.Cancel(object.ErrAbandoned)
}

// keepRunning ends what watchClients has begun. isAbandoned then says whether that was too late.
func (a *admission) keepRunning() {
	b := a.clients
	if b == nil {
		return
	}
	b.unwatch()
	if b.counted != nil && b.counted.Stop() {
		b.count.Add(-1)
	}
}

// isAbandoned reports whether the request has been cancelled because its clients had left.
func (a *admission) isAbandoned() bool { return errors.Is(context.Cause(a.ctx), object.ErrAbandoned) }
