package sqs

import (
	"context"
	"fmt"
	"slices"
)

// maxLoggedBytes bounds the part of a deleted, unreadable message that is logged.
const maxLoggedBytes = 1024

func (r *reader) logUnreadable(m message, err error) {
	r.meter.unreadable.Inc()
	if !r.queue.IsFIFO() {
		r.warn("a message of SQS is unreadable, and stays for the dead-letter rule", "id", m.id, "err", err)
		return
	}
	// Each message is logged, because the log is its only trace.
	r.Log.Warn("deleting an unreadable message of a FIFO queue",
		"id", m.id, "err", err, "body", m.body[:min(len(m.body), maxLoggedBytes)])
}

// noticeUnreadable tells the node when the newest of some unreadable messages was sent.
func (r *reader) noticeUnreadable(ctx context.Context, unreadable []message) error {
	if len(unreadable) == 0 {
		return nil
	}
	sent := slices.MaxFunc(unreadable, func(a, b message) int { return a.sent.Compare(b.sent) }).sent
	if sent.IsZero() {
		sent = r.Now()
	}
	if err := r.Node.NoticeUnreadable(ctx, r.queue.URL, sent); err != nil {
		return fmt.Errorf("commit the merged marks for an unreadable message: %w", err)
	}
	return nil
}
