package metricspage

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"rookery/docs"
)

// The Accept header of Prometheus 2.42.
const acceptOfPrometheus = "application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75," +
	"text/plain;version=0.0.4;q=0.5,*/*;q=0.1"

func scrape(p *Page, accept string) (body, contentType string) {
	r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
	r.Header.Set("Accept", accept)
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return w.Body.String(), w.Header().Get("Content-Type")
}

func TestTheClientChoosesTheFormat(t *testing.T) {
	p := &Page{Set: metrics.NewSet()}
	for accept, want := range map[string]string{
		"": "text/plain; version=0.0.4", "*/*": "text/plain; version=0.0.4",
		acceptOfPrometheus: "application/openmetrics-text; version=1.0.0",
		"text/plain":       "text/plain; version=0.0.4",
		"application/openmetrics-text; version=0.0.1": "application/openmetrics-text; version=0.0.1",
		"text/html": "text/plain; version=0.0.4",
	} {
		body, got := scrape(p, accept)
		if !strings.HasPrefix(got, want) || strings.HasSuffix(body, "\n# EOF\n") != strings.Contains(want, "openmetrics") {
			t.Errorf("Accept: %s: %s, want %s", accept, got, want)
		}
	}
}

var number = regexp.MustCompile(`(le|quantile)="([^"]*)"`)

// samples returns the lines about metrics, and the values of the series. Bounds are written as numbers.
func samples(t *testing.T, page string) (about []string, values map[string]float64) {
	values = map[string]float64{}
	for line := range strings.Lines(page) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "#") {
			about = append(about, line)
			continue
		}
		at := strings.LastIndexByte(line, ' ')
		value, err := strconv.ParseFloat(line[at+1:], 64)
		if err != nil {
			t.Errorf("%s: %v", line, err)
		}
		values[number.ReplaceAllStringFunc(line[:at], func(label string) string {
			found := number.FindStringSubmatch(label)
			bound, _ := strconv.ParseFloat(found[2], 64)
			return fmt.Sprintf("%s=%v", found[1], bound)
		})] = value
	}
	return about, values
}

// The page is what client_golang's encoder writes for the same metrics.
func TestOpenMetricsIsThatOfPrometheus(t *testing.T) {
	set := metrics.NewSet()
	set.NewCounter(`rookery_requests_total{bucket="a"}`).Inc()
	set.NewCounter(`rookery_requests_total{bucket="b"}`).Add(70)
	set.NewGauge("rookery_connections_max", func() float64 { return 1.5 })
	set.NewPrometheusHistogramExt(durations+`{bucket="a",source="hot"}`, durationBounds).Update(1)
	set.NewCounter("rookery_without_suffix").Inc()
	var want bytes.Buffer
	p := &Page{
		Set: set, Docs: "| `rookery_requests_total` | | the \"answers\" |\n| `rookery_connections_max`, `rookery_without_suffix`, `" +
			durations + "` | | C:\\ |\n",
	}
	plain, _ := scrape(p, "text/plain")
	plain, _, _ = strings.Cut(plain, "# HELP go_") // without the process
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(plain))
	if err != nil {
		t.Fatal(err)
	}
	encoder := expfmt.NewEncoder(&want, expfmt.FmtOpenMetrics_1_0_0)
	for _, name := range slices.Sorted(maps.Keys(families)) {
		if err := encoder.Encode(families[name]); err != nil {
			t.Fatal(err)
		}
	}
	body, _ := scrape(p, acceptOfPrometheus)
	body, _, _ = strings.Cut(body, "# HELP go_")
	about, values := samples(t, body)
	wantAbout, wantValues := samples(t, want.String())
	if !slices.Equal(about, wantAbout) {
		t.Errorf("%s\nwant\n%s", strings.Join(about, "\n"), strings.Join(wantAbout, "\n"))
	}
	if !maps.Equal(values, wantValues) || len(values) < 20 {
		t.Errorf("%v\nwant\n%v", values, wantValues)
	}
}

// openMetricsLine is the grammar of OpenMetrics, which Prometheus enforces: a page with one other line is
// refused.
var openMetricsLine = regexp.MustCompile(`^(# (HELP|TYPE) [a-zA-Z_:][a-zA-Z0-9_:]* .*|# EOF|` +
	`[a-zA-Z_:][a-zA-Z0-9_:]*(\{([a-zA-Z_][a-zA-Z0-9_]*="([^"\\\n]|\\["\\n])*"(,|\}))+)? ` +
	`[-+0-9.eEInfNa]+( # \{trace_id="[0-9a-f]*"\} [0-9.e-]+ [0-9.]+)?)$`)

func TestEachLineIsOpenMetrics(t *testing.T) {
	set := metrics.NewSet()
	set.NewPrometheusHistogramExt(durations+`{bucket="a \\ \", b",source="hot"}`, durationBounds).Update(0.004)
	p := &Page{Set: set, Docs: docs.Metrics, Exemplars: new(Exemplars)}
	p.Exemplars.Add(`a \ ", b`, "hot", 0.004, "00f067aa0ba902b7")
	body, _ := scrape(p, acceptOfPrometheus)
	for line := range strings.Lines(body) {
		if !openMetricsLine.MatchString(strings.TrimSuffix(line, "\n")) {
			t.Errorf("not OpenMetrics: %s", line)
		}
	}
	if !strings.Contains(body, "trace_id") || !strings.HasSuffix(body, "\n# EOF\n") {
		t.Error("no exemplar, or no end")
	}
}

// An exemplar is at the bucket of the histogram that its request is in, and only in OpenMetrics.
func TestExemplarsAreShown(t *testing.T) {
	set := metrics.NewSet()
	for _, source := range []string{"disk", "hot"} {
		set.NewPrometheusHistogramExt(fmt.Sprintf(`%s{bucket="a",source=%q}`, durations, source), durationBounds).Update(0.004)
	}
	p := &Page{Set: set, Docs: docs.Metrics, Exemplars: new(Exemplars)}
	p.Exemplars.add("a", "hot", exemplar{0.004, "4bf92f3577b34da6a3ce929d0e0e4736", time.Unix(1700000000, 123e6)})
	p.Exemplars.add("a", "hot", exemplar{400, "00f067aa0ba902b7", time.Unix(1700000001, 0)})
	body, _ := scrape(p, acceptOfPrometheus)
	for _, want := range []string{
		`_bucket{bucket="a",source="hot",le="0.005"} 1 # {trace_id="4bf92f3577b34da6a3ce929d0e0e4736"} 0.004 1700000000.123`,
		`_bucket{bucket="a",source="hot",le="+Inf"} 1 # {trace_id="00f067aa0ba902b7"} 400 1700000001.000`,
	} {
		if !strings.Contains(body, "\n"+durations+want+"\n") {
			t.Errorf("not on the page: %s", want)
		}
	}
	if n := strings.Count(body, "trace_id"); n != 2 {
		t.Errorf("%d exemplars, want 2", n)
	}
	if body, _ := scrape(p, "text/plain"); strings.Contains(body, "trace_id") {
		t.Error("the text format has exemplars, which its parsers refuse")
	}
}
