package inprocess

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// refused requests an object that node i must refuse with a 503, and returns Retry-After.
func (c *testCluster) refused(i int, key, code string) (retryAfter int) {
	c.T.Helper()
	response := c.do(i, http.MethodGet, c.target(i, key), nil)
	retryAfter, err := strconv.Atoi(response.Header.Get("Retry-After"))
	if response.Status != http.StatusServiceUnavailable || !strings.Contains(response.Text(), "<Code>"+code+"</Code>") || err != nil {
		c.T.Errorf("%s: %s, Retry-After %q, %s; want a 503 %s", key, response, response.Header.Get("Retry-After"), response.Text(), code)
	}
	return retryAfter
}

// TestRetryAfter checks that clients of every node receive S3's Retry-After. While the circuit
// breaker is open, S3 gets no requests.
func TestRetryAfter(t *testing.T) {
	testkit.Slow(t)
	c := newCluster(t, 2, nil)
	hit := c.put("hit", 3*mib, s3test.Meta{})
	c.put("slow", 10, s3test.Meta{})
	owner, others := c.owner("slow", 0)
	c.read(owner, hit)
	answered := time.Now()
	testkit.Until(t, "S3's last success is too old to excuse its refusals", func() bool {
		return time.Since(answered) > 2*time.Second
	})
	c.S3.Everything(&s3test.Stub{Status: 503, Code: "SlowDown", Header: http.Header{"Retry-After": {"7"}}})
	for n := range 5 {
		if after := c.refused(others[0], "slow", "SlowDown"); after != 7 {
			t.Errorf("Retry-After is %d, want S3's 7", after)
		}
		c.requests("slow", 0, n+1) // the node does not wait that long itself, so it does not retry
	}
	testkit.Until(t, "probes that fail have opened the breaker", func() bool {
		return c.metrics(owner)[`rookery_origin_breaker_state{bucket="b",replica="primary"}`] == 2
	})
	for _, i := range []int{owner, others[0]} {
		if after := c.refused(i, "slow", "ServiceUnavailable"); after < 1 || after > 2 {
			t.Errorf("Retry-After is %d, want the time until the next probes", after)
		}
		c.read(i, hit)
	}
	c.requests("slow", 0, 5)
	c.operators(owner, "/health", nil).BodyContains(`"degraded"`, "S3 fails, only cached objects are served of bucket b")
	c.S3.Everything(nil)
	testkit.Until(t, "S3 has recovered, without any reads", func() bool {
		return !strings.Contains(c.operators(owner, "/health", nil).Text(), "S3 fails")
	})
	c.requests("slow", 0, 5)
}

// TestReplicaFailover lets the first replica hang, so the second answers. When the first
// recovers, it is used again.
func TestReplicaFailover(t *testing.T) {
	testkit.Slow(t)
	second := s3test.Start(t)
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
		far := config.Replica{Name: "far", Priority: 2, Location: cfg.Buckets[0].S3.Location}
		far.Endpoint = second.URL
		cfg.Buckets[0].S3.Replicas = []config.Replica{far}
	})
	put := func(key string) pattern.Object {
		o := c.put(key, 3*mib, s3test.Meta{})
		second.Put(o, s3test.Meta{})
		return o
	}
	o := put("hangs")
	c.S3.Everything(&s3test.Stub{Method: http.MethodHead, Status: 500}) // probes
	gate := c.S3.Hold(bucket, o.Key, s3test.BeforeHeaders)
	c.read(0, o)
	owner, _ := c.owner(o.Key, 0)
	healthy := func() float64 {
		return c.metrics(owner)[`rookery_origin_healthy{bucket="b",replica="primary"}`]
	}
	testkit.Until(t, "a failed probe opens the first replica's breaker", func() bool { return healthy() == 0 })
	gate.Open()
	c.S3.Everything(nil)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	probes := func(all []s3test.Request) bool {
		well := 0
		for _, r := range all {
			if r.Method == http.MethodHead && r.Status == http.StatusNotFound {
				well++
			}
		}
		return well >= 2
	}
	if err := c.S3.Await(ctx, probes); err != nil {
		t.Fatal("the first replica is not probed", err)
	}
	testkit.Until(t, "the first replica has recovered", func() bool { return healthy() == 1 })
	for n := range 50 {
		later := put("later" + strconv.Itoa(n))
		if i, _ := c.owner(later.Key, 0); i != owner {
			continue
		}
		c.read(1, later)
		c.requests(later.Key, 0, 1)
		return
	}
	t.Fatal("the node owns nothing")
}

// TestReplicaInTheZoneSendsBytes checks that nodes read bytes from the replica in their own zone.
func TestReplicaInTheZoneSendsBytes(t *testing.T) {
	second := s3test.Start(t)
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
		cfg.Node.Zone = "paris"
		near := config.Replica{Name: "near", Priority: 2, Location: cfg.Buckets[0].S3.Location}
		near.Endpoint, near.Zone = second.URL, "paris"
		cfg.Buckets[0].S3.Replicas = []config.Replica{near}
	})
	o := c.put("k", 3*mib, s3test.Meta{})
	second.Put(o, s3test.Meta{})
	c.read(0, o)
	if first, near := c.S3.Count(http.MethodGet, bucket, "k"), second.Count(http.MethodGet, bucket, "k"); first != 0 || near != 1 {
		t.Errorf("%d GETs at the first replica and %d at the near one", first, near)
	}
}
