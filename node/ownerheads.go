package node

import (
	"context"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/flight"
	"rookery/node/internal/timing"
)

// This file answers the requests that want no bytes, but make the owner ask S3: ToRecheck, Confirm and Ahead.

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

// confirmExtents answers a request with Confirm.
func (o *owner) confirmExtents(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	pin := *req.Pin
	first, end, err := req.Range.Resolve(pin.Size)
	part := flight.Part{
		S3: o.validity.bucketOfRead(ctx, req.Key).s3, Key: req.Key, Pin: pin,
		Floor: purge.Higher(o.validity.purgeMark(req.Key, nil), req.Floor),
	}
	res := &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note}}
	if req.OnlyIfHave && err == nil {
		if o.flights.HeldEnd(req.Key, pin, part.Floor, first, end) == end {
			res.Outcome = object.Hit
		}
		return res, nil
	}
	for part.From = first; err == nil && part.From < end; part.From = part.To {
		part.To = object.ExtentEnd(part.From, end)
		if part.From != first && !o.spread.owns(req.Key, object.ExtentOf(part.From), pin.Size) {
			continue
		}
		var asked bool
		if asked, err = o.flights.Confirm(ctx, part); asked && err == nil {
			return res, nil
		}
	}
	if err != nil {
		return nil, err
	}
	res.Outcome = object.Hit
	return res, nil
}

// fetchParts answers a request with Ahead.
func (o *owner) fetchParts(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	pin := *req.Pin
	from, to, err := req.Range.Resolve(pin.Size)
	if err != nil {
		return nil, err
	}
	o.flights.FetchParts(ctx, flight.Part{
		S3: o.validity.bucketOfRead(ctx, req.Key).s3, Key: req.Key, Pin: pin, From: from, To: to,
		Floor: purge.Higher(o.validity.purgeMark(req.Key, nil), req.Floor),
	})
	return &object.Result{Info: object.Info{Version: pin.Version, Size: pin.Size, ETag: pin.ETag, Note: pin.Note}}, nil
}
