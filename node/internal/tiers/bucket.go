package tiers

import (
	"context"
	"fmt"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/node/flight"
)

// Tier is the store of one bucket's records, as node.Tier describes.
type Tier interface {
	Get(ctx context.Context, key object.Key) (record []byte, err error)
	Put(ctx context.Context, key object.Key, record []byte) error
	MaxSize() int64
}

// Bucket is a bucket's tier with its counters. A nil Bucket stands for a bucket without a tier. Immutable.
type Bucket struct {
	tier Tier
	s3   *flight.S3

	// These count the requests to the tier, by their outcomes.
	found, missing, purged, invalid, readsFailed *metrics.Counter
	written, dropped, writesFailed               *metrics.Counter
}

// NewBucket returns a bucket with metrics under its name. tier is nil if the bucket must not use its tier.
func NewBucket(tier Tier, s3 *flight.S3, set *metrics.Set, name string) *Bucket {
	counter := func(kind, outcome string) *metrics.Counter {
		return set.GetOrCreateCounter(fmt.Sprintf(kind+`{bucket=%q,outcome=%q}`, name, outcome))
	}
	const reads, writes = "rookery_tier_reads_total", "rookery_tier_writes_total"
	return &Bucket{
		tier: tier, s3: s3,
		found: counter(reads, "found"), missing: counter(reads, "missing"), purged: counter(reads, "purged"),
		invalid: counter(reads, "invalid"), readsFailed: counter(reads, "failed"),
		written: counter(writes, "written"), dropped: counter(writes, "dropped"),
		writesFailed: counter(writes, "failed"),
	}
}

// MayHave reports whether the tier may have the key. Variants are made again from their source, because S3 could not
// confirm them for another council. The keys of parts have no bytes.
func (b *Bucket) MayHave(key object.Key) bool {
	return b != nil && b.tier != nil && key.Variant == "" && key.Part == 0
}
