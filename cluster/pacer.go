package cluster

import (
	"context"
	"sync"
	"time"
)

const (
	// maxRecentAttempts is how many attempts a pacer starts at once. It is small, because each exchange shows further
	// members, which then need no exchange of their own.
	maxRecentAttempts = 4
	// attemptDelay is how long an attempt delays the next one at most. A machine that has vanished takes 5 s to fail.
	attemptDelay = 250 * time.Millisecond
	// maxOpenAttempts limits the connections or lookups of a pacer.
	maxOpenAttempts = 64
)

// pacer staggers attempts to reach other machines, like the connection attempts of RFC 8305: the next one starts when
// an earlier one has ended or has run for attemptDelay. Safe for concurrent use.
type pacer struct {
	open   chan struct{} // a slot for each running attempt
	recent chan struct{} // a slot for each running attempt that is younger than attemptDelay
}

func newPacer() pacer {
	return pacer{open: make(chan struct{}, maxOpenAttempts), recent: make(chan struct{}, maxRecentAttempts)}
}

// do waits for its turn and calls attempt. It does not call attempt if ctx ends first.
func (p pacer) do(ctx context.Context, attempt func()) {
	if !acquire(ctx, p.open) {
		return
	}
	defer func() { <-p.open }()
	if !acquire(ctx, p.recent) {
		return
	}
	startNext := sync.OnceFunc(func() { <-p.recent })
	defer startNext()
	defer time.AfterFunc(attemptDelay, startNext).Stop()
	if ctx.Err() == nil {
		attempt()
	}
}

func acquire(ctx context.Context, slots chan<- struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
