package origin

import (
	"context"
	"errors"
	"time"

	"golang.org/x/time/rate"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// rateLimit limits the requests per second. It refuses requests that would have to wait longer than
// maxWait. A nil rateLimit allows everything. Safe for concurrent use.
type rateLimit struct {
	limiter *rate.Limiter
	count   limitCounters
}

var errTooFast = errors.New("too many requests a second to the origin")

// newRateLimit allows bursts of one second's requests.
func newRateLimit(perSecond int, c limitCounters) *rateLimit {
	return &rateLimit{limiter: rate.NewLimiter(rate.Limit(perSecond), perSecond), count: c}
}

// rateLimited returns send with a wait for the rate limit before it.
func rateLimited[T any](l *rateLimit, send func(context.Context) (T, error)) func(context.Context) (T, error) {
	return func(ctx context.Context) (answer T, err error) {
		if err := l.wait(ctx); err != nil {
			return answer, err
		}
		return send(ctx)
	}
}

func (l *rateLimit) wait(ctx context.Context) error {
	if l == nil || l.limiter.Allow() {
		return nil
	}
	_, span := trace.Begin(ctx, trace.Slot, "wait for a place")
	defer span.End(nil)
	object.Queued(ctx, true)
	defer object.Queued(ctx, false)
	err := l.limiter.Wait(boundedWait{ctx}) // fails at once if it would take too long
	switch {
	case err == nil:
		l.count.waited.Inc()
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	l.count.rejected.Inc()
	return refuse(errTooFast, "SlowDown", "Too many requests to the origin.", maxWait)
}

// boundedWait gives the limiter a deadline of at most maxWait from now, so that it refuses longer waits. The context
// does not expire then: that could cancel an allowed wait just before it ends.
type boundedWait struct{ context.Context }

func (w boundedWait) Deadline() (time.Time, bool) {
	limit := time.Now().Add(maxWait)
	if own, ok := w.Context.Deadline(); ok && own.Before(limit) {
		return own, true
	}
	return limit, true
}
