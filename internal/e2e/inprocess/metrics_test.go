package inprocess

import (
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// The prices on the metrics page are for one request, byte or second, and follow reloads.
func TestPricesAreMetrics(t *testing.T) {
	c := newReloading(t, 1, func(cfg *config.Config) error {
		cfg.Prices = config.Prices{
			Currency: "EUR", GetPer1000: 0.4, KMSPer10000: 1, ListPer1000: 5, EgressPerGB: 8,
			FetchPerGB: 4, GatewayPerGB: 1, ServePerGB: 2, CrossZonePerGB: 3, NodePerHour: 36,
		}
		return nil
	})
	const gb = 1 << 30
	check := func(currency string, want map[string]float64) {
		t.Helper()
		page := c.metrics(0)
		for item, price := range want {
			if got, ok := page[`rookery_price{item="`+item+`",currency="`+currency+`"}`]; !ok || math.Abs(got-price) > price/1e4 {
				t.Errorf("%s: %g, want %g %s", item, got, price, currency)
			}
		}
	}
	check("EUR", map[string]float64{
		"get": 0.0005, "list": 0.005, "egress": 9. / gb, "fetch": 5. / gb, "serve": 2. / gb, "cross_zone": 3. / gb, "node": 0.01,
	})
	c.reload(0, func(cfg *config.Config) error {
		cfg.Prices.Currency, cfg.Prices.ListPer1000 = "USD", 7
		return nil
	})
	check("USD", map[string]float64{"get": 0.0005, "list": 0.007})
}

// The format is the one that Prometheus accepts. Without an Accept header it is the text format.
func TestMetricsInOpenMetrics(t *testing.T) {
	c := newCluster(t, 1, nil)
	u := web.URL(t, "http://"+c.AdminAddress(0)+"/metrics")
	for accept, want := range map[string]string{
		"": "text/plain; version=0.0.4; charset=utf-8",
		"application/openmetrics-text;version=1.0.0,text/plain;q=0.5": "application/openmetrics-text; version=1.0.0; charset=utf-8",
	} {
		response := c.do(0, http.MethodGet, u, http.Header{"Accept": {accept}})
		if got := response.Header.Get("Content-Type"); got != want || !strings.Contains(response.Text(), "\nrookery_ring_members 1\n") {
			t.Errorf("Accept: %s: %s, want %s", accept, got, want)
		}
	}
}

// An exemplar links a duration on the metrics page to the trace of a request that took that long.
func TestTracesAreExemplars(t *testing.T) {
	receiver := startReceiver(t)
	c := newCluster(t, 1, receiver.traced(1))
	o := c.put("o", 1000, s3test.Meta{})
	c.read(0, o)
	u := web.URL(t, "http://"+c.AdminAddress(0)+"/metrics")
	line := regexp.MustCompile(`rookery_request_duration_seconds_bucket\{bucket="b",source="origin",le="[^"]+"\} ` +
		`1 # \{trace_id="([0-9a-f]{32})"\} `)
	var found []string
	testkit.Until(t, "the page has an exemplar", func() bool { // the client has its last byte before the request is counted
		text := c.do(0, http.MethodGet, u, http.Header{"Accept": {"application/openmetrics-text;version=1.0.0"}}).Text()
		found = line.FindStringSubmatch(text)
		return found != nil
	})
	testkit.Until(t, "the receiver has the trace", func() bool {
		receiver.mu.Lock()
		defer receiver.mu.Unlock()
		return slices.ContainsFunc(receiver.spans, func(s span) bool { return s.trace == found[1] })
	})
}

// Bytes from another zone are counted once, by the node that receives them.
func TestZoneBytesAreCounted(t *testing.T) {
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) { cfg.Node.Zone = "zone-of-" + cfg.Node.Name })
	o := c.put("o", 300_000, s3test.Meta{})
	owner, others := c.owner("o", 0)
	c.read(owner, o)
	c.read(others[0], o)
	const name = `rookery_zone_bytes_total{bucket="b"}`
	testkit.Until(t, "the bytes are counted", func() bool { return c.metrics(others[0])[name] == 300_000 })
	if sent, there := c.metrics(owner)[name]; sent != 0 || !there {
		t.Errorf("the owner counts %g bytes, want 0", sent)
	}
}

// A histogram takes kilobytes, so a bucket has none before its first request.
func TestIdleBucketsHaveNoHistograms(t *testing.T) {
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		idle := cfg.Buckets[0]
		idle.Name, idle.PathPrefix = "idle", "/idle"
		cfg.Buckets = append(cfg.Buckets, idle)
	})
	c.read(0, c.put("o", 1000, s3test.Meta{}))
	testkit.Until(t, "the read is counted", func() bool {
		return c.metrics(0)[`rookery_request_duration_seconds_count{bucket="b",source="origin"}`] == 1
	})
	for name := range c.metrics(0) {
		if strings.Contains(name, `bucket="idle"`) && strings.Contains(name, "_seconds_") {
			t.Errorf("a bucket without requests has %s", name)
		}
	}
}
