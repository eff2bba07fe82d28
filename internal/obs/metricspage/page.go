// Package metricspage writes the page that Prometheus scrapes: the metrics of a node and of
// its process, with their types and descriptions.
//
// The metrics library can write only the plain text format, so this package adds descriptions and exemplars to its
// lines as they pass. It reads no value from them.
//
// The node's metrics come from VictoriaMetrics/metrics. The handler of prometheus/client_golang needs three times the
// memory of this one for 5,000 buckets.
package metricspage

import (
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/prometheus/common/expfmt"
)

// scrapeTime limits the time of one scrape, because the next one waits for it.
const scrapeTime = 10 * time.Second

// Page is the metrics page of one node. Safe for concurrent use: scrapes run one after the other, so
// that only one page is in memory.
type Page struct {
	Set *metrics.Set
	// Docs is a page in Markdown with tables of metrics. The columns are names, labels and meaning.
	Docs      string
	Exemplars *Exemplars // nil for none

	scrape sync.Mutex
	help   map[string]string // from Docs, parsed by the first scrape
}

// ServeHTTP answers with the page in the format that the client prefers: OpenMetrics, or else the text
// format of Prometheus. It stops when the client disconnects.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	format := expfmt.NegotiateAccept(r.Header, expfmt.FmtOpenMetrics_1_0_0, expfmt.FmtOpenMetrics_0_0_1, expfmt.FmtText)
	contentType, _, _ := strings.Cut(string(format), "; escaping=") // no name needs it
	w.Header().Set("Content-Type", contentType)
	p.scrape.Lock()
	defer p.scrape.Unlock()
	c := http.NewResponseController(w)
	_ = c.SetWriteDeadline(time.Now().Add(scrapeTime)) // not every writer supports it
	defer func() { _ = c.SetWriteDeadline(time.Time{}) }()
	if p.help == nil {
		p.help = parse(p.Docs)
	}
	metrics.ExposeMetadata(true)
	plain := newText(w, p.help)
	var to formatter = plain
	if format.FormatType() == expfmt.TypeOpenMetrics {
		to = &openMetrics{text: plain, exemplars: p.Exemplars.bySeries()}
	}
	lines := &lines{to: to}
	p.Set.WritePrometheus(lines)
	metrics.WriteProcessMetrics(lines)
	_ = to.end()
}
