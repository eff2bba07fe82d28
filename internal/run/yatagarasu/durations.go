package yatagarasu

import (
	"fmt"
	"sync"
	"time"

	vm "github.com/VictoriaMetrics/metrics"

	"rookery/internal/obs/readout"
)

// Durations counts the durations of which Yatagarasu's metrics have quantiles. It is separate from the Facade, because
// a node opens its origins first. Safe for concurrent use.
type Durations struct {
	requests, images *readout.Histogram

	mu       sync.Mutex
	replicas map[string]*readout.Histogram // by their labels on the page
}

// NewDurations takes the bounds of rookery_request_duration_seconds.
func NewDurations(requestBounds []float64) *Durations {
	return &Durations{
		requests: readout.NewHistogram(requestBounds),
		images:   readout.NewHistogram(vm.PrometheusHistogramDefaultBuckets),
		replicas: map[string]*readout.Histogram{},
	}
}

// AddRequest counts the duration of a client's request.
func (d *Durations) AddRequest(took time.Duration) { d.requests.Add(took) }

// AddImage counts the time that making an image took.
func (d *Durations) AddImage(took time.Duration) { d.images.Add(took) }

// Replica returns the function that counts the durations of requests to one replica of a bucket. The counts continue
// if a reload opens the replica again.
func (d *Durations) Replica(bucket, replica string) func(took time.Duration) {
	labels := fmt.Sprintf("bucket=%q,replica=%q", bucket, replica)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.replicas[labels] == nil {
		d.replicas[labels] = readout.NewHistogram(vm.PrometheusHistogramDefaultBuckets)
	}
	return d.replicas[labels].Add
}

// requestTimes returns the quantiles of the durations of clients' requests.
func (p *page) requestTimes() samples {
	all := samples{}
	all.addQuantiles("", p.Durations.requests)
	return all
}

// replicaTimes returns the quantiles of the durations of requests to S3, for each replica that has had one.
func (p *page) replicaTimes() samples {
	all, d := samples{}, p.Durations
	d.mu.Lock()
	defer d.mu.Unlock()
	for labels, h := range d.replicas {
		all.addQuantiles(labels, h)
	}
	return all
}
