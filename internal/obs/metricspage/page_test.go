package metricspage

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/docs"
)

var suffix = regexp.MustCompile(`_(bucket|sum|count)$`)

// Each metric, including those of the process, appears with its type and description before its samples.
func TestEveryMetricIsDescribed(t *testing.T) {
	set := metrics.NewSet()
	set.NewCounter(`rookery_requests_total{bucket="a"}`).Inc()
	set.NewCounter(`rookery_requests_total{bucket="b"}`).Inc()
	set.NewGauge("rookery_connections_max", func() float64 { return 7 })
	set.NewPrometheusHistogram("rookery_durable_write_duration_seconds").Update(1)
	page, _ := scrape(&Page{Set: set, Docs: docs.Metrics}, "text/plain")
	types, helped, last := map[string]string{}, "", ""
	for line := range strings.Lines(page) {
		words := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "# HELP "):
			if helped = words[2]; len(words) < 4 {
				t.Errorf("%s has no meaning in docs/reference/metrics.md or docs/process-metrics.txt", helped)
			}
		case strings.HasPrefix(line, "# TYPE "):
			if last = words[2]; last != helped || types[last] != "" {
				t.Errorf("%q follows the help of %s; the type before: %q", line, helped, types[last])
			}
			types[last] = words[3]
		default:
			name, _, _ := strings.Cut(words[0], "{")
			if name != last && suffix.ReplaceAllString(name, "") != last {
				t.Errorf("%s stands below %s", name, last)
			}
		}
	}
	for name, want := range map[string]string{
		"rookery_requests_total": "counter", "rookery_connections_max": "gauge", "rookery_durable_write_duration_seconds": "histogram",
		"go_goroutines": "gauge", "go_gc_duration_seconds": "summary",
		"process_cpu_seconds_total": "counter", "process_io_read_bytes_total": "counter",
	} {
		if types[name] != want {
			t.Errorf("%s is a %q, want %s", name, types[name], want)
		}
	}
	if want := "# HELP rookery_requests_total responses to clients\n# TYPE rookery_requests_total counter\n" +
		"rookery_requests_total{bucket=\"a\"} 1\nrookery_requests_total{bucket=\"b\"} 1\n"; !strings.Contains(page, want) {
		t.Errorf("not on the page: %s", want)
	}
}

// Lines may arrive in pieces.
func TestLinesMayArriveInPieces(t *testing.T) {
	const text = "# HELP x_total\n# TYPE x_total gauge\nx_total 1\n"
	for size := range len(text) {
		var b bytes.Buffer
		to := newText(&b, map[string]string{"x_total": "what it is"})
		d := &lines{to: to}
		for piece := range slices.Chunk([]byte(text), size+1) {
			if n, err := d.Write(piece); n != len(piece) || err != nil {
				t.Fatal(n, err)
			}
		}
		if err := to.end(); err != nil || b.String() != "# HELP x_total what it is\n# TYPE x_total counter\nx_total 1\n" {
			t.Errorf("pieces of %d: %q, %v", size+1, b.String(), err)
		}
	}
}

// A client that disconnects during a scrape does not delay the next scrape.
func TestAScrapeThatFails(t *testing.T) {
	p := &Page{Set: metrics.NewSet()}
	p.ServeHTTP(broken{httptest.NewRecorder()}, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if page, _ := scrape(p, "text/plain"); page == "" {
		t.Error("the next page is empty")
	}
}

type broken struct{ http.ResponseWriter }

func (broken) Write([]byte) (int, error) { return 0, errors.New("the client is gone") }

func TestMeaningsAreWithoutMarkup(t *testing.T) {
	got := parse("| metric | labels | |\n|---|---|---|\n| `rookery_a`, " +
		"`rookery_b_total` | x (`y`) | see [that | one](that.md#x) and `C:\\d` |\nrookery_c | no | row | at all |\n")
	const want = `see that | one and C:\\d`
	if len(got) != 2 || got["rookery_a"] != want || got["rookery_b_total"] != want {
		t.Errorf("%q", got)
	}
}

// scraper is a client that counts the scrapes in progress. A scrape sets a deadline when it begins
// to write, and removes it at the end.
type scraper struct {
	*httptest.ResponseRecorder
	running *atomic.Int32
	most    *atomic.Int32
}

func (s scraper) SetWriteDeadline(at time.Time) error {
	if at.IsZero() {
		s.running.Add(-1)
		return nil
	}
	if n := s.running.Add(1); n > s.most.Load() {
		s.most.Store(n)
	}
	for range 1000 {
		runtime.Gosched() // lets other scrapes begin, if they can
	}
	return nil
}

// Each scrape needs memory for its lines, so there is only one at a time.
func TestScrapesRunOneAfterTheOther(t *testing.T) {
	p := &Page{Set: metrics.NewSet()}
	var running, most atomic.Int32
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			p.ServeHTTP(scraper{httptest.NewRecorder(), &running, &most}, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		})
	}
	clients.Wait()
	if most.Load() != 1 {
		t.Errorf("%d scrapes at a time", most.Load())
	}
}
