// Package reserves gives a node's store the reserves of the configuration, and exports their gauges.
package reserves

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/store"
)

// Reserves connects a store with the configuration. It is not safe for concurrent use.
type Reserves struct {
	Store   *store.Store
	Metrics *metrics.Set

	owns   atomic.Pointer[Owns]
	gauges []string
}

// Owns reports whether this node is the one to keep a chunk. Copies of other nodes' chunks use no reserve.
type Owns func(key object.Key, chunk, size int64) bool

// UseOwners limits the reserves to this node's own chunks. Until it is called, all chunks count.
func (r *Reserves) UseOwners(owns Owns) { r.owns.Store(&owns) }

// bucket has the reserves of one bucket.
type bucket struct {
	originID uint64
	first    int // the index of its first reserve among all
	reserves []config.Reserve
	isMirror bool
}

// Follow puts the reserves of a configuration into use.
func (r *Reserves) Follow(cfg *config.Config) {
	var all []store.Reserve
	buckets := make(map[string]bucket, len(cfg.Buckets))
	for i := range cfg.Buckets {
		b := &cfg.Buckets[i]
		buckets[b.Name] = bucket{
			originID: b.OriginID(), first: len(all), reserves: b.Reserves, isMirror: b.HuggingFace != nil,
		}
		for _, one := range b.Reserves {
			all = append(all, store.Reserve{Bucket: b.Name, Match: one.Match, Bytes: one.Bytes, Idle: one.Idle})
		}
	}
	r.Store.UseReserves(all, func(key object.Key, chunk, size int64) int {
		b, ok := buckets[key.Bucket]
		if !ok {
			b = buckets[object.Every]
		}
		i := slices.IndexFunc(b.reserves, func(one config.Reserve) bool {
			return object.Matches(one.Match, key.Name) || b.isMirror && mirror.KeepsMemo(one.Match, key.Name)
		})
		if owns := r.owns.Load(); i < 0 || key.OriginID != b.originID || owns != nil && !(*owns)(key, chunk, size) {
			return -1
		}
		return b.first + i
	})
	r.export(all)
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// export replaces the gauges.
func (r *Reserves) export(all []store.Reserve) {
	for _, name := range r.gauges {
		r.Metrics.UnregisterMetric(name)
	}
	r.gauges = nil
	for _, one := range all {
		labels := fmt.Sprintf(`{bucket=%q,match="%s"}`, one.Bucket, labelEscaper.Replace(one.Match))
		r.addGauge("rookery_reserve_size_bytes"+labels, func() float64 { return float64(one.Bytes) })
		r.addGauge("rookery_reserve_used_bytes"+labels, func() float64 { return float64(r.used(one)) })
	}
}

func (r *Reserves) addGauge(name string, read func() float64) {
	r.Metrics.NewGauge(name, read)
	r.gauges = append(r.gauges, name)
}

func (r *Reserves) used(reserve store.Reserve) int64 {
	for _, use := range r.Store.Reserves() {
		if use.Reserve == reserve {
			return use.Used
		}
	}
	return 0
}
