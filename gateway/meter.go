package gateway

import (
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// meter holds the metrics that belong to no single bucket.
type meter struct {
	inFlight atomic.Int64
	unrouted *bucketMeter // requests without a bucket, probes included
	shed     *metrics.Counter
	byClient *metrics.Counter
	bySource *metrics.Counter
	bySlow   *metrics.Counter
}

func newMeter(set *metrics.Set) *meter {
	m := &meter{
		unrouted: newBucketMeter(set, ""),
		shed:     set.GetOrCreateCounter(`rookery_limits_hit_total{limit="client_requests"}`),
		byClient: set.GetOrCreateCounter(`rookery_bodies_aborted_total{reason="` + abortClient + `"}`),
		bySlow:   set.GetOrCreateCounter(`rookery_bodies_aborted_total{reason="` + abortSlow + `"}`),
		bySource: set.GetOrCreateCounter(`rookery_bodies_aborted_total{reason="` + abortSource + `"}`),
	}
	set.NewGauge("rookery_requests_in_flight", func() float64 { return float64(m.inFlight.Load()) })
	return m
}

const (
	sources  = int(object.SourceOrigin) + 1
	outcomes = int(object.Bypass) + 2 // and one for answers without the cache
	classes  = 6                      // 0 for none, 1xx to 5xx
)

// bucketMeter is a bucket's name and its metrics. Each series is created on first use and then found
// by index, so that counting a request formats no labels.
type bucketMeter struct {
	set      *metrics.Set
	bucket   string
	requests [sources][outcomes][classes]atomic.Pointer[metrics.Counter]
	sent     [sources]atomic.Pointer[metrics.Counter]
	duration [sources]atomic.Pointer[metrics.PrometheusHistogram]
	notFound *metrics.Counter // nil for requests without a bucket
}

func newBucketMeter(set *metrics.Set, bucket string) *bucketMeter {
	m := &bucketMeter{set: set, bucket: bucket}
	if bucket != "" { // it exists from the start, so that its rate begins at zero
		m.notFound = set.GetOrCreateCounter(fmt.Sprintf("rookery_not_found_total{bucket=%q}", bucket))
	}
	return m
}

// durationBounds are in seconds: a hit from memory takes 0.1 ms, a large body minutes.
var durationBounds = []float64{1e-4, 2.5e-4, 5e-4, 1e-3, 2.5e-3, 5e-3, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300}

// count counts a finished answer.
func (m *bucketMeter) count(a *Answer, sent int64, took time.Duration) {
	source, outcome, class := int(a.source), outcomes-1, a.Status/100
	if source >= sources {
		source = int(object.SourceNone)
	}
	if a.cached && int(a.outcome) < outcomes-1 {
		outcome = int(a.outcome)
	}
	if class >= classes {
		class = 0
	}
	requests := &m.requests[source][outcome][class]
	if requests.Load() == nil {
		m.register(source, outcome, class)
	}
	requests.Load().Inc()
	m.sent[source].Load().AddInt64(sent)
	m.duration[source].Load().Update(took.Seconds())
	if m.notFound != nil && a.isNotFound() {
		m.notFound.Inc()
	}
}

// register creates the series for such an answer. The Set returns an existing series for the same
// name, so races are harmless.
func (m *bucketMeter) register(source, outcome, class int) {
	labels := fmt.Sprintf("bucket=%q,source=%q", m.bucket, object.Source(source))
	m.sent[source].Store(m.set.GetOrCreateCounter("rookery_sent_bytes_total{" + labels + "}"))
	m.duration[source].Store(m.set.GetOrCreatePrometheusHistogramExt("rookery_request_duration_seconds{"+labels+"}", durationBounds))
	m.requests[source][outcome][class].Store(m.set.GetOrCreateCounter(
		fmt.Sprintf("rookery_requests_total{%s,outcome=%q,code=\"%dxx\"}", labels, outcomeLabel(outcome), class)))
}

func outcomeLabel(outcome int) string {
	if outcome == outcomes-1 {
		return "none"
	}
	return strings.ToLower(object.Outcome(outcome).String())
}

// received counts the bytes of a body that S3 has accepted.
func (m *bucketMeter) received(bytes int64) {
	m.set.GetOrCreateCounter(fmt.Sprintf("rookery_received_bytes_total{bucket=%q}", m.bucket)).AddInt64(bytes)
}

// denied counts a request that the bucket's guard refused.
func (m *bucketMeter) denied(reason string) {
	m.set.GetOrCreateCounter(fmt.Sprintf("rookery_denied_total{bucket=%q,reason=%q}", m.bucket, reason)).Inc()
}
