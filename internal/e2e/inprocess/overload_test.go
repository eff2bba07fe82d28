package inprocess

import (
	"net/http"
	"sync"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestOverloadRefusesMissesFirst lets S3 hang. Reads that wait for it reach their limit, and
// more are refused at once. Hits are served until the limit of all requests is reached. Probes
// and the admin listener answer even then.
func TestOverloadRefusesMissesFirst(t *testing.T) {
	const most, mayWait = 8, 7
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) { cfg.Server.MaxConcurrentRequests = most })
	hit, large := c.put("hit", 1000, s3test.Meta{}), c.put("large", 64*mib, s3test.Meta{})
	slow := c.put("slow", 300_000, s3test.Meta{})
	c.read(0, hit)
	c.read(0, large)
	gate := c.S3.Hold(bucket, "slow", s3test.BeforeHeaders)
	defer gate.Open()
	var waiting sync.WaitGroup
	for range mayWait {
		waiting.Go(func() {
			if _, err := c.fetch(0, slow, 0, slow.Size); err != nil {
				t.Error(err)
			}
		})
	}
	testkit.Until(t, "the limit of waiting reads is reached", func() bool { return c.metrics(0)["rookery_waiting_reads"] == mayWait })
	for _, key := range []string{"slow", "unknown"} {
		c.checkRefused(key)
	}
	c.read(0, hit)

	last := c.mustBegin(t.Context(), 0, large) // never read, so it stays in progress
	c.checkRefused("hit")
	for path, where := range map[string]string{
		"/health": c.Address(0), "/ready": c.Address(0),
		"/metrics": c.AdminAddress(0),
	} {
		if r, err := c.Client.Get("http://" + where + path); err != nil || r.StatusCode != http.StatusOK {
			t.Errorf("%s%s: %v %v", where, path, r, err)
		} else {
			r.Body.Close()
		}
	}
	for _, path := range []string{"/health", "/ready"} {
		c.operators(0, path, nil).StatusIs(http.StatusOK)
	}
	page := c.metrics(0)
	if page[`rookery_limits_hit_total{limit="waiting_reads"}`] != 2 || page[`rookery_limits_hit_total{limit="client_requests"}`] != 1 {
		t.Errorf("limits hit: %v and %v",
			page[`rookery_limits_hit_total{limit="waiting_reads"}`], page[`rookery_limits_hit_total{limit="client_requests"}`])
	}
	if _, err := large.CheckReader(last.Body, 0, large.Size); err != nil {
		t.Error(err)
	}
	last.Body.Close()
	gate.Open()
	waiting.Wait()
	c.requests("slow", 0, 1)
	c.requests("unknown", 0, 0)
}

// checkRefused checks that node 0 refuses a read at once.
func (c *testCluster) checkRefused(key string) {
	c.T.Helper()
	c.do(0, http.MethodGet, c.target(0, key), nil).StatusIs(http.StatusServiceUnavailable).FirstHeaderIs("Retry-After", "1").
		BodyContains("<Code>SlowDown</Code>")
}
