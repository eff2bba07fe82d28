package node

import (
	"context"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// This file answers the requests that want no bytes, but may make the owner ask S3.

// maxRechecks limits the keys whose last recheck is remembered. Each needs about 250 bytes.
const maxRechecks = 10_000

// rechecks limits the requests with object.ToRecheck that reach S3. Safe for concurrent use.
type rechecks struct {
	mu   sync.Mutex
	last cache.LRU[object.Hash, recheck]
}

type recheck struct {
	began time.Time
	done  chan struct{}
}

func newRechecks() *rechecks {
	return &rechecks{last: cache.LRU[object.Hash, recheck]{Max: maxRechecks}}
}

// begin returns the key's last recheck if that is recent. Otherwise it returns a new one, and the caller closes done.
func (r *rechecks) begin(key object.Hash, now time.Time) (done chan struct{}, isNew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if found, ok := r.last.Get(key); ok && now.Sub(found.began) < timing.RecheckEvery {
		return found.done, false
	}
	done = make(chan struct{})
	r.last.Add(key, recheck{now, done})
	return done, true
}

// recheck answers a request with object.ToRecheck on the key's owner. If another recheck began a moment ago,
// it waits for that one, and answers from the cache.
func (o *owner) recheck(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	own := *req
	own.Purpose = object.ToRead
	if done, isNew := o.rechecks.begin(req.Key.Hash(), o.now()); isNew {
		defer close(done)
		own.Wish = req.Wish.WithNoCache()
	} else {
		select {
		case <-done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return o.dispatch(ctx, &own)
}

// holds answers remote.mayHold.
func (o *owner) holds(v *versionRange) bool {
	return o.flights.HeldEnd(v.key, v.pin, v.mark, v.bytes.from, v.bytes.to) == v.bytes.to
}

// confirmExtents answers router.confirm.
func (o *owner) confirmExtents(ctx context.Context, v *versionRange) (asked bool, err error) {
	for part := o.partOf(ctx, v); part.From < v.bytes.to && !asked && err == nil; part.From = part.To {
		part.To = object.ExtentEnd(part.From, v.bytes.to)
		if part.From == v.bytes.from || o.spread.owns(v.key, object.ExtentOf(part.From), v.pin.Size) {
			asked, err = o.flights.Confirm(ctx, part)
		}
	}
	return asked, err
}

// partOf returns a range as package flight takes it.
func (o *owner) partOf(ctx context.Context, v *versionRange) flight.Part {
	return flight.Part{
		S3: o.validity.bucketOfRead(ctx, v.key).s3, Key: v.key, Pin: v.pin, Floor: v.mark,
		From: v.bytes.from, To: v.bytes.to,
	}
}
