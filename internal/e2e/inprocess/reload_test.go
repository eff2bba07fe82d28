package inprocess

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/testkit/s3test"
)

// status requests a path from node i, and returns the status and the body.
func (c *testCluster) status(i int, path string) (int, string) {
	c.T.Helper()
	response := c.visit(i, path)
	return response.Status, response.Text()
}

// TestReload adds a bucket with one reload and removes it with another. Both report what they
// changed.
func TestReload(t *testing.T) {
	c := newReloading(t, 1, nil)
	o := c.put("k", 1000, s3test.Meta{})
	c.read(0, o)
	if status, text := c.status(0, "/more/k"); status != 404 || !strings.Contains(text, "NoSuchBucket") {
		t.Fatalf("before: %d %s", status, text)
	}
	if generation, last := c.last(0); generation != 1 || last != nil {
		t.Errorf("/admin/cluster before: generation %d, %+v", generation, last)
	}
	done := c.reload(0, func(cfg *config.Config) error {
		cfg.Admin.Token = "another"
		return addBucket("more", bucket)(cfg)
	})
	if want := []string{"admin.token", "buckets.more (added)"}; done.Generation != 2 || !slices.Equal(done.Changed, want) {
		t.Errorf("answered %+v, want generation 2 and %q", done, want)
	}
	if status, text := c.status(0, "/more/k"); status != 200 || len(text) != 1000 {
		t.Errorf("added: %d, %d bytes", status, len(text))
	}
	if status := c.operators(0, "/admin/cache/stats/more", nil).Status; status != http.StatusUnauthorized {
		t.Errorf("the old token: %d", status)
	}
	done = c.reload(0, changeBucket(func(b *config.Bucket) { b.PathPrefix = "/elsewhere" }))
	want := []string{"admin.token", "buckets.b.path_prefix", "buckets.more (removed)"}
	if done.Generation != 3 || !slices.Equal(done.Changed, want) {
		t.Errorf("answered %+v, want generation 3 and %q", done, want)
	}
	if generation, last := c.last(0); generation != 3 || last == nil || last.At.IsZero() || last.Refused != "" {
		t.Errorf("/admin/cluster: generation %d, %+v", generation, last)
	}
	if status, text := c.status(0, "/more/k"); status != 404 || !strings.Contains(text, "NoSuchBucket") {
		t.Errorf("removed: %d %s", status, text)
	}
	if status, _ := c.status(0, "/elsewhere/k"); status != 200 {
		t.Errorf("at its new prefix: %d", status)
	}
	if got := c.operators(0, "/admin/cache/stats/more", nil); got.Status != 404 && got.Status != 400 {
		t.Errorf("statistics of the removed bucket: %d %s", got.Status, got.Text())
	}
	text := c.operators(0, "/metrics", nil).Text()
	for _, line := range []string{
		"rookery_config_generation 3", `rookery_config_reloads_total{result="success"} 2`,
		`rookery_config_reloads_total{result="failure"} 0`,
	} {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
	if n := len(c.logged(0, "configuration in use", nil)); n != 2 {
		t.Errorf("%d lines in the log, want 2", n)
	}
}

// TestReloadChangesTheS3Bucket configures another S3 bucket for a bucket, on one node after the
// other. No node serves objects of the old one after its reload, whichever nodes have been
// reloaded.
func TestReloadChangesTheS3Bucket(t *testing.T) {
	c := newReloading(t, 3, nil)
	const key, size = "k", 3 * mib
	old, other := c.put(key, size, s3test.Meta{}), c.putAt("other", key, size)
	swap := changeBucket(func(b *config.Bucket) { b.S3.Bucket = "other" })
	same := func(*config.Config) error { return nil }
	shows := func(what string, now ...bool) {
		t.Helper()
		for range 2 {
			for i, swapped := range now {
				o := old
				if swapped {
					o = other
				}
				if _, err := c.fetch(i, o, 0, size); err != nil {
					t.Fatalf("%s: %v", what, err)
				}
			}
		}
	}
	shows("at first", false, false, false)
	c.reload(0, swap)
	shows("one is told", true, false, false)
	c.reload(1, swap)
	shows("two are told", true, true, false)
	c.reload(2, swap)
	c.S3.Forget()
	shows("all are told", true, true, true)
	if n := len(c.S3.Requests()); n != 0 {
		t.Errorf("S3 received %d requests for objects that are cached for the old bucket", n)
	}
	for i := range 3 {
		c.reload(i, same)
	}
	shows("and back", false, false, false)
	if n := len(c.logged(0,
		"another node is configured with another S3 bucket for this bucket, so the two do not share cached objects; "+
			"configure the same s3.endpoint and s3.bucket, or the same cache.identity", nil)) +
		len(
			c.logged(1, "another node is configured with another S3 bucket for this bucket, so the two do not share cached objects; "+
				"configure the same s3.endpoint and s3.bucket, or the same cache.identity", nil),
		); n == 0 {
		t.Error("no node reports that the configurations differ")
	}
}
