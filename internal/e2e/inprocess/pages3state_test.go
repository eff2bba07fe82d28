package inprocess

import (
	"net/http"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
)

// Package followed checks on a simulated clock when these states begin and end.

func TestPageWarnsOfOneDeniedName(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		cfg.Buckets[0].Freshness.Forbidden = 0
	})
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.await("#state", "All nodes are healthy")
	c.S3.Everything(&s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
	for range 10 {
		c.expectStatus(http.StatusForbidden, 0, http.MethodGet, "k", "", nil)
	}
	b.await("#state.warning", "S3 has denied nearly all misses of bucket b on rook-0 in the last minute.")
	c.S3.Everything(nil)
	c.read(0, c.put("new", 10, s3test.Meta{}))
	b.await("#state", "All nodes are healthy")
}

// idleS3 makes the page receive the state of a bucket whose last response is long ago.
const idleS3 = `{
	const original = fetch;
	window.fetch = async (url, options) => {
		const response = await original(url, options);
		if (!String(url).includes("admin/nodes")) return response;
		const v = await response.json();
		Object.assign(v.nodes[0].status.s3[0], { state: "unknown", last_response: "2020-06-15T12:00:00Z" });
		return Response.json(v);
	};
	""
}`

func TestPageOfTheStateOfS3(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	b.login("http://"+c.AdminAddress(0)+"/#nodes", token)
	b.await("#s3-rows", "unknown: no response so far")
	c.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError, Code: "InternalError"})
	c.do(0, http.MethodGet, c.target(0, "k"), nil)
	b.await("#s3-rows .bad", "the last request of rook-0 has failed")
	c.S3.Everything(nil)
	c.read(0, c.put("k", 10, s3test.Meta{}))
	b.await("#s3-rows .good", "available")
	b.expectScript(idleS3, "")
	b.await("#s3-rows .note", "unknown: its last response was at Jun 1")
	b.fits("idle-s3")
}
