package inprocess

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestRefusedCredentialsAreReported checks that clients still get cached objects while S3 refuses the
// node's credentials, and 502 for others. Operators see the reason. No 403 is remembered.
func TestRefusedCredentialsAreReported(t *testing.T) {
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		s3 := &cfg.Buckets[0].S3
		s3.Anonymous, s3.AccessKey, s3.SecretKey = false, "AKID", "SECRET"
	})
	stale := c.put("stale", 1000, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=0, stale-if-error=600"}}})
	c.read(0, stale)
	other := c.put("other", 1000, s3test.Meta{})
	for _, e := range []s3test.Stub{
		{Status: 403, Code: "InvalidAccessKeyId"},
		{Status: 403, Code: "SignatureDoesNotMatch"},
		{Status: 403, Code: "RequestTimeTooSkewed"},
		{Status: 400, Code: "ExpiredToken"},
		{Status: 401, Code: "Unauthorized", Message: "Unauthorized"}, // as R2 refuses a key
	} {
		c.S3.Everything(&e)
		c.read(0, stale)
		if status, text := c.status(0, "/"+bucket+"/other"); status != http.StatusBadGateway {
			t.Errorf("%s: %d %s", e.Code, status, text)
		}
		reported := func(reason string) bool {
			return strings.Contains(reason, "S3 refuses this node's credentials") && strings.Contains(reason, e.Code)
		}
		var ready admin.Ready
		if got := c.operators(0, "/ready", &ready); got.Status != http.StatusOK || !slices.ContainsFunc(ready.Reasons, reported) {
			t.Errorf("%s: /ready: %d %s", e.Code, got.Status, got.Text())
		}
		var health admin.Health
		text := c.operators(0, "/health", &health).Text()
		if health.State != admin.HealthDegraded || !slices.ContainsFunc(health.Reasons, reported) {
			t.Errorf("%s: /health: %s", e.Code, text)
		}
	}
	c.S3.Everything(nil)
	c.read(0, other)
	var ready admin.Ready
	if text := c.operators(0, "/ready", &ready).Text(); len(ready.Reasons) > 0 {
		t.Errorf("after S3 has accepted them again: %s", text)
	}
}

func TestASuspendedUserIsNamedButGetsNoStaleCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		s3 := &cfg.Buckets[0].S3
		s3.Anonymous, s3.AccessKey, s3.SecretKey, o.CheckBuckets = false, "AKID", "SECRET", true
	})
	c.read(0, c.put("stale", 1000, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=0, stale-if-error=600"}}}))
	c.S3.Everything(&s3test.Stub{Status: 403, Code: "UserSuspended"})
	if status, text := c.status(0, "/"+bucket+"/stale"); status != http.StatusForbidden {
		t.Errorf("got %d %s, want 403", status, text)
	}
	testkit.Until(t, "/health names the account", func() bool {
		return reports(c.reasons(0), "S3 cannot be used for bucket "+bucket+": UserSuspended", "suspended")
	})
}
