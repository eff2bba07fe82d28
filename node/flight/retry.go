package flight

import (
	"context"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/retry"
	"rookery/node/internal/timing"
)

// Retry is a bucket's policy for requests to S3 that failed temporarily.
type Retry = retry.Policy

// DefaultStallLimit is the default of Retry.StallLimit.
const DefaultStallLimit = timing.StallLimit

// NewRetries returns the retry state of one bucket, and registers its metrics with the bucket's name as a label. ctx
// is the node's context.
func NewRetries(ctx context.Context, p Retry, bucket string, now func() time.Time, set *metrics.Set) *retry.Retries {
	return retry.New(ctx, p, timing.Retries(), bucket, now, set)
}

// IsTemporary reports whether the same request may succeed the next time.
func IsTemporary(err error) bool { return retry.IsTemporary(err) }

// AsOrigin converts a network error to an *object.OriginError with status 502, or 504 for a timeout.
func AsOrigin(err error) error { return retry.AsOrigin(err) }

// IsGivenUp reports whether a new reader should start its own fetch instead of joining f. That is the case if f has a
// GET that is far slower than usual and cannot be replaced. The call also notifies f that a new reader has arrived.
func (f *ChunkFetch) IsGivenUp() bool {
	if f.singleGet {
		f.watch.Join(false)
	}
	return f.isGivenUp.Load()
}
