package derive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// outcome is how a job has ended.
type outcome string

const (
	made        outcome = "made"
	unchanged   outcome = "unchanged"
	refused     outcome = "refused"
	busy        outcome = "busy"
	timeout     outcome = "timeout"
	failed      outcome = "failed"
	remembered  outcome = "remembered"
	unsupported outcome = "unsupported"
	aborted     outcome = "aborted"
)

var outcomes = []outcome{made, unchanged, refused, busy, timeout, failed, remembered, unsupported, aborted}

// outcomeOf classifies the error of a Maker.
func outcomeOf(ctx context.Context, err error) outcome {
	e, ok := errors.AsType[*object.DeriveError](err)
	switch {
	case errors.Is(err, object.ErrCannotDerive):
		return unsupported
	case !ok, ctx.Err() != nil:
		return aborted
	case e.Code == worker.CodeBusy:
		return busy
	case e.Status == http.StatusGatewayTimeout:
		return timeout
	case e.Status < 500:
		return refused
	}
	return failed
}

// isLasting reports whether the same job would probably fail again.
func (o outcome) isLasting() bool { return o == refused || o == timeout || o == failed }

var durationBounds = []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30}

// meter has the metrics of one kind.
type meter struct {
	jobs           map[outcome]*metrics.Counter
	source, output *metrics.Counter
	seconds        *metrics.PrometheusHistogram
}

func newMeter(set *metrics.Set, kind string) *meter {
	duration := fmt.Sprintf("rookery_derive_duration_seconds{kind=%q}", kind)
	m := &meter{
		jobs:    map[outcome]*metrics.Counter{},
		source:  set.NewCounter(fmt.Sprintf("rookery_derive_source_bytes_total{kind=%q}", kind)),
		output:  set.NewCounter(fmt.Sprintf("rookery_derive_output_bytes_total{kind=%q}", kind)),
		seconds: set.NewPrometheusHistogramExt(duration, durationBounds),
	}
	for _, o := range outcomes {
		m.jobs[o] = set.NewCounter(fmt.Sprintf("rookery_derive_jobs_total{kind=%q,outcome=%q}", kind, o))
	}
	return m
}

func (m *meter) count(o outcome) { m.jobs[o].Inc() }

// countOpened makes a source add up the lengths of the ranges that are opened. A job for a video needs only a few.
func countOpened(source *object.Original) *atomic.Int64 {
	opened, open, size := new(atomic.Int64), source.Open, source.Info.Size
	source.Open = func(ctx context.Context, r object.Range) (io.ReadCloser, error) {
		if from, to, err := r.Resolve(size); err == nil {
			opened.Add(to - from)
		}
		return open(ctx, r)
	}
	return opened
}

func (m *meter) countSuccess(sourceBytes int64, d *object.Derived, took time.Duration) {
	if d.Unchanged {
		m.count(unchanged)
		return
	}
	m.count(made)
	m.source.AddInt64(sourceBytes)
	m.output.Add(len(d.Body))
	m.seconds.Update(took.Seconds())
}
