package origin

import (
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// Bodies limits how many long response bodies a node reads at once, from all its origins. A GET starts with a slot in
// its bucket's concurrency limit. When the response headers have arrived, the GET exchanges that slot for a slot in
// Bodies, so that long downloads do not use up the bucket's slots. If Bodies is full, the GET keeps the bucket's slot.
// Safe for concurrent use.
type Bodies struct{ limit *limit }

// NewBodies returns a Bodies that has the given number of slots.
func NewBodies(most int) *Bodies { return &Bodies{newLimit(most, time.Now, limitCounters{})} }

// Show adds the gauges of the limit to a set of metrics. Call it at most once.
func (b *Bodies) Show(set *metrics.Set) {
	set.NewGauge("rookery_origin_body_places", func() float64 { return float64(b.limit.max) })
	set.NewGauge("rookery_origin_body_places_used", func() float64 { _, n, _ := b.limit.load(); return float64(n) })
}

// take returns a slot for a response body. If no slot is free, take reclaims one from the body whose reader has been
// paused longest. It returns false if that fails too, or if b is nil.
func (b *Bodies) take(kind object.RequestKind) (slot, bool) {
	if b == nil {
		return slot{}, false
	}
	l := b.limit
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.used >= l.max && !l.reclaim(kind) {
		return slot{}, false
	}
	return l.take(object.KindFirst), true
}
