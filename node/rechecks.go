package node

import (
	"context"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// maxRechecks limits the number of keys for which the node records the last recheck (a revalidation of an object that
// seems to have changed). Each entry needs about 250 bytes.
const maxRechecks = 10_000

// rechecks limits how often rechecks reach S3. A recheck is a request with the purpose object.ToRecheck, which
// revalidates an object that seems to have changed. Safe for concurrent use.
type rechecks struct {
	mu   sync.Mutex
	last cache.LRU[object.Hash, recheck]
}

type recheck struct {
	began time.Time
	done  chan struct{}
}

// begin registers a new recheck of the key and sets isNew. The caller must then close done when the recheck has
// finished. But if the key's last recheck began less than timing.RecheckEvery ago, begin only returns the done channel
// of that recheck.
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

// await returns the read that serves a recheck on the key's owner. That read revalidates the object with S3. But if
// another recheck of the key began less than timing.RecheckEvery ago, await waits for that one, and returns an ordinary
// read. The caller calls end after the read.
func (r *rechecks) await(
	ctx context.Context, req *object.ReadRequest, now time.Time,
) (read *object.ReadRequest, end func(), err error) {
	read = new(*req)
	read.Purpose, read.HasMissedHere = object.ToRead, false
	done, isNew := r.begin(req.Key.Hash(), now)
	if isNew {
		read.Purpose, read.CacheControl = object.ToRevalidate, req.CacheControl.WithNoCache()
		return read, func() { close(done) }, nil
	}
	select {
	case <-done:
		return read, func() {}, nil
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
}
