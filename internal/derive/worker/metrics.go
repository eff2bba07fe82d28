package worker

import (
	"fmt"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"
)

// endReason says why a worker has ended.
type endReason string

const (
	endIdle     endReason = "idle"
	endEvicted  endReason = "evicted"
	endGrown    endReason = "grown"
	endCanceled endReason = "canceled"
	endTimeout  endReason = "timeout"
	endMemory   endReason = "memory"
	endCrashed  endReason = "crashed"
)

type counters struct {
	processes atomic.Int64
	starts    *metrics.Counter
	ends      map[endReason]*metrics.Counter
	waited    *metrics.FloatCounter
}

func (p *Pool) register(set *metrics.Set) {
	c := &p.counters
	c.starts = set.NewCounter("rookery_derive_worker_starts_total")
	c.waited = set.NewFloatCounter("rookery_derive_queue_wait_seconds_total")
	c.ends = map[endReason]*metrics.Counter{}
	for _, reason := range []endReason{endIdle, endEvicted, endGrown, endCanceled, endTimeout, endMemory, endCrashed} {
		c.ends[reason] = set.NewCounter(fmt.Sprintf("rookery_derive_worker_ends_total{reason=%q}", reason))
	}
	for name, read := range map[string]func() int64{
		"rookery_derive_workers":            c.processes.Load,
		"rookery_derive_jobs_running":       func() int64 { return int64(p.running) },
		"rookery_derive_jobs_queued":        func() int64 { return int64(len(p.queue)) },
		"rookery_derive_memory_bytes":       func() int64 { return p.used },
		"rookery_derive_memory_limit_bytes": func() int64 { return p.limits.Memory },
	} {
		set.NewGauge(name, func() float64 {
			p.mu.Lock()
			defer p.mu.Unlock()
			return float64(read())
		})
	}
}
