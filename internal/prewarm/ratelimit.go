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

func newRateLimit(perSecond float64) *rateLimit {
	return &rateLimit{unit: float64(time.Second) / perSecond}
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
		if err := pause.For(ctx, left); err != nil {
			return err
		}
	}
}

// spend counts n requests or bytes. It returns when they may begin.
func (p *rateLimit) spend(n float64) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); p.next.Before(now) {
		p.next = now
	}
	begin := p.next
	p.next = begin.Add(time.Duration(n * p.unit))
	return begin
}

// take counts one request with a weight, and returns when it may begin. It returns ctx's error if ctx ends first.
func (p *rateLimit) take(ctx context.Context, weight float64) error {
	return pause.For(ctx, time.Until(p.spend(weight)))
}
