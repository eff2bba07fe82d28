package sqs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rookery/internal/lib/cache"
)

const (
	// maxLoggedBytes bounds the part of a deleted, unreadable message that is logged.
	maxLoggedBytes = 1024
	// maxCovered bounds the unreadable messages that a node remembers. A forgotten one is covered again.
	maxCovered = 4096
	// maxRetention is the longest time for which SQS keeps a message.
	maxRetention = 14 * 24 * time.Hour
)

// coveredMessages has the unreadable messages that the readers of a node have covered.
type coveredMessages = cache.Loading[messageKey, struct{}]

type messageKey struct{ queueURL, id string }

func newCoveredMessages() *coveredMessages { return cache.NewLoading[messageKey, struct{}](maxCovered) }

func (r *reader) reportUnreadable(m message, err error) {
	r.meter.unreadable.Inc()
	if !r.queue.IsFIFO() {
		r.warn("a message of SQS is unreadable, and stays for the dead-letter rule", "id", m.id, "err", err)
		return
	}
	// Each message is logged, because the log is its only trace.
	r.Log.Warn("deleting an unreadable message of a FIFO queue",
		"id", m.id, "err", err, "body", m.body[:min(len(m.body), maxLoggedBytes)])
}

// cover makes S3 confirm what the queue's followed buckets have cached, because an unreadable message may report a
// change of any object. SQS keeps redelivering such a message, so cover skips those that this node has covered before.
func (r *reader) cover(ctx context.Context, unreadable []message) error {
	isNew := func(m message) bool {
		_, isCovered := r.covered.Get(messageKey{r.queue.URL, m.id}, r.Now())
		return !isCovered
	}
	if !slices.ContainsFunc(unreadable, isNew) {
		return nil
	}
	if err := r.Node.ConfirmFollowed(ctx, r.queue.URL); err != nil {
		return fmt.Errorf("commit the merged marks for an unreadable message: %w", err)
	}
	for _, m := range unreadable {
		r.covered.Add(messageKey{r.queue.URL, m.id}, cache.Entry[struct{}]{Until: r.Now().Add(maxRetention)})
	}
	return nil
}
