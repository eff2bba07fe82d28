package sim

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/node"
)

// link limits the bytes of bodies that a host sends to other nodes. Safe for concurrent use.
type link struct {
	rate atomic.Int64 // bytes a second; 0 for no limit
	sent atomic.Int64 // while there was a limit

	mu        sync.Mutex
	busyUntil time.Time
}

// carry waits until the link has sent so many bytes, after those that came before.
func (l *link) carry(ctx context.Context, bytes int) error {
	rate := l.rate.Load()
	if rate == 0 { // the limit has ended
		return nil
	}
	l.sent.Add(int64(bytes))
	l.mu.Lock()
	wait := max(time.Until(l.busyUntil), 0) + time.Duration(int64(bytes)*int64(time.Second)/rate)
	l.busyUntil = time.Now().Add(wait)
	l.mu.Unlock()
	return pause.For(ctx, wait)
}

// overLink answers other nodes over a link.
type overLink struct {
	*node.Node
	link *link
}

func (o overLink) Perform(ctx context.Context, op peerop.Operation) (*object.Result, error) {
	res, err := o.Node.Perform(ctx, op)
	if err == nil && res.Body != nil && o.link.rate.Load() > 0 {
		res.Body = &linkBody{res.Body, ctx, o.link}
	}
	return res, err
}

type linkBody struct {
	io.ReadCloser
	ctx  context.Context
	link *link
}

func (b *linkBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), 64*kib)])
	if left := b.link.carry(b.ctx, n); left != nil {
		return 0, left
	}
	return n, err
}
