package sqs

import (
	"context"
	"fmt"
	"time"

	"rookery/internal/purge/follow"
)

// followPoll is the wait of a subscription's polls. An empty response is its only sign that nothing has changed.
const followPoll = 3 * time.Second

// Subscription is the follow.Source for a queue. It is a further reader beside those of all nodes, with short polls.
type Subscription struct {
	Readers *Readers
	Queue   Queue
}

// Subscribe implements follow.Source. A poll vouches for the time at which it began, or at which its oldest message was
// sent. A full poll vouches for nothing, because the queue may have a backlog.
func (s Subscription) Subscribe(ctx context.Context, caughtUp func(asOf time.Time)) error {
	r := s.Readers.beside(s.Queue)
	if r == nil {
		return fmt.Errorf("the queue %s is not being read", s.Queue.URL)
	}
	defer r.close()
	if err := r.connect(ctx); err != nil {
		return fmt.Errorf("read the queue %s: %w", s.Queue.URL, err)
	}
	// A node without the right to read the queue's settings assumes the default, which is no delay.
	if delay, err := r.client.delay(ctx); err == nil && delay > 0 {
		return fmt.Errorf("%w: the queue %s delays them by %s: set its DelaySeconds to 0",
			follow.ErrRefused, s.Queue.URL, delay)
	}
	for {
		began := time.Now()
		got, err := r.round(ctx, 1, followPoll)
		if err != nil {
			return fmt.Errorf("read the queue %s: %w", s.Queue.URL, err)
		}
		if got.count < maxMessages {
			caughtUp(earlier(began, got.oldest))
		}
	}
}

// earlier returns the earlier time, with a's monotonic reading. b may be zero.
func earlier(a, b time.Time) time.Time {
	if b.IsZero() {
		return a
	}
	return a.Add(min(0, b.Sub(a)))
}
