package metricspage

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"
)

// durations is the metric that has exemplars.
const durations = "rookery_request_duration_seconds"

// durationBounds are the upper bounds of its histogram, as in internal/serve/observe/metrics.go.
var durationBounds = []float64{
	1e-4, 2.5e-4, 5e-4, 1e-3, 2.5e-3, 5e-3, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300,
}

// maxExemplars bounds the exemplars of a node to less than 1 MiB.
const maxExemplars = 4096

// Exemplars has the latest traced request for each bucket of the histogram
// rookery_request_duration_seconds. From a slow part of a graph, they lead to the trace of a request
// that was as slow. Only the OpenMetrics format has them. The zero value is ready, and safe for
// concurrent use.
type Exemplars struct {
	mu sync.Mutex
	// latest is a plain map, because each scrape lists all entries, which the types of package cache cannot do.
	latest map[exemplarKey]exemplar
}

// exemplarKey is a bucket of the histogram.
type exemplarKey struct {
	bucket, source string
	bound          int // the index in durationBounds
}

type exemplar struct {
	seconds float64
	traceID string
	at      time.Time
}

// Add adds a finished request: its duration, the labels of its histogram, and its trace. If there are
// too many exemplars, another one makes room.
func (e *Exemplars) Add(bucket, source string, seconds float64, traceID string) {
	e.add(bucket, source, exemplar{seconds: seconds, traceID: traceID, at: time.Now()})
}

func (e *Exemplars) add(bucket, source string, x exemplar) {
	bound, _ := slices.BinarySearch(durationBounds, x.seconds)
	key := exemplarKey{bucket, source, bound}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.latest == nil {
		e.latest = map[exemplarKey]exemplar{}
	}
	if _, known := e.latest[key]; !known && len(e.latest) >= maxExemplars {
		for other := range e.latest {
			delete(e.latest, other)
			break
		}
	}
	e.latest[key] = x
}

// bySeries returns the exemplars of each series, the shortest request first. The keys are the labels as
// the page has them.
func (e *Exemplars) bySeries() map[string][]exemplar {
	all := map[string][]exemplar{}
	if e == nil {
		return all
	}
	e.mu.Lock()
	for key, x := range e.latest {
		labels := fmt.Sprintf("bucket=%q,source=%q", key.bucket, key.source)
		all[labels] = append(all[labels], x)
	}
	e.mu.Unlock()
	for _, series := range all {
		slices.SortFunc(series, func(a, b exemplar) int { return cmp.Compare(a.seconds, b.seconds) })
	}
	return all
}
