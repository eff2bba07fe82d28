package origin

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

const (
	// maxSlowed limits how many prefixes are slowed at once.
	maxSlowed = 1000
	// assumedBusy is the number of requests under way for a prefix if no limit counts them.
	assumedBusy = 32
)

// throttle slows down only the prefixes for which S3 asks for it, because S3 limits the requests
// per second for each prefix. At first half of the requests that were under way are allowed, and
// all of them again within calmAfter. If two prefixes are refused with no success in between, the
// whole bucket is slowed down. Safe for concurrent use.
type throttle struct {
	now   func() time.Time
	count limitCounters
	slots *limit // the limit of the whole bucket; nil: none

	slow atomic.Int32           // how many prefixes are slowed
	last atomic.Pointer[string] // the prefix that was refused last; nil after a success

	mu sync.Mutex
	by map[string]*limit
}

func newThrottle(slots *limit, now func() time.Time, c limitCounters) *throttle {
	return &throttle{slots: slots, now: now, count: c, by: map[string]*limit{}}
}

// prefixOf returns a key's name up to its last slash. S3 does not say which prefixes it counts
// requests for. If they are longer than this, each of their parts is refused separately.
func prefixOf(name string) string { return name[:strings.LastIndexByte(name, '/')+1] }

func nothing() {}

// enter waits for a slot if the key's prefix is slowed.
func (t *throttle) enter(ctx context.Context, name string) (leave func(), err error) {
	if t.slow.Load() == 0 {
		return nothing, nil
	}
	prefix := prefixOf(name)
	t.mu.Lock()
	l := t.by[prefix]
	if l != nil && l.calm() {
		delete(t.by, prefix)
		t.slow.Store(int32(len(t.by)))
		l = nil
	}
	t.mu.Unlock()
	if l == nil {
		return nothing, nil
	}
	if err := l.enter(ctx); err != nil {
		return nil, err
	}
	return l.leave, nil
}

// observe slows a prefix down if the answer asks for it.
func (t *throttle) observe(name string, err error) {
	switch {
	case err == nil && t.last.Load() != nil:
		t.last.Store(nil)
	case err == nil || !slowedDown(err):
	default:
		prefix := prefixOf(name)
		t.slowDown(prefix)
		if before := t.last.Swap(&prefix); before != nil && *before != prefix && t.slots != nil {
			t.slots.halve()
		}
	}
}

func (t *throttle) slowDown(prefix string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.by[prefix]
	if l == nil {
		if len(t.by) >= maxSlowed {
			t.forgetCalm()
		}
		if len(t.by) >= maxSlowed {
			return
		}
		busy := assumedBusy
		if t.slots != nil {
			_, busy, _ = t.slots.load()
		}
		l = newLimit(max(2, busy), t.now, t.count)
		t.by[prefix] = l
		t.slow.Store(int32(len(t.by)))
	}
	l.halve()
}

// forgetCalm removes prefixes that are no longer slowed. The caller holds mu.
func (t *throttle) forgetCalm() {
	for prefix, l := range t.by {
		if l.calm() {
			delete(t.by, prefix)
		}
	}
}

// forget ends all slowdowns.
func (t *throttle) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.by)
	t.slow.Store(0)
	t.last.Store(nil)
	t.slots.reopen()
}

// slowedDown reports whether S3 asks to slow down. Any 503 counts, since the answer to a HEAD has no code.
func slowedDown(err error) bool {
	var refused *object.OriginError
	return errors.As(err, &refused) && !refused.Unsent &&
		(refused.Status == http.StatusServiceUnavailable || refused.Status == http.StatusTooManyRequests)
}
