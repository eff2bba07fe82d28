package inprocess

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const explainPath = "/admin/cache/explain?key="

// explained returns node i's reasons for an object, each as its effect and its header.
func (c *testCluster) explained(i int, key string) (string, admin.Explanation) {
	c.T.Helper()
	var v admin.Explanation
	c.operators(i, explainPath+url.QueryEscape("b:"+key), &v).RequireStatus(http.StatusOK)
	var all []string
	for _, r := range v.Reasons {
		if !strings.Contains(r.Text, "no lease") { // a slow machine can lose one at any time
			all = append(all, strings.TrimSpace(string(r.Effect)+" "+r.Header))
		}
	}
	return strings.Join(all, "; "), v
}

func TestExplanationsCostOneHeadAndCacheNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, longLeases)
	c.put("private", 1000, withHeader("Cache-Control", "private"))
	c.put("no-cache", 1000, withHeader("Cache-Control", "no-cache"))
	plain := c.put("plain", 1000, s3test.Meta{})
	c.S3.Script(bucket, "forbidden", s3test.Stub{Status: 403})
	c.S3.Script(bucket, "failing", s3test.Stub{Status: 501})
	for key, want := range map[string]string{
		"private": "not_stored Cache-Control: private", "no-cache": "not_read; confirmed Cache-Control: no-cache",
		"plain": "not_read", "missing": "missing", "forbidden": "forbidden", "failing": "unknown",
	} {
		if got, v := c.explained(0, key); got != want || v.Cached {
			t.Errorf("%s: got %+v, want %q", key, v, want)
		}
		c.requests(key, 1, 0)
	}
	if got, v := c.explained(1, "plain"); got != "not_read" {
		t.Errorf("the first explanation has cached the object: %+v", v)
	}
	c.read(0, c.put("missing", 1000, s3test.Meta{})) // the 404 was not cached

	c.read(0, plain)
	testkit.Until(t, "the object is cached", func() bool { _, v := c.explained(1, "plain"); return v.Cached })
	c.S3.Forget()
	if got, v := c.explained(1, "plain"); got != "" || v.Change != "" {
		t.Errorf("a fresh object: got %+v, want no reasons and no change", v)
	}
	c.requests("plain", 1, 0)
	c.S3.Forget()
	if got, v := c.explained(0, "dir/../private"); got != "unknown" {
		t.Errorf("a name with two readings: got %+v, want it to be unknown", v)
	}
	if got := c.S3.Requests(); len(got) != 0 {
		t.Errorf("S3 got %v, want no requests", got)
	}
}

func TestOnlyReadersOfAnObjectGetItsExplanation(t *testing.T) {
	t.Parallel()
	operators, ann := withOperatorAnn(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		operators(cfg, o)
		b := &cfg.Buckets[0] // only S3 knows who may read it
		b.S3.Anonymous, b.S3.AccessKey, b.S3.SecretKey = false, "AKNODE", "SECRET"
		b.Auth = config.BucketAuth{Enabled: true, S3: config.S3Access{Enabled: true, Hosts: []string{realS3Name}, Trust304: new(true)}}
	})
	for key, want := range map[string]struct{ status, requests int }{
		"secret:users/ann/diary": {200, 1}, "secret:users/bob/diary": {403, 0}, "b:k": {403, 0},
	} {
		c.S3.Forget()
		status := c.asOperator(ann, 0, http.MethodGet, explainPath+key, new(any))
		if requests := len(c.S3.Requests()); status != want.status || requests != want.requests {
			t.Errorf("%s: got %d after %d requests to S3, want %+v", key, status, requests, want)
		}
	}
}
