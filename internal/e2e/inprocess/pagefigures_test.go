package inprocess

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// awaitFigure waits until a figure of the overview has a text as its value or its note.
func (b *browser) awaitFigure(name, text string) {
	b.t.Helper()
	testkit.Until(b.t, fmt.Sprintf("the figure %q has %q", name, text), func() bool {
		return evaluate[bool](b, fmt.Sprintf(`Array.from(document.querySelectorAll("#traffic-now dd"))
			.some((dd) => dd.parentNode.firstChild.textContent === %q && dd.textContent === %q)`, name, text))
	})
}

// TestPageOfCostlyReads shows a cluster in which each read costs a request to S3, and most requests are refused.
func TestPageOfCostlyReads(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, withSignedWrites)
	c.S3.Accept(func(*s3test.Request, []byte) string { return `"written"` })
	confirmed := c.put("confirmed", 1000, withHeader("Cache-Control", "no-cache"))
	for k := range 19 {
		c.read(k%2, confirmed)
		testkit.Until(t, "the object is stored", func() bool {
			return c.metrics(0)["rookery_flights"]+c.metrics(1)["rookery_flights"] == 0
		})
	}
	c.expectStatus(200, 0, "GET", "", "list-type=2", nil)
	for i := range c.Nodes {
		c.sendSigned(http.MethodPut, i, c.put("upload", 1, s3test.Meta{}), []byte("x"))
	}
	c.awaitDetails(0, admin.TrafficDetails{Lists: 1, Writes: 2}, 18)
	host := c.AdminAddress(0)
	b.login("http://"+host+"/", token)

	b.step("confirmed reads are no hits", func(t *testing.T) {
		b.await("#state", "All nodes are healthy")
		b.awaitFigure("Hit ratio", "0.0%")
		b.awaitFigure("Revalidated", "90.0%")
		b.awaitFigure("Listings per second", "1 since the start")
		b.awaitFigure("Writes per second", "2 since the start")
		b.awaitRows("#sources-rows", "Memory", "Disk", "Other node", "S3", "Revalidated")
		testkit.Until(t, "the day has saved no requests", func() bool { return b.legend("#day-hits-chart")[0] == "0.0%" })
	})
	b.step("a bucket that refuses most requests needs attention", func(t *testing.T) {
		for k := range 30 {
			c.expectStatus(403, k%2, "PUT", "k", "", nil)
		}
		b.await("#state.warning", "Bucket b has refused most requests: 30 of ")
		b.await("#state.warning", "in the last minute, most often with status 403")
		b.awaitFigure("Errors per second", "30 since the start")
		b.fits("refusing")
	})
	b.step("an object says why it is not cached", func(t *testing.T) {
		const header = "no-store, x=\"`<img src=x onerror=alert(1)>\""
		c.put("unstored", 1000, withHeader("Cache-Control", header))
		lookUp := func(name string) {
			b.do(chromedp.Navigate("http://" + host + "/#objects?bucket=b&name=" + name))
		}
		lookUp("missing")
		b.await("#found-reasons", "S3 has no such object (404")
		lookUp("confirmed")
		b.await("#found-reasons", "Each read is revalidated, because S3 sends Cache-Control: no-cache.")
		b.fits("confirmed")
		lookUp("unstored")
		b.await("#found-reasons", "goes to S3, because the object may not be cached")
		b.await("#found-reasons", "The object is not stored, because S3 sends Cache-Control: no-store")
		b.await("#found .facts", header)
		if n := evaluate[int](b, "document.images.length"); n != 0 {
			t.Errorf("%d images: the header was parsed as HTML", n)
		}
		b.named("unstored")
		b.fits("unstored")
	})
	b.quiet(host, token)
}
