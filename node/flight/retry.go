package flight

import (
	"context"
	"errors"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/retry"
	"rookery/node/internal/timing"
)

// Retry is a bucket's policy for requests to S3 that failed temporarily.
type Retry = retry.Policy

// DefaultStallLimit is the default of Retry.StallLimit.
const DefaultStallLimit = timing.StallLimit

// NewRetries returns the retry state of one bucket, and registers its metrics with the bucket's name as a label.
func NewRetries(p Retry, bucket string, now func() time.Time, set *metrics.Set) *retry.Retries {
	return retry.New(p, timing.Retries(), bucket, now, set)
}

// IsTemporary reports whether the same request may succeed the next time.
func IsTemporary(err error) bool { return retry.IsTemporary(err) }

// AsOrigin converts a network error to an *object.OriginError with status 502, or 504 for a timeout.
func AsOrigin(err error) error { return retry.AsOrigin(err) }

// watchBody lets the fetch's Watch hedge the open GET. A GET for an object without a strong ETag can be neither hedged
// nor retried, so the Watch never cancels it, and only makes new readers start another fetch.
func (s *stream) watchBody() {
	f := s.fetch
	if f.singleGet {
		f.watch.BeginBody(f.s3.Retries, func() {}, func() { f.isGivenUp.Store(true) })
		return
	}
	r, end := &retry.Hedges[*Get]{StopSlow: s.body.cancel, Discard: (*Get).Close}, s.end
	s.hedges = r
	f.watch.BeginBody(f.s3.Retries, s.body.cancel, func() {
		f.get.unanswered.Add(1)
		r.Start(f.ctx, f.table.work.Go, func(ctx context.Context) (*Get, error) {
			return f.sendHedge(ctx, min(f.get.readTo.Load(), end-1), end)
		})
	})
	f.watch.Expect(end-s.offset, s.body.Hedger)
}

// sendHedge hedges a slow GET by requesting the bytes [from, to) a second time. If S3 no longer has the version, the
// slow GET continues for its current readers.
func (f *ChunkFetch) sendHedge(ctx context.Context, from, to int64) (*Get, error) {
	a := object.Attempt{Priority: &f.watch.Priority, Motive: f.infoMotive}
	g, err := f.s3.Part(ctx, object.Fetch{Key: f.key, From: from, To: to}, f.pin, a)
	t, isGone := f.table, errors.Is(err, object.ErrGone)
	if isGone {
		t.node.DropInfo(f.key, f.pin.Version)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if isGone {
		f.outlive(t.now())
	}
	f.get.unanswered.Add(-1)
	f.changed.raise()
	return g, err
}

// endWatch stops watching the open GET, and returns the hedged GET that has replaced it, or nil.
func (s *stream) endWatch() *Get {
	s.fetch.watch.End(s.offset == s.end)
	if s.hedges == nil {
		return nil
	}
	winner := s.hedges.End()
	if s.body.Hedger != nil {
		s.body.Hedger.End(winner != nil)
	}
	if s.hedges = nil; winner == nil {
		return nil
	}
	g, cancel := winner.Value, winner.Value.cancel
	g.cancel = func() {
		cancel()
		winner.Cancel()
	}
	return g
}

// IsGivenUp reports whether a new reader should start its own fetch instead of joining f. That is the case if f has a
// GET that is far slower than usual and cannot be replaced. The call also notifies f that a new reader has arrived.
func (f *ChunkFetch) IsGivenUp() bool {
	if f.singleGet {
		f.watch.Arrive()
	}
	return f.isGivenUp.Load()
}
