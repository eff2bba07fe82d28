package metricspage

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"rookery/docs"
)

// manyBuckets returns the series of a node with buckets that are all in use, about 130 for each.
func manyBuckets(buckets int) *metrics.Set {
	set := metrics.NewSet()
	for b := range buckets {
		for _, kind := range []string{"get", "head", "list", "attributes", "tagging", "probe"} {
			for _, outcome := range []string{"ok", "not_modified", "client_error", "error", "canceled"} {
				set.NewCounter(fmt.Sprintf(`rookery_origin_requests_total{bucket="bucket-%d",replica="primary",kind=%q,outcome=%q}`,
					b, kind, outcome)).Inc()
			}
		}
		for i := range 30 {
			set.NewCounter(fmt.Sprintf(`rookery_other_%d_total{bucket="bucket-%d"}`, i, b)).Inc()
		}
		for _, source := range []string{"hot", "disk", "origin"} {
			set.NewPrometheusHistogramExt(fmt.Sprintf(`%s{bucket="bucket-%d",source=%q}`, durations, b, source),
				durationBounds).Update(0.01)
		}
	}
	return set
}

// liveMemory is a client that measures the memory in use when the first bytes are sent: the page, or what
// it is made of.
type liveMemory struct {
	http.ResponseWriter
	bytes uint64
	sent  int
}

func (l *liveMemory) Write(b []byte) (int, error) {
	if l.bytes == 0 {
		l.bytes = heap()
	}
	l.sent += len(b)
	return len(b), nil
}

func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// cpu returns the processor time of this process, which other processes do not change.
func cpu(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// BenchmarkScrape compares the page with the handler of client_golang, for 5,000 buckets.
func BenchmarkScrape(b *testing.B) {
	set := manyBuckets(5000)
	page := &Page{Set: set, Docs: docs.Metrics}
	parsed := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		text, _ := scrape(page, "text/plain")
		parser := expfmt.NewTextParser(model.LegacyValidation)
		byName, err := parser.TextToMetricFamilies(strings.NewReader(text))
		var all []*dto.MetricFamily
		for _, family := range byName {
			all = append(all, family)
		}
		return all, err
	})
	openMetrics := http.Header{"Accept": {"application/openmetrics-text;version=1.0.0"}}
	for _, c := range []struct {
		name    string
		header  http.Header
		handler http.Handler
	}{
		{"text", nil, page},
		{"OpenMetrics", openMetrics, page},
		{
			"client_golang", openMetrics,
			promhttp.HandlerFor(parsed, promhttp.HandlerOpts{EnableOpenMetrics: true, DisableCompression: true}),
		},
	} {
		b.Run(c.name, func(b *testing.B) {
			before, started := heap(), cpu(b)
			for b.Loop() {
				w := &liveMemory{ResponseWriter: httptest.NewRecorder()}
				c.handler.ServeHTTP(w, &http.Request{Method: http.MethodGet, Header: c.header})
				b.ReportMetric(float64(w.bytes-before)/(1<<20), "live-MiB")
				b.ReportMetric(float64(w.sent)/(1<<20), "page-MiB")
			}
			b.ReportMetric((cpu(b)-started).Seconds()/float64(b.N), "CPU-s/op")
		})
	}
}
