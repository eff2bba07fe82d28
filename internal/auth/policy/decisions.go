package policy

import (
	"context"
	"crypto/sha256"
	"errors"
	"sync"
	"time"

	"rookery/internal/cache"
)

const maxDecisions = 10_000

// decisions caches the decisions of a policy server by the whole document. Concurrent callers with
// the same document share one query. Failed queries are not cached.
//
// The first caller always gets its query's result, and the others stop waiting when their contexts end. Neither
// cache.Flights nor cache.Loading does both, so inFlight coalesces the queries.
type decisions struct {
	ttl time.Duration // 0 disables the cache
	now func() time.Time

	mu       sync.Mutex
	known    cache.LRU[documentHash, decision]
	inFlight map[documentHash]*pendingRequest // queries in progress
}

// documentHash is the SHA-256 of the document.
type documentHash [sha256.Size]byte

type decision struct {
	allow bool
	until time.Time
}

// pendingRequest is a query in progress. Its other fields may be read only after done is
// closed.
type pendingRequest struct {
	done  chan struct{}
	allow bool
	err   error
}

func newDecisions(ttl time.Duration, now func() time.Time) *decisions {
	return &decisions{
		ttl: ttl, now: now, known: cache.LRU[documentHash, decision]{Max: maxDecisions},
		inFlight: map[documentHash]*pendingRequest{},
	}
}

// decide returns a cached decision, joins a query in progress, or queries the server. The first
// caller's query continues after its client has disconnected, because others may be waiting for it.
func (d *decisions) decide(ctx context.Context, document []byte, query func(context.Context) (bool, error)) (
	allow, cached bool, err error,
) {
	q := documentHash(sha256.Sum256(document))
	d.mu.Lock()
	if known, ok := d.known.Get(q); ok && d.now().Before(known.until) {
		d.mu.Unlock()
		return known.allow, true, nil
	}
	pending, joined := d.inFlight[q]
	if !joined {
		pending = &pendingRequest{done: make(chan struct{}), err: errors.New("the query was aborted")}
		d.inFlight[q] = pending
	}
	d.mu.Unlock()
	if joined {
		select {
		case <-pending.done:
			return pending.allow, false, pending.err
		case <-ctx.Done():
			return false, false, ctx.Err()
		}
	}
	defer d.finish(q, pending, d.now())
	pending.allow, pending.err = query(context.WithoutCancel(ctx))
	return pending.allow, false, pending.err
}

// finish wakes the waiting callers, and caches the decision until its TTL has passed since the
// query began.
func (d *decisions) finish(q documentHash, pending *pendingRequest, began time.Time) {
	d.mu.Lock()
	delete(d.inFlight, q)
	if pending.err == nil && d.ttl > 0 {
		d.known.Add(q, decision{pending.allow, began.Add(d.ttl)})
	}
	d.mu.Unlock()
	close(pending.done)
}
