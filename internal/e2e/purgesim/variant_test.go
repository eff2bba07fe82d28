package purgesim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"rookery/internal/object"
	"rookery/node"
)

// variants is the number of configurations that a host can have. The buckets show the same objects in all of them,
// but differ in their origin IDs and in how they are cached and revalidated.
const variants = 6

// buckets returns the buckets of the host's configuration. The caller holds struck, unless the host is not shared
// yet.
func (h *host) buckets() map[string]node.Bucket {
	way := func() *origin { return &origin{memoryS3: h.world.memoryS3, host: h} } // for example with other credentials
	all := map[string]node.Bucket{
		longBucket: {
			Origin: way(), OriginID: uint64(h.variant % 2), TagHeaders: []string{tagHeader}, Lists: time.Duration(h.variant%3) * time.Hour,
			Freshness: object.Freshness{Default: 24 * time.Hour, StaleIfError: 24 * time.Hour, NotFound: time.Hour},
		},
		lakeBucket: {
			Origin: way(), OriginID: 9, TagHeaders: []string{tagHeader}, Lists: time.Duration(h.variant%2) * time.Hour,
			Freshness: object.Freshness{
				Default: 24 * time.Hour, StaleIfError: 24 * time.Hour, NotFound: time.Hour,
				OnHead: []object.OnHead{object.ConfirmPartial, object.ConfirmAlways, object.ConfirmNever}[h.variant%3],
			},
		},
		shortBucket: {
			Origin: way(), OriginID: 7, TagHeaders: []string{tagHeader}, Lists: time.Minute,
			Freshness: object.Freshness{
				Default: time.Duration(1+h.variant) * time.Second, StaleWhileRevalidate: 2 * time.Second,
				StaleIfError: time.Hour, NotFound: time.Second,
			},
		},
	}
	for name, b := range all {
		b.Tier, b.Tiers = tierOf(h.world), h.chosenTiers()
		all[name] = b
	}
	return all
}

// reload switches one host, or all, to a random configuration, which may be one that it had before.
func reload(w *world, _ context.Context, r *rand.Rand) {
	w.countTrouble("reload")
	to, everywhere := r.IntN(variants), r.IntN(3) == 0
	for _, name := range hostNames {
		if everywhere || r.IntN(2) == 0 {
			w.hosts[name].reload(to)
		}
	}
}

// reload changes the configuration, unless a fault is being applied to the host.
func (h *host) reload(to int) {
	if !h.struck.TryLock() {
		return
	}
	defer h.struck.Unlock()
	h.variant = to
	if i := h.running(); i != nil {
		h.world.logEvent(fmt.Sprintf("%s has its configuration %d", h.Name, to))
		i.node.Use(i.node.Prepare(h.buckets()))
	}
}
