package retry

import (
	"context"
	"sync"
	"time"
)

// race holds the hedges of one slow request. The slow request continues until a hedge has its response, so hedging
// never slows a body down or makes it fail. Safe for concurrent use.
type race struct {
	slow    *Request
	body    Body // nil if the slow request waits for its header
	running sync.WaitGroup

	mu         sync.Mutex
	hedges     []*Request
	isOver     bool
	winner     *Request
	winnerTook time.Duration
}

// start sends a hedge in its own goroutine.
func (r *race) start(ctx context.Context, call Call) {
	q := r.slow.retries.NewRequest(ctx)
	q.call = call
	q.call.Attempt.OnQueued = nil // the sender follows only its own request through the queues
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hedges = append(r.hedges, q)
	r.running.Go(func() { r.run(q) })
}

// run sends a hedge, and cancels the slow request if the hedge wins. For a header, a final error wins too.
func (r *race) run(q *Request) {
	began := time.Now()
	q.send()
	isUseful := isFinal(q.err)
	if r.body != nil {
		isUseful = r.body.EndHedge(q.call.Fetch, q.Fetched, q.err)
	}
	r.mu.Lock()
	wins := isUseful && !r.isOver && !q.IsCanceled()
	if wins {
		r.isOver, r.winner, r.winnerTook = true, q, time.Since(began)
	}
	r.mu.Unlock()
	if wins {
		r.slow.Cancel(nil)
		return
	}
	q.Close()
}

// end cancels the hedges that have not won, waits for them, and returns the winner or nil. r may be nil.
func (r *race) end() *Request {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	r.isOver = true
	for _, q := range r.hedges {
		if q != r.winner {
			q.Cancel(nil)
		}
	}
	r.mu.Unlock()
	r.running.Wait()
	return r.winner
}
