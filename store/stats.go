package store

import (
	"fmt"
	"slices"

	"github.com/VictoriaMetrics/metrics"
)

// Stats is a snapshot of the store's statistics. Sizes are in bytes.
type Stats struct {
	Capacity int64 // the capacity of all disks together
	// Used is the space that the store uses on the disk: segments with their preallocated size,
	// deleted segments that readers still have open, and Pebble's files. It never exceeds Capacity.
	Used       int64
	IndexBytes int64 // the size of Pebble's files
	Segments   int   // the number of segments, without deleted ones that are still open

	HotCapacity int64
	HotBytes    int64
	HotEntries  int
	// HotObjectBytes is the size of the largest body that the hot set accepts.
	HotObjectBytes int64

	// The following counts are totals since the store was opened.
	EvictedRecords  uint64
	ReclaimedBytes  uint64
	ReinsertedBytes uint64
	WrittenBytes    uint64
	CorruptRecords  uint64

	// Full is true while the disk accepts no data. Reason is the cause.
	Full   bool
	Reason string
}

// counters are the store's metrics that only increase.
type counters struct {
	evicted, hotEvicted, hotRefused *metrics.Counter
	reclaimed, reinserted, written  *metrics.Counter
	corrupt                         *metrics.Counter
	readErrors, writeErrors         *metrics.Counter
	indexReopens, indexResets       *metrics.Counter
	dead, lost, skipped             *metrics.Counter
	durable                         *metrics.PrometheusHistogram
}

func newCounters(set *metrics.Set) *counters {
	return &counters{
		evicted:      set.GetOrCreateCounter(`rookery_evictions_total{tier="disk"}`),
		hotEvicted:   set.GetOrCreateCounter(`rookery_evictions_total{tier="hot"}`),
		hotRefused:   set.GetOrCreateCounter(`rookery_hot_refused_total`),
		reclaimed:    set.GetOrCreateCounter(`rookery_reclaimed_bytes_total`),
		reinserted:   set.GetOrCreateCounter(`rookery_reinserted_bytes_total`),
		written:      set.GetOrCreateCounter(`rookery_disk_written_bytes_total`),
		corrupt:      set.GetOrCreateCounter(`rookery_corrupt_records_total`),
		readErrors:   set.GetOrCreateCounter(`rookery_disk_errors_total{op="read"}`),
		writeErrors:  set.GetOrCreateCounter(`rookery_disk_errors_total{op="write"}`),
		indexReopens: set.GetOrCreateCounter(`rookery_index_reopens_total`),
		indexResets:  set.GetOrCreateCounter(`rookery_index_resets_total`),
		dead:         set.GetOrCreateCounter(`rookery_dead_records_left_total`),
		lost:         set.GetOrCreateCounter(`rookery_lost_records_total`),
		skipped:      set.GetOrCreateCounter(`rookery_disk_skipped_bytes_total`),
		durable:      set.GetOrCreatePrometheusHistogram(`rookery_durable_write_duration_seconds`),
	}
}

// Stats returns the store's current statistics.
func (s *Store) Stats() Stats {
	st := Stats{
		Capacity: s.space.capacity, Used: s.space.used(), Segments: s.segments.count(),
		HotCapacity: s.hot.max, HotBytes: s.hot.used.Load(), HotObjectBytes: s.hot.largest, HotEntries: s.hot.count(),
		EvictedRecords: s.counts.evicted.Get(), ReclaimedBytes: s.counts.reclaimed.Get(),
		ReinsertedBytes: s.counts.reinserted.Get(), WrittenBytes: s.counts.written.Get(),
		CorruptRecords: s.counts.corrupt.Get(), IndexBytes: s.db.bytes(),
	}
	if err := s.Healthy(); err != nil {
		st.Full, st.Reason = true, err.Error()
	}
	return st
}

// Healthy returns nil, or an ErrFull with the reason why the disk accepts no data at present.
// Stored objects may still be readable, and the store recovers by itself.
func (s *Store) Healthy() error {
	if reason := s.full.err(); reason != nil {
		return fmt.Errorf("%w: %w", ErrFull, reason)
	}
	return s.refusal()
}

// refusal returns an ErrFull if the store accepts no writes now. Unlike Healthy, it stops reporting a full disk when a
// retry is due, so that the next write can test the disk.
func (s *Store) refusal() error {
	if s.full.is(s.opt.Now()) {
		return ErrFull
	}
	if err := s.db.failed(); err != nil {
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	if s.backlog.isHung() {
		return fmt.Errorf("%w: %w", ErrFull, ErrHung)
	}
	return nil
}

// gauges returns the store's metrics that can increase and decrease.
func (s *Store) gauges() map[string]func() float64 {
	return map[string]func() float64{
		"rookery_disk_capacity_bytes": func() float64 { return float64(s.space.capacity) },
		"rookery_disk_used_bytes":     func() float64 { return float64(s.space.used()) },
		"rookery_disk_segments":       func() float64 { return float64(s.segments.count()) },
		"rookery_index_bytes":         func() float64 { return float64(s.db.bytes()) },
		"rookery_hot_capacity_bytes":  func() float64 { return float64(s.hot.max) },
		"rookery_hot_used_bytes":      func() float64 { return float64(s.hot.used.Load()) },
		"rookery_disks_given_up": func() float64 {
			return float64(len(slices.DeleteFunc(s.Disks(), func(d DiskStats) bool { return !d.GivenUp })))
		},
		"rookery_disk_full": func() float64 {
			if s.Healthy() != nil {
				return 1
			}
			return 0
		},
	}
}

func (s *Store) registerGauges() {
	for name, read := range s.gauges() {
		s.opt.Metrics.NewGauge(name, read)
	}
}

// unregisterGauges removes the gauges from Options.Metrics, so that another store of the same node can register gauges
// with the same names.
func (s *Store) unregisterGauges() {
	for name := range s.gauges() {
		s.opt.Metrics.UnregisterMetric(name)
	}
}
