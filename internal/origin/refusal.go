package origin

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// maxTurnWait is how long a refused read may wait for its turns.
const maxTurnWait = 10 * time.Second

// refusal is the error of a read that a replica has refused with 503 or 429, and whose sender may repeat it.
type refusal struct {
	error
	by       *replica
	wait     *object.Wait
	priority *object.Priority
	// holdsFailover says that another replica has not been asked, because its word on what is current may be old.
	holdsFailover bool
}

// refusalOf returns err as a refusal, or nil if it is none or the request's sender has no Wait.
func refusalOf(ctx context.Context, m *replica, err error) *refusal {
	wait := object.WaitOf(ctx)
	if wait == nil || wait.IsOver() || !slowedDown(err) {
		return nil
	}
	return &refusal{error: err, by: m, wait: wait, priority: object.PriorityOf(ctx)}
}

func (r *refusal) Unwrap() error { return r.error }

// AwaitTurn implements object.Refusal. The wait also ends when the replica's breaker opens.
func (r *refusal) AwaitTurn(ctx context.Context, notBefore time.Duration) bool {
	if !r.isWanted() {
		return false
	}
	since := r.wait.Begin()
	ctx, cancel := context.WithDeadline(ctx, since.Add(maxTurnWait))
	defer cancel()
	defer context.AfterFunc(r.by.breaker.Opening(), cancel)()
	return r.by.isHealthy() && pause.For(ctx, notBefore) == nil && r.by.traffic.AwaitTurn(ctx, since, r.isWanted)
}

func (r *refusal) isWanted() bool {
	return !rulesOf(r.priority.Kind()).isOptional && r.wait.HasClients()
}

// FailOver implements object.Refusal.
func (r *refusal) FailOver() bool {
	if r.holdsFailover {
		r.wait.End()
		r.by.count.failovers.Inc()
	}
	return r.holdsFailover
}

const (
	// Refusals last if they have come for lastingRefusals, without a gap of refusalGap.
	lastingRefusals, refusalGap = 2 * time.Minute, 10 * time.Second
	// warnOfRefusalsEvery is the least time between two warnings about them.
	warnOfRefusalsEvery = 10 * time.Minute
)

// refusals warns the operator if a replica keeps refusing requests. Safe for concurrent use.
type refusals struct {
	log *slog.Logger // may be nil

	mu                  sync.Mutex
	first, last, warned time.Time
	count               int // since first
}

func (r *refusals) add(now time.Time) {
	r.mu.Lock()
	if now.Sub(r.last) >= refusalGap {
		r.first, r.count = now, 0
	}
	r.last = now
	r.count++
	count, lasts := r.count, now.Sub(r.first)
	isDue := lasts >= lastingRefusals && now.Sub(r.warned) >= warnOfRefusalsEvery
	if isDue {
		r.warned = now
	}
	r.mu.Unlock()
	if isDue && r.log != nil {
		r.log.Warn("S3 keeps refusing requests, and nodes do not hold their clients back. If S3 is overloaded, set "+
			"s3.connection_pool_size with connection_pool_counts_bodies: false, or s3.rate_limit. Both count for each "+
			"node, and a pool with connection_pool_grows: true is no limit",
			"refusals", count, "for", lasts.Round(time.Second).String())
	}
}
