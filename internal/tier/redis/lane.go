package redis

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

const (
	// pauseFor is how long a lane is closed after an error.
	pauseFor = time.Second
	// logEvery limits a lane's warnings.
	logEvery = time.Minute
)

// lane admits the requests of one operation, and reports their errors. Gets and sets have a lane each, so that a Redis
// that is full or read-only is still read. Safe for concurrent use.
type lane struct {
	operation string
	slots     chan struct{} // has an element for each request under way
	now       func() time.Time
	log       *slog.Logger

	pausedUntil, quietUntil    atomic.Pointer[time.Time] // nil: not paused, never logged
	failed, timedOut, rejected *metrics.Counter
}

func newLane(operation string, slots int64, o *Options) *lane {
	counter := func(reason string) *metrics.Counter {
		return o.Metrics.GetOrCreateCounter(
			fmt.Sprintf("rookery_redis_errors_total{operation=%q,reason=%q}", operation, reason))
	}
	return &lane{
		operation: operation, slots: make(chan struct{}, slots), now: o.Now, log: o.Log,
		failed: counter("error"), timedOut: counter("timeout"), rejected: counter("invalid"),
	}
}

// admits reports whether a request may be sent. After a pause it admits one, whose success opens the lane. So a
// stalled Redis delays one read a second.
func (l *lane) admits() bool {
	return l.pausedUntil.Load() == nil || l.claim(&l.pausedUntil, pauseFor)
}

// claim moves a time that has passed to d from now, and reports whether this caller did so.
func (l *lane) claim(until *atomic.Pointer[time.Time], d time.Duration) bool {
	was, now := until.Load(), l.now()
	return (was == nil || !now.Before(*was)) && until.CompareAndSwap(was, new(now.Add(d)))
}

// done records how a request ended. An error pauses the lane, and a success opens it.
func (l *lane) done(err error) {
	if err == nil {
		l.pausedUntil.Store(nil)
		return
	}
	l.pausedUntil.Store(new(l.now().Add(pauseFor)))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		l.report(l.timedOut, err)
	} else {
		l.report(l.failed, err)
	}
}

// reject records a value that cannot be used. The lane stays open, because other values may be good.
func (l *lane) reject(err error) {
	l.done(nil)
	l.report(l.rejected, err)
}

func (l *lane) report(count *metrics.Counter, err error) {
	count.Inc()
	if l.claim(&l.quietUntil, logEvery) {
		l.log.Warn("request to Redis failed", "operation", l.operation, "err", err)
	}
}
