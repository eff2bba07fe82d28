package yatagarasu

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/internal/obs/readout"
)

// pageTime is how long clients get the same metrics. Everybody may ask for them, and a page costs milliseconds.
const pageTime = time.Second

const pageType = "text/plain; version=0.0.4; charset=utf-8"

// latest is the latest page for clients.
type latest struct {
	mu   sync.Mutex
	made time.Time
	page []byte // nil for none
}

// metrics answers GET /metrics with Yatagarasu's metrics.
func (f *Facade) metrics(w http.ResponseWriter, _ *http.Request) {
	page := f.latestPage()
	w.Header().Set("Content-Type", pageType)
	w.WriteHeader(http.StatusOK)
	_, _ = w.Write(page) // fails only if the client has disconnected
}

func (f *Facade) latestPage() []byte {
	f.latest.mu.Lock()
	defer f.latest.mu.Unlock()
	if now := f.Now(); f.latest.page == nil || now.Sub(f.latest.made) >= pageTime {
		f.latest.made, f.latest.page = now, f.translate()
	}
	return f.latest.page
}

// WriteMetrics answers with Rookery's metrics and Yatagarasu's.
func (f *Facade) WriteMetrics(w http.ResponseWriter, r *http.Request) {
	own, text := newReply(), r.Clone(r.Context())
	text.Header = http.Header{"Accept": {"text/plain"}} // OpenMetrics allows nothing after its end
	f.Metrics.ServeHTTP(own, text)
	w.Header().Set("Content-Type", pageType)
	_, _ = w.Write(own.body.Bytes()) // the next write fails too
	_, _ = w.Write(f.translate())    // fails only if the client has disconnected
}

// translate returns Yatagarasu's metrics as text.
func (f *Facade) translate() []byte {
	p := page{Facade: f, own: f.Readout.Read(ownMetrics...)}
	var out bytes.Buffer
	for _, m := range metrics {
		m.write(&out, &p)
	}
	return out.Bytes()
}

// page has the values of one scrape.
type page struct {
	*Facade
	own map[string][]readout.Series // the values of ownMetrics
}

// samples are a metric's values by their labels, as the page has them.
type samples map[string]float64

// metric is one of Yatagarasu's metrics.
type metric struct {
	name, kind, help string
	values           func(p *page) samples
}

// write writes the metric. One without any value yet is 0.
func (m *metric) write(out *bytes.Buffer, p *page) {
	fmt.Fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", m.name, m.help, m.name, m.kind)
	values := m.values(p)
	if len(values) == 0 {
		values = samples{"": 0}
	}
	for _, labels := range slices.Sorted(maps.Keys(values)) {
		name := m.name
		if labels != "" {
			name += "{" + labels + "}"
		}
		fmt.Fprintf(out, "%s %g\n", name, values[labels])
	}
}

// label is one of Rookery's labels, with its name and its values in Yatagarasu. "" and nil are the same ones.
type label struct {
	of, to string
	value  func(string) string
}

var (
	bucket    = label{of: "bucket"}
	replica   = label{of: "replica"}
	operation = label{of: "kind", to: "operation", value: strings.ToUpper}
)

// layer is the label with the tier of the cache. of is Rookery's name.
func layer(of string) label {
	return label{of: of, to: "layer", value: func(tier string) string {
		if tier == "hot" {
			return "memory"
		}
		return tier
	}}
}

// labelsOf returns the labels of a series as the page has them. ok is false if the series lacks one.
func labelsOf(m readout.Series, by []label) (text string, ok bool) {
	all := make([]string, len(by))
	for i, l := range by {
		value, found := m.Labels[l.of]
		if !found {
			return "", false
		}
		if l.value != nil {
			value = l.value(value)
		}
		name := l.to
		if name == "" {
			name = l.of
		}
		all[i] = fmt.Sprintf("%s=%q", name, value)
	}
	return strings.Join(all, ","), true
}
