package inprocess

import (
	"net/http"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
)

func TestIndexAndErrorDocument(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		cfg.Buckets[0].IndexDocument, cfg.Buckets[0].ErrorDocument = "index.html", "404.html"
	})
	c.put("docs/index.html", 111, s3test.Meta{})
	c.put("404.html", 222, s3test.Meta{})
	for i := range c.Nodes {
		for target, want := range map[string][2]int{
			"/b/docs/": {200, 111}, "/b/docs": {200, 111}, "/b/nosuch": {404, 222}, "/b/": {404, 222},
		} {
			// the client follows redirects
			if res := c.visit(i, target); res.Status != want[0] || len(res.Body) != want[1] {
				t.Errorf("%s: %v", target, res)
			}
		}
	}
	if res := c.do(0, http.MethodHead, c.target(0, "nosuch"), nil); res.Status != 404 || res.ContentLength != 222 {
		t.Errorf("HEAD: %s, %d bytes", res, res.ContentLength)
	}
}
