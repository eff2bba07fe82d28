package image

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/spec"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// Metrics are the counters of a node's images, beyond those that package derive has for every kind.
type Metrics struct {
	hits, misses, saved         *metrics.Counter
	formats, reasons, operation map[string]*metrics.Counter
}

// operations are the steps that a job can have.
var operations = map[string]func(j *spec.Job, l *spec.Layout) bool{
	"resize":    func(_ *spec.Job, l *spec.Layout) bool { return l.Size != l.Window.Size() },
	"crop":      func(_ *spec.Job, l *spec.Layout) bool { return l.Window.Size() != l.Upright },
	"rotate":    func(j *spec.Job, _ *spec.Layout) bool { return j.Spec.Rotate != 0 },
	"flip":      func(j *spec.Job, _ *spec.Layout) bool { return j.Spec.Mirror },
	"blur":      func(j *spec.Job, _ *spec.Layout) bool { return j.Spec.Blur > 0 },
	"sharpen":   func(j *spec.Job, _ *spec.Layout) bool { return j.Spec.Sharpen > 0 },
	"grayscale": func(j *spec.Job, _ *spec.Layout) bool { return j.Spec.Grayscale },
	"watermark": func(j *spec.Job, _ *spec.Layout) bool { return len(j.Marks) > 0 },
	"format":    func(j *spec.Job, l *spec.Layout) bool { return l.Format != j.Header.Format },
	"adjust": func(j *spec.Job, _ *spec.Layout) bool {
		return j.Spec.Brightness != 0 || j.Spec.Contrast != 0 || j.Spec.Saturation != 0
	},
}

// reasons name the statuses of errors. All others are "failed".
var reasons = map[int]string{
	http.StatusBadRequest: "parameters", http.StatusForbidden: "unmarkable",
	http.StatusRequestEntityTooLarge: "too_large", http.StatusUnsupportedMediaType: "unsupported",
	http.StatusUnprocessableEntity: "damaged", http.StatusTooManyRequests: "too_many",
	http.StatusInternalServerError: "failed", http.StatusServiceUnavailable: "unavailable",
	http.StatusGatewayTimeout: "timeout",
}

// NewMetrics registers the counters, or finds them in set.
func NewMetrics(set *metrics.Set) *Metrics {
	counter := func(name, label, value string) *metrics.Counter {
		return set.GetOrCreateCounter(fmt.Sprintf("%s{%s=%q}", name, label, value))
	}
	m := &Metrics{
		hits:    counter("rookery_image_requests_total", "outcome", "hit"),
		misses:  counter("rookery_image_requests_total", "outcome", "miss"),
		saved:   set.GetOrCreateCounter("rookery_image_saved_bytes_total"),
		formats: map[string]*metrics.Counter{}, reasons: map[string]*metrics.Counter{},
		operation: map[string]*metrics.Counter{},
	}
	for _, f := range [...]probe.Format{probe.JPEG, probe.PNG, probe.GIF, probe.WebP, probe.AVIF} {
		m.formats[string(f)] = counter("rookery_image_jobs_total", "format", string(f))
	}
	for _, reason := range reasons {
		m.reasons[reason] = counter("rookery_image_errors_total", "reason", reason)
	}
	for name := range operations {
		m.operation[name] = counter("rookery_image_operations_total", "type", name)
	}
	return m
}

func (m *Metrics) countRequest(e *serve.Event) {
	switch {
	case !e.Cached:
	case e.Outcome == object.Miss, e.Outcome == object.Bypass:
		m.misses.Inc()
	default:
		m.hits.Inc()
	}
}

func (m *Metrics) countMade(j *spec.Job, l *spec.Layout, savedBytes int64) {
	m.formats[string(l.Format)].Inc()
	m.saved.AddInt64(max(0, savedBytes))
	for name, has := range operations {
		if has(j, l) {
			m.operation[name].Inc()
		}
	}
}

// countError counts an error unless it is nil, or that of the source or the client.
func (m *Metrics) countError(err error) {
	refusal, ok := errors.AsType[*object.DeriveError](err)
	if !ok {
		return
	}
	reason, ok := reasons[refusal.Status]
	if !ok {
		reason = "failed"
	}
	m.reasons[reason].Inc()
}
