package inprocess

import (
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"rookery/internal/testkit/s3test"
)

// TestPageOfOneBucketsRequests has a node none of whose buckets accepts writes, so it refuses them before the routing.
func TestPageOfOneBucketsRequests(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	c.put("img/k", 1000, s3test.Meta{})
	b.login("http://"+c.AdminAddress(0)+"/#requests?bucket=b&prefix=img/", token)
	b.await("#requests-state", "Watching")
	c.expectStatus(405, 0, "PUT", "img/k", "", nil)
	b.awaitRows("#requests-rows", "PUT b/img/k")
	list := c.target(0, "")
	list.RawQuery = "list-type=2&prefix=img/"
	c.do(0, http.MethodGet, list, nil).RequireStatus(http.StatusOK)
	b.awaitRows("#requests-rows", "LIST b/img/", "PUT b/img/k")

	c.S3.Everything(&s3test.Stub{Status: 403, Code: "AccessDenied"})
	c.expectStatus(403, 0, "GET", "img/k", "", nil)
	b.await("#requests-rows", "S3: AccessDenied")
	b.do(chromedp.EmulateViewport(1280, 900))
	b.expectScript(`Array.from(document.querySelectorAll("#requests-rows [data-label=Reason] div"))
		.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.title).join()`, "")
	b.fits("reasons")
}
