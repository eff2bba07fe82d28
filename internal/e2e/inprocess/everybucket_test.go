package inprocess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// everyBucket adds the bucket that shows all others.
func everyBucket(cfg *config.Config, o *run.Options) {
	longLeases(cfg, o)
	every := cfg.Buckets[0]
	every.Name, every.PathPrefix, every.S3.Bucket = object.Every, "", object.Every
	every.S3.Anonymous, every.S3.AccessKey, every.S3.SecretKey = false, "AKID", "SECRET"
	cfg.Buckets, cfg.Server.Domain = append(cfg.Buckets, every), "s3.test"
}

// TestEveryBucket reads, lists and purges buckets that the configuration does not name.
func TestEveryBucket(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, everyBucket)
	put := func(version string) {
		for _, bucket := range []string{bucket, "news", "products"} {
			c.S3.Put(pattern.Object{Bucket: bucket, Key: "dir/k", Version: version, Size: int64(100 * len(bucket))}, s3test.Meta{})
		}
	}
	put("1")
	etags := map[string]string{}
	for i := range c.Nodes {
		for target, want := range map[string][2]int{
			"/b/dir/k": {200, 100}, "/news/dir/k": {200, 400}, "/products/dir/k": {200, 800},
			"/nosuch/dir/k": {404, 0}, "/news/nosuch": {404, 0}, "/News/dir/k": {404, 0},
		} {
			res := c.visit(i, target)
			if res.Status != want[0] || want[1] > 0 && len(res.Body) != want[1] {
				t.Errorf("%s: %v", target, res)
			}
			etags[target] = res.Header.Get("ETag")
		}
		c.visit(i, "/news/?prefix=dir/").StatusIs(200).BodyContains("<Name>news</Name>", "<Key>dir/k</Key>")
		if text := c.visit(i, "/").Text(); strings.Count(text, "<Bucket>") != 3 || !strings.Contains(text, "<Name>news</Name>") {
			t.Errorf("the buckets: %s", text)
		}
		for target, want := range map[string]int{"/news": 200, "/nosuch": 404, "/b": 200} {
			u := c.target(i, "")
			u.Path = target
			c.do(i, http.MethodHead, u, nil).StatusIs(want)
		}
	}
	put("2")
	var p admin.Purge
	if status := c.post(0, "/admin/cache/purge",
		`{"bucket": "news", "key": "dir/k", "wait": "20s"}`, &p); status != http.StatusOK || !p.Complete {
		t.Fatalf("%d %+v", status, p)
	}
	for target, isPurged := range map[string]bool{"/news/dir/k": true, "/products/dir/k": false} {
		if res := c.visit(1, target); (res.Header.Get("ETag") != etags[target]) != isPurged {
			t.Errorf("%s after a purge: %s, before %s", target, res.Header.Get("ETag"), etags[target])
		}
	}
	var info admin.Info
	if got := c.operators(0, "/admin/cache/info?key=news:dir/k", &info); got.Status != http.StatusOK && got.Status != http.StatusNotFound {
		t.Errorf("%d %s", got.Status, got.Text())
	}
	page := c.operators(0, "/metrics", nil).Text()
	for line := range strings.Lines(page) {
		if strings.Contains(line, `bucket="news"`) || strings.Contains(line, `bucket="products"`) {
			t.Errorf("a series for one of many buckets: %s", line)
		}
	}
	if !strings.Contains(page, `rookery_cache_bypassed_total{bucket="*"}`) {
		t.Error("no series for all of them")
	}
}

// S3 copies every object that its credentials may read, also public ones of other accounts.
func TestCopiesFromStrangersAreRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		everyBucket(cfg, o)
		b := &cfg.Buckets[1]
		b.Writes = true
		b.Auth = config.BucketAuth{
			Enabled: true, SigV4: []config.SigV4Key{{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Actions: []string{"read", "write"}}},
		}
	})
	c.S3.Put(pattern.Object{Bucket: "news", Key: "k", Size: 1}, s3test.Meta{})
	c.S3.Accept(func(*s3test.Request, []byte) string { return `"copied"` })
	for source, want := range map[string]int{"/news/k": http.StatusOK, "/stranger/k": http.StatusNotFound} {
		u := c.target(0, "")
		u.Path = "/news/copy"
		web.Do(t, c.Client.Do, http.MethodPut, u.String(), web.Header("X-Amz-Copy-Source", source), proxySigner.Sign).StatusIs(want)
	}
	if n := c.S3.Count(http.MethodPut, "news", "copy"); n != 1 {
		t.Errorf("S3 got %d copies", n)
	}
}
