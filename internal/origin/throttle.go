package origin

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// maxTurnWait is how long reads wait for their turns, from when S3 began to throttle their key.
const maxTurnWait = 10 * time.Second

// throttle is the error of a read that a replica has throttled with 503 or 429, and whose sender may retry it.
type throttle struct {
	error
	object.Attempt
	by *replica
	// holdsFailover says that another replica has not been asked, because its word on what is current may be old.
	holdsFailover bool
}

// throttleOf returns err as a throttle, or nil if it is none or the request's sender has no Wait.
func throttleOf(a object.Attempt, m *replica, err error) *throttle {
	if a.Wait == nil || a.Wait.IsOver() || !isThrottle(err) {
		return nil
	}
	return &throttle{error: err, Attempt: a, by: m}
}

func (r *throttle) Unwrap() error { return r.error }

// AwaitTurn implements retry.Throttle. The wait also ends when the replica's breaker opens.
func (r *throttle) AwaitTurn(ctx context.Context, notBefore time.Duration) bool {
	if !r.isWanted() {
		return false
	}
	since, throttles := r.Wait.Refusals()
	ctx, cancel := context.WithDeadline(ctx, since.Add(maxTurnWait))
	defer cancel()
	defer context.AfterFunc(r.by.breaker.Opening(), cancel)()
	return r.by.isHealthy() && pause.For(ctx, notBefore) == nil &&
		r.by.traffic.Queue.AwaitTurn(ctx, since, throttles, r.isWanted)
}

func (r *throttle) isWanted() bool {
	return !rulesOf(r.Priority.Kind()).isOptional && r.Wait.HasClients()
}

// FailOver implements retry.Throttle.
func (r *throttle) FailOver() bool {
	if r.holdsFailover {
		r.Wait.End()
		r.by.count.failovers.Inc()
	}
	return r.holdsFailover
}

const (
	// Throttles last if they have come for lastingThrottles, without a gap of throttleGap.
	lastingThrottles, throttleGap = 2 * time.Minute, 10 * time.Second
	// warnOfThrottlesEvery is the least time between two warnings about them.
	warnOfThrottlesEvery = 10 * time.Minute
	// A key that is still throttled after ownFaultAfter is hot or damaged, and says nothing more about the load on S3.
	ownFaultAfter    = 2 * time.Second
	maxThrottledKeys = 1024
)

// throttles remembers which keys a replica throttles, and warns the operator if it keeps throttling others. Safe for
// concurrent use.
type throttles struct {
	log *slog.Logger // may be nil

	mu                  sync.Mutex
	first, last, warned time.Time
	count               int // since first
	keys                cache.LRU[string, *throttledKey]
}

// throttledKey has the times of a key's throttles, which have come without a gap of throttleGap.
type throttledKey struct {
	first, last time.Time
	unserved    time.Time // the first one since the key's last success; zero if there is none
}

// record adds the throttle of a key, and returns the key's times.
func (r *throttles) record(name string, now time.Time) throttledKey {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keys.Max = maxThrottledKeys
	k, ok := r.keys.Get(name)
	if !ok || now.Sub(k.last) >= throttleGap {
		k = &throttledKey{first: now}
		r.keys.Add(name, k)
	}
	k.last, k.unserved = now, cmp.Or(k.unserved, now)
	return *k
}

// serve records a success of a key.
func (r *throttles) serve(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if k, ok := r.keys.Get(name); ok {
		k.unserved = time.Time{}
	}
}

// add counts a throttle that may be due to load.
func (r *throttles) add(now time.Time) {
	r.mu.Lock()
	if now.Sub(r.last) >= throttleGap {
		r.first, r.count = now, 0
	}
	r.last = now
	r.count++
	count, lasts := r.count, now.Sub(r.first)
	isDue := lasts >= lastingThrottles && now.Sub(r.warned) >= warnOfThrottlesEvery
	if isDue {
		r.warned = now
	}
	r.mu.Unlock()
	if isDue && r.log != nil {
		r.log.Warn("S3 keeps refusing requests, and nodes do not hold their clients back. If S3 is overloaded, set "+
			"s3.connection_pool_size or s3.rate_limit. Both count for each node, "+
			"and a pool with connection_pool_grows: true is no limit",
			"refusals", count, "for", lasts.Round(time.Second).String())
	}
}
