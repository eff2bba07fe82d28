package inprocess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/prewarm"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// openEveryBucket returns a file with an open "*", and the bucket "drop", to which AKIDPROXY may write. If protect
// is set, the bucket "payroll" shows a part of the S3 bucket "acme-payroll" to another key.
func openEveryBucket(protect bool) file {
	return func(c *config.Config) error {
		named := func(name, at, key string) config.Bucket {
			b := c.Buckets[0]
			b.Name, b.PathPrefix, b.S3.Bucket, b.Writes = name, "/"+name, at, true
			b.S3.Anonymous, b.S3.AccessKey, b.S3.SecretKey = false, "AKID", "SECRET"
			b.Auth = config.BucketAuth{
				Enabled: true, SigV4: []config.SigV4Key{{AccessKey: key, SecretKey: signingSecret, Actions: []string{"read", "write"}}},
			}
			return b
		}
		every := named(object.Every, object.Every, "")
		every.PathPrefix, every.Auth, every.Writes, every.AnonymousLists = "", config.BucketAuth{}, false, true
		c.Buckets, c.Server.Domain = append(c.Buckets, every, named("drop", "drop", "AKIDPROXY")), "s3.test"
		if protect {
			payroll := named("payroll", "acme-payroll", "AKIDHR")
			payroll.S3.Prefix = "hr/"
			c.Buckets = append(c.Buckets, payroll)
		}
		return nil
	}
}

// copyStatus copies an object into the bucket "drop".
func (c *testCluster) copyStatus(source string) int {
	c.T.Helper()
	u := c.target(0, "")
	u.Path = "/drop/copy"
	return web.Do(c.T, c.Client.Do, http.MethodPut, u.String(), web.Header("X-Amz-Copy-Source", source), proxySigner.Sign).Status
}

// The object is cached under its name at S3 before a reload protects it.
func TestOpenEveryBucketHidesAProtectedOne(t *testing.T) {
	t.Parallel()
	r := newReloading(t, 1, openEveryBucket(false))
	r.putAt("acme-payroll", "hr/x", 100)
	r.putAt("news", "x", 100)
	r.S3.Accept(func(*s3test.Request, []byte) string { return `"copied"` })
	for step, protect := range []bool{false, true, false} {
		if step > 0 {
			r.reload(0, openEveryBucket(protect))
		}
		expect := func(what string, got, shown, hidden int) {
			t.Helper()
			if protect && got != hidden || !protect && got != shown {
				t.Errorf("protected %v: %s: status %d", protect, what, got)
			}
		}
		for _, target := range []string{"/acme-payroll/hr/x", "/acme-payroll/?list-type=2", "/acme-payroll?location"} {
			res := r.visit(0, target)
			expect(target, res.Status, 200, 404)
		}
		res := r.visit(0, "/news/x")
		expect("another bucket", res.Status, 200, 200)
		if text := r.visit(0, "/").Text(); strings.Contains(text, "acme-payroll") == protect || !strings.Contains(text, "news") {
			t.Errorf("protected %v: the buckets: %s", protect, text)
		}
		expect("a copy", r.copyStatus("/acme-payroll/hr/x"), 200, 404)
		status := r.operators(0, "/admin/cache/copies?key=acme-payroll:hr/x", nil).Status
		expect("the copies", status, 200, 400)
		var task prewarm.Task
		expect("prewarming", r.testCluster.post(0, "/admin/cache/prewarm", `{"bucket": "acme-payroll"}`, &task), 202, 400)
		expect("a manifest",
			r.testCluster.post(0, "/admin/cache/prewarm", `{"bucket": "news", "manifest": "s3://acme-payroll/keys"}`, &task), 202, 400)
	}
}

func TestPrewarmingEndsWhenItsBucketIsProtected(t *testing.T) {
	t.Parallel()
	r := newReloading(t, 1, openEveryBucket(false))
	r.putAt("acme-payroll", "hr/x", 100)
	r.putAt("acme-payroll", "hr/y", 100)
	gate := r.S3.Hold("acme-payroll", "hr/x", 0)
	defer gate.Open()
	var task prewarm.Task
	status := r.testCluster.post(0, "/admin/cache/prewarm", `{"bucket": "acme-payroll", "concurrency": 1}`, &task)
	if status != http.StatusAccepted {
		t.Fatalf("status %d", status)
	}
	<-gate.Reached()
	r.reload(0, openEveryBucket(true))
	gate.Open()
	testkit.Until(t, "the task has ended", func() bool {
		r.getAdmin(0, "/admin/cache/prewarm/"+task.ID, &task)
		return task.State.Ended()
	})
	if gets := r.S3.Count(http.MethodGet, "acme-payroll", "hr/y"); gets != 0 || task.Failed == 0 {
		t.Errorf("%d GETs after the reload: %+v", gets, task)
	}
}
