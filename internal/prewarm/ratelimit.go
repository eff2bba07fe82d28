package prewarm

import (
	"context"
	"sync"
	"time"

	"rookery/internal/lib/pause"
)

// rateLimit limits requests or bytes per second. How many bytes a read needs is known only when it has
// begun. So a read may exceed the limit, and the next ones wait longer. Safe for concurrent use.
type rateLimit struct {
	mu   sync.Mutex
	unit float64   // nanoseconds for each request or byte
	next time.Time // when the next read may begin
}

// setRate must be called before the first use. A higher rate also shortens the wait for what was spent before.
func (p *rateLimit) setRate(perSecond float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	unit := float64(time.Second) / perSecond
	if left := time.Until(p.next); left > 0 && unit < p.unit {
		p.next = time.Now().Add(time.Duration(float64(left) * unit / p.unit))
	}
	p.unit = unit
}

// wait returns when the next read may begin. It returns ctx's error if ctx ends first.
func (p *rateLimit) wait(ctx context.Context) error {
	for {
		p.mu.Lock()
		left := time.Until(p.next)
		p.mu.Unlock()
		if left <= 0 {
			return ctx.Err()
		}
		if err := pause.For(ctx, min(left, lookInterval)); err != nil { // the rate may rise
			return err
		}
	}
}

// spend counts n requests or bytes. It returns when they may begin.
func (p *rateLimit) spend(n int64) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); p.next.Before(now) {
		p.next = now
	}
	begin := p.next
	p.next = begin.Add(time.Duration(float64(n) * p.unit))
	return begin
}

// take counts one request, and returns when it may begin. It returns ctx's error if ctx ends first.
func (p *rateLimit) take(ctx context.Context) error { return pause.For(ctx, time.Until(p.spend(1))) }
