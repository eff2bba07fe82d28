package observe

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/serve"
)

const (
	sources  = int(object.SourceRedis) + 1
	outcomes = int(object.Bypass) + 2 // and one for responses without the cache
	classes  = 6                      // 0 for none, 1xx to 5xx
)

// meter counts the requests of one route. Each series is created on first use and then found
// by index, so that counting a request formats no labels.
type meter struct {
	set       *metrics.Set
	bucket    string
	requests  [sources][outcomes][classes]atomic.Pointer[metrics.Counter]
	sent      [sources]atomic.Pointer[metrics.Counter]
	duration  [sources]atomic.Pointer[metrics.PrometheusHistogram]
	firstByte [sources]atomic.Pointer[metrics.PrometheusHistogram]
	notFound  *metrics.Counter // nil for requests without a bucket
	kinds     kindCounters
}

func newMeter(set *metrics.Set, r *serve.Route) *meter {
	m := &meter{set: set, bucket: r.Bucket, kinds: newKindCounters(set, r)}
	// These series exist from the start, so that their rates begin at zero.
	for _, reason := range [...]string{serve.AbortClient, serve.AbortSlow, serve.AbortSource} {
		m.aborted(reason)
	}
	if r.Bucket != "" {
		m.requestsOf(int(object.SourceNone), outcomes-1, http.StatusInternalServerError/100)
		m.notFound = set.GetOrCreateCounter(fmt.Sprintf("rookery_not_found_total{bucket=%q}", r.Bucket))
	}
	if r.Writes {
		m.received()
	}
	return m
}

// aborted returns the counter of the bodies that broke off for a reason, in all buckets.
func (m *meter) aborted(reason string) *metrics.Counter {
	return m.set.GetOrCreateCounter(`rookery_bodies_aborted_total{reason="` + reason + `"}`)
}

// received returns the counter of the bytes of bodies that S3 has accepted.
func (m *meter) received() *metrics.Counter {
	return m.set.GetOrCreateCounter(fmt.Sprintf("rookery_received_bytes_total{bucket=%q}", m.bucket))
}

// DurationBounds are the upper bounds of rookery_request_duration_seconds. A hit from memory takes 0.1 ms, a large
// body minutes.
var DurationBounds = []float64{
	1e-4, 2.5e-4, 5e-4, 1e-3, 2.5e-3, 5e-3, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300,
}

// firstByteBounds are the upper bounds of rookery_first_byte_seconds. The alerts on slow hits need 0.5.
var firstByteBounds = []float64{2.5e-4, 1e-3, 5e-3, 0.025, 0.1, 0.25, 0.5, 1, 5}

func (m *meter) Done(e *serve.Event) {
	source, outcome, class := int(e.Source), outcomes-1, e.Status/100
	if source >= sources {
		source = int(object.SourceNone)
	}
	if e.Cached && int(e.Outcome) < outcomes-1 {
		outcome = int(e.Outcome)
	}
	if class >= classes {
		class = 0
	}
	requests := &m.requests[source][outcome][class]
	if requests.Load() == nil {
		m.register(source, outcome, class)
	}
	requests.Load().Inc()
	m.sent[source].Load().AddInt64(e.Sent)
	m.duration[source].Load().Update(e.Took.Seconds())
	if isObject := e.Cached && !e.IsDocument; isObject || e.IsRelayed {
		m.timeFirstByte(e, source)
	}
	if !isPlainRead(e) {
		m.kinds.count(e)
	}
	if m.notFound != nil && isNotFound(e) {
		m.notFound.Inc()
	}
	if e.Forwarded && m.bucket != "" {
		m.received().AddInt64(e.Received)
	}
	if e.Err != nil {
		m.aborted(e.Failure).Inc()
	}
}

// timeFirstByte counts the read of an object. The dashboards take the hit ratio from this histogram, so it must tell
// hits from other reads as the ledger does.
func (m *meter) timeFirstByte(e *serve.Event, source int) {
	ownerMissed := e.Source == object.SourcePeer && e.OwnerSource == object.SourceOrigin
	isHeadFromS3 := e.Source == object.SourceNone
	if ownerMissed || isHeadFromS3 || e.Outcome == object.Revalidated || e.AskedPermission {
		source = int(object.SourceOrigin)
	}
	histogram := &m.firstByte[source]
	if histogram.Load() == nil {
		series := fmt.Sprintf("rookery_first_byte_seconds{bucket=%q,source=%q}", m.bucket, object.Source(source))
		histogram.Store(m.set.GetOrCreatePrometheusHistogramExt(series, firstByteBounds))
	}
	histogram.Load().Update(max(0, e.Answered.Sub(e.Started)).Seconds())
}

// register creates the series for such a response. The Set returns an existing series for the same
// name, so races are harmless.
func (m *meter) register(source, outcome, class int) {
	labels := fmt.Sprintf("bucket=%q,source=%q", m.bucket, object.Source(source))
	m.sent[source].Store(m.set.GetOrCreateCounter("rookery_sent_bytes_total{" + labels + "}"))
	m.duration[source].Store(m.set.GetOrCreatePrometheusHistogramExt(
		"rookery_request_duration_seconds{"+labels+"}", DurationBounds))
	m.requests[source][outcome][class].Store(m.requestsOf(source, outcome, class))
}

func (m *meter) requestsOf(source, outcome, class int) *metrics.Counter {
	return m.set.GetOrCreateCounter(fmt.Sprintf(`rookery_requests_total{bucket=%q,source=%q,outcome=%q,code="%dxx"}`,
		m.bucket, object.Source(source), outcomeLabel(outcome), class))
}

func outcomeLabel(outcome int) string {
	if outcome == outcomes-1 {
		return "none"
	}
	return strings.ToLower(object.Outcome(outcome).String())
}
