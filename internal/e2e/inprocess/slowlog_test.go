package inprocess

import (
	"net/http"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// The line of a slow request names S3 if S3 was slow, also if another node has asked S3.
func TestSlowRequestsNameThePhase(t *testing.T) {
	testkit.Slow(t)
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) { cfg.Log.Slow = 100 * time.Millisecond })
	for _, test := range []struct {
		key     string
		size    int64
		atOwner bool
		fails   bool
	}{
		{"small", 5000, false, false},
		{"large", 3 * mib, false, false},
		{"small at its owner", 5000, true, false},
		{"large at its owner", 3 * mib, true, false},
		{"error", 5000, false, true},
		{"error at its owner", 5000, true, true},
	} {
		o := c.put(test.key, test.size, s3test.Meta{})
		if test.fails {
			fault := s3test.Stub{Status: 500, Code: "InternalError"}
			c.S3.Script(bucket, o.Key, fault, fault, fault)
		}
		at, others := c.owner(o.Key, 0)
		if !test.atOwner {
			at = others[0]
		}
		gate := c.S3.Hold(bucket, o.Key, s3test.BeforeHeaders)
		arrived := make(chan struct{})
		go func() {
			defer close(arrived)
			_ = c.S3.Await(t.Context(), func(all []s3test.Request) bool { return len(all) > 0 && all[len(all)-1].Key == o.Key })
			time.AfterFunc(400*time.Millisecond, gate.Open)
		}()
		if response := c.do(at, http.MethodGet, c.target(at, o.Key), nil); (response.Status != http.StatusOK) != test.fails {
			t.Errorf("%s: %s", o.Key, response)
		}
		<-arrived
		slow := func() []map[string]any { return c.logged(at, "slow request", map[string]any{"key": o.Key}) }
		testkit.Until(t, "the slow request is logged", func() bool { return len(slow()) == 1 })
		line, sum := slow()[0], 0.0
		for _, phase := range []string{"auth_ms", "lookup_ms", "place_ms", "peer_ms", "s3_ms", "body_ms", "send_ms"} {
			sum += line[phase].(float64)
		}
		s3, took := line["s3_ms"].(float64), line["duration_ms"].(float64)
		if s3 < 399 || sum < took-1 || sum > took+1 {
			t.Errorf("%s: the phases take %.1f ms: %v", o.Key, sum, line)
		}
	}
}
