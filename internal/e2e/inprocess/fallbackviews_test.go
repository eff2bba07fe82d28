package inprocess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// The store has neither notifications nor the queue. Its own words must not reach callers without a token.
func TestViewsShowThatABucketHasFallenBack(t *testing.T) {
	t.Parallel()
	const keys = `cache: {profile: followed, rules: [{match: "fixed", freshness: {immutable: true}}]}`
	a := newApplication(t, 2, keys, func(cfg *config.Config, _ *run.Options) {
		cfg.Events.Queues = []config.Queue{{URL: cfg.Buckets[0].S3.Endpoint + "/111122223333/q", Region: "eu-1"}}
		cfg.Events.Queues[0].AccessKey, cfg.Events.Queues[0].SecretKey = "AKNODE", "SECRET"
	})
	for i := range 2 {
		var health admin.Health
		testkit.Until(t, "the node has the leader's reason", func() bool {
			a.operators(i, "/health", &health)
			return len(health.Followed) == 2 && health.Followed[0].Reason == "the store does not send its events"
		})
		if value, ok := a.metrics(i)[`rookery_bucket_followed{bucket="b"}`]; !ok || value != 0 || health.Followed[0].IsFollowed {
			t.Errorf("node %d has %+v and the metric %v (there: %t), want a bucket that is not followed", i, health, value, ok)
		}
		a.operators(i, "/ready", new(admin.Ready)).RequireStatus(http.StatusOK)
	}

	for key, want := range map[string]string{"plain": "confirmed", "fixed": ""} {
		a.download(0, a.put(key, 1000, s3test.Meta{}))
		testkit.Until(t, "the object is cached", func() bool { _, v := a.explained(1, key); return v.Cached })
		if got, v := a.explained(1, key); got != want || strings.Contains(v.Text, "is fresh") != (want == "") {
			t.Errorf("%s: got %+v, want %q, and a fresh copy only without a reason", key, v, want)
		}
	}
	if got, v := a.explained(0, "absent"); got != "missing" || !strings.Contains(v.Reasons[0].Text, "does not send its events") {
		t.Errorf("got %+v, want a 404 that S3 confirms because of the fallback", v)
	}
}
