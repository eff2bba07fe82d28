package origin

import (
	"context"
	"errors"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"golang.org/x/time/rate"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// rateLimit limits the requests per second. It refuses requests that would have to wait longer than
// maxWait. A nil rateLimit allows everything. Safe for concurrent use.
type rateLimit struct {
	limiter *rate.Limiter
	// turn is a limit with a single slot. The request that holds the slot gets the limiter's next token. The other
	// requests wait in the limit's queue, which orders them by priority.
	turn  *limit
	count limitCounters
}

var errTooFast = errors.New("too many requests a second to the origin")

// newRateLimit returns a limit of perSecond requests per second. It allows a burst of up to perSecond requests.
func newRateLimit(perSecond int, c limitCounters) *rateLimit {
	turn := newLimit(1, time.Now, limitCounters{waited: new(metrics.Counter), rejected: c.rejected})
	turn.maxWaiting = perSecond*int(maxWait/time.Second) - 1
	return &rateLimit{limiter: rate.NewLimiter(rate.Limit(perSecond), perSecond), turn: turn, count: c}
}

func (l *rateLimit) wait(ctx context.Context, a object.Attempt) error {
	if l == nil {
		return nil
	}
	if l.turn.hasSpare() && l.limiter.Allow() {
		return nil
	}
	if rulesOf(a.Priority.Kind()).onlySpare {
		return noSpare()
	}
	turn, err := l.turn.enter(ctx, a)
	if errors.Is(err, object.ErrNoSlot) {
		return refuse(errTooFast, "SlowDown", "Too many requests to the origin.", maxWait)
	} else if err != nil {
		return err
	}
	defer turn.leave()
	_, span := trace.Begin(ctx, trace.Slot, "wait for a place")
	defer span.End(nil)
	a.Queued(true)
	defer a.Queued(false)
	token := l.limiter.Reserve()
	if err := pause.For(ctx, token.Delay()); err != nil {
		token.Cancel()
		return err
	}
	l.count.waited.Inc()
	return nil
}

// hasSpare reports whether a request could be sent without a wait.
func (l *rateLimit) hasSpare() bool {
	if l == nil {
		return true
	}
	return l.turn.hasSpare() && l.limiter.Tokens() >= 1
}
