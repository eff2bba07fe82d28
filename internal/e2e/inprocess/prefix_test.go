package inprocess

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// teams adds two buckets that show parts of the first one's bucket at S3.
func teams(cfg *config.Config, o *run.Options) {
	longLeases(cfg, o)
	for _, team := range []string{"team-a", "team-b"} {
		b := cfg.Buckets[0]
		b.Name, b.PathPrefix, b.S3.Prefix = team, "/"+team, team+"/"
		cfg.Buckets = append(cfg.Buckets, b)
	}
}

// visit reads a target of node i.
func (c *testCluster) visit(i int, target string) web.Response {
	c.T.Helper()
	u := web.URL(c.T, "http://"+c.Address(i)+target)
	return c.do(i, http.MethodGet, u, nil)
}

// TestPrefix reads an S3 bucket through buckets that show parts of it. No request reaches another part.
func TestPrefix(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, teams)
	for _, key := range []string{"team-a/x", "team-a/y/1", "team-b/x", "team-ab/x", "x"} {
		c.S3.Put(pattern.Object{Bucket: bucket, Key: key, Version: "1", Size: int64(len(key))}, s3test.Meta{})
	}
	for _, r := range []struct {
		target string
		status int
		bytes  int // the object's size, which equals the length of its key in S3
	}{
		{"/team-a/x", 200, len("team-a/x")},
		{"/team-b/x", 200, len("team-b/x")},
		{"/b/team-a/x", 200, len("team-a/x")},
		{"/team-a/y/1", 200, len("team-a/y/1")},
		{"/team-a/team-a/x", 404, 0},
		{"/team-a/../team-b/x", 400, 0},
		{"/team-a/%2e%2e/team-b/x", 400, 0},
		{"/team-a/..%5Cteam-b%5Cx", 400, 0},
		{"/team-a/y/..%2F..%2Fteam-b/x", 400, 0},
		{"/team-a/%2Fteam-b/x", 404, 0},
		{"/team-a/?prefix=../team-b/", 400, 0},
		{"/team-a/?prefix=%2Fteam-b/", 200, 0},
	} {
		for i := range c.Nodes {
			res := c.visit(i, r.target)
			if res.Status != r.status || r.bytes > 0 && len(res.Body) != r.bytes {
				t.Errorf("%s: %v", r.target, res)
			}
			if r.bytes == 0 && strings.Contains(res.Text(), "<Contents>") {
				t.Errorf("%s reveals %s", r.target, res.Text())
			}
		}
	}
}

// TestPurgeOfAnObjectThatSeveralBucketsShow sends an S3 event, which names the object by its key in S3.
func TestPurgeOfAnObjectThatSeveralBucketsShow(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, teams)
	put := func(version string) {
		for _, key := range []string{"team-a/x", "team-b/x"} {
			c.S3.Put(pattern.Object{Bucket: bucket, Key: key, Version: version, Size: 100}, s3test.Meta{})
		}
	}
	read := func() (all []string) {
		for _, target := range []string{"/team-a/x", "/b/team-a/x", "/team-b/x", "/b/team-b/x"} {
			res := c.visit(1, target)
			all = append(all, res.Header.Get("ETag"))
		}
		return all
	}
	put("1")
	before := read()
	put("2")
	if cached := read(); !slices.Equal(cached, before) {
		t.Fatalf("not cached: %q, %q", before, cached)
	}
	event := `{"Records": [{"eventName": "ObjectCreated:Put", "s3": {"bucket": {"name": "b"}, "object": {"key": "team-a%2Fx"}}}]}`
	var done admin.Events
	if status := c.post(0, "/admin/events/s3", event, &done); status != http.StatusOK || len(done.IDs) != 1 {
		t.Fatalf("%d %+v", status, done)
	}
	c.completes(1, done.IDs[0])
	after := read()
	for i, isPurged := range []bool{true, true, false, false} {
		if (after[i] != before[i]) != isPurged {
			t.Errorf("object %d: %q, before %q", i, after[i], before[i])
		}
	}
}
