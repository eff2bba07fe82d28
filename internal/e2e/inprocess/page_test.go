package inprocess

import (
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestPage uses the operators' page in a browser, with a cluster of three nodes: it logs in, watches
// reads, looks up an object whose name looks like HTML, and purges it.
func TestPage(t *testing.T) {
	testkit.Slow(t)
	b := newBrowser(t)
	c := newCluster(t, 3, func(cfg *config.Config, _ *run.Options) {
		cfg.Buckets[0].Reserves = []config.Reserve{{Match: "<img *", Bytes: 100 * mib, Idle: time.Hour}}
	})
	strange, formula := c.put("<img src=x onerror=alert(1)>", 3*mib, s3test.Meta{}), c.put("=1+1", 1000, s3test.Meta{})
	read := func() {
		for i := range c.Nodes {
			c.read(i, strange)
			c.read(i, strange)
			c.read(i, formula)
		}
	}
	read()
	host := c.AdminAddress(0)
	b.do(chromedp.Navigate("http://"+host+"/"), chromedp.WaitVisible(chromedp.CSS("#token")))
	b.named("login")

	b.do(chromedp.SendKeys(chromedp.CSS("#token"), "wrong\r"))
	b.await("#login-error", "does not accept this token")
	if evaluate[int](b, "sessionStorage.length") != 0 {
		t.Error("the wrong token is stored")
	}
	b.mu.Lock()
	if len(b.problems) != 1 || !strings.Contains(b.problems[0], "401") {
		t.Errorf("console: %q", b.problems)
	}
	b.problems = nil
	b.mu.Unlock()
	b.do(chromedp.SendKeys(chromedp.CSS("#token"), token+"\r"), chromedp.WaitVisible(chromedp.CSS("#overview")))

	b.step("counters move", func(t *testing.T) {
		b.await("#state", "All nodes are healthy")
		b.await("#traffic-now", "3 of 3")
		const reads = "Array.from(document.querySelectorAll('#sources-rows tr'), " +
			"(row) => Number(row.cells[1].innerText)).reduce((a, b) => a + b, 0)"
		before := evaluate[int](b, reads)
		read()
		testkit.Until(t, "the page shows the new reads", func() bool { return evaluate[int](b, reads) == before+9 })
		if before != 9 || !strings.Contains(b.text("#traffic-now"), "%") {
			t.Errorf("%d reads at first, want 9: %s", before, b.text("#traffic-now"))
		}
		b.named("overview")
	})
	b.step("figures", func(t *testing.T) {
		for script, want := range map[string]string{
			// Node a has answered 10 more requests, b has restarted and answered 7, and c is new.
			`import("/page/traffic.js?test").then((m) => {
				const node = (name, hot, counts) =>
					({name, status: {traffic: {hot, disk: 0, peer: 0, origin: 0, other: 0, seconds: [1, 2], counts}}});
				m.record([node("a", 100, [100, 0, 0]), node("b", 50, [50, 0, 0])]);
				m.record([node("a", 110, [103, 7, 0]), node("b", 7, [7, 0, 0]), node("c", 1000, [0, 0, 1000]), {name: "d", status: null}]);
				const now = m.latest();
				return [now.hot, m.quantile(now, 0.5), m.quantile(now, 1),
					m.quantile({counts: [0, 0, 0], bounds: [1, 2]}, 0.5), m.total().hot].join(" ");
			})`: "17 0.85 2  1117",
			// S3 has confirmed 6 of the 10 hits of node a. Node b has no details.
			`import("/page/traffic.js?mixed").then((m) => {
				const old = {hot: 10, disk: 0, peer: 0, origin: 1, other: 5};
				const details = {confirmed: {hot: 6, disk: 0, peer: 0, redis: 0}, lists: 1, writes: 2, errors: 4, unrouted: 3};
				m.record([{name: "a", status: {traffic: {...old, details}}}, {name: "b", status: {traffic: old}}]);
				const all = m.total();
				return [all.hot, all.hits, all.confirmed, all.reads, all.requests, all.lists, all.writes, all.errors].join(" ");
			})`: "14 14 6 22 35 1 2 4",
			`import("/page/format.js").then((m) => [m.share(1, 4), m.share(0, 0), m.share(undefined, 4),
				m.money(4e-7, "USD"), m.money(-1.5, "USD"), m.money(1234.5, "credits"),
				m.bytes(1536), m.bytes(null), m.duration(-3700), m.count(1e6), m.milliseconds(null)]
				.join(" "))`: "25.0% – unknown $0.0000004 -$1.50 1,234.50 credits 1.5 KiB unknown 1 h 1 min 1,000,000 unknown",
		} {
			if got, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise)); err != nil || got != want {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
		}
	})
	b.step("savings", func(t *testing.T) {
		b.open("savings")
		b.await("#savings-rows", "b")
		b.await("#savings-total", "$")
		b.await("#whatif-rows", "as today")
		b.named("savings")
	})
	b.step("nodes", func(t *testing.T) {
		b.open("nodes")
		b.await("#nodes-rows", "rook-2")
		b.await("#council", "rook-0, rook-1, rook-2")
		c.expectStatus(404, 0, "GET", "a-recent-response", "", nil)
		b.await("#s3-rows", "available")
		b.await("#reserves-rows", "b:<img *")
		b.await("#reserves-rows", "3 MiB")
		b.named("nodes")
	})
	b.step("an object with a strange name", func(t *testing.T) {
		b.open("objects")
		b.await("#hottest-keys", "b/=1+1")
		b.await("#hottest-keys", "b/"+strange.Key)
		b.do(chromedp.Click(chromedp.CSS("#hottest-keys a")))
		b.await("#found", "The next read is a hit")
		b.await("#found h2", "b/"+strange.Key)
		b.await("#found tbody", "3 of 3 chunks")
		if n := evaluate[int](b, "document.images.length"); n != 0 {
			t.Errorf("%d images: the name was parsed as HTML", n)
		}
		b.named("objects")
	})
	b.step("prewarm", func(t *testing.T) {
		b.open("warm")
		b.await("#warm-rows", "No tasks yet.")
		b.do(chromedp.SendKeys(chromedp.CSS("#warm-form input"), "<img\r"))
		b.await("#warm-text", "Started: b/<img.")
		b.await("#warm-rows", "complete")
		b.await("#warm-rows", "1 of 1")
		b.named("warm")
	})
	b.step("purge", func(t *testing.T) {
		b.open("purge")
		b.named("purge")
		b.do(chromedp.SendKeys(chromedp.CSS("#purge-name input"), strange.Key+"\r"), chromedp.WaitVisible(chromedp.CSS("#confirm")))
		b.await("#confirm-text", "the object "+strange.Key+" of the bucket b")
		b.do(chromedp.KeyEvent("\r"), chromedp.WaitNotVisible(chromedp.CSS("#confirm"))) // Cancel has the focus
		if b.text("#progress-text") != "" {
			t.Errorf("a cancelled purge runs: %s", b.screen())
		}
		b.do(chromedp.Click(chromedp.CSS("#purge-form button")), chromedp.Click(chromedp.CSS("#confirm button.danger")))
		b.await("#progress-text", "Complete: no node serves the old objects any more.")
		b.await("#progress-rows", "rook-2")
		b.open("objects")
		b.do(chromedp.SendKeys(chromedp.CSS("#lookup input"), strange.Key+"\r"))
		b.await("#found", "The object is not cached")
	})
	b.step("a node that fails", func(t *testing.T) {
		b.open("overview")
		testkit.Must(t, c.Nodes[2].Crash())
		c.Nodes[2] = nil
		b.await("#state", "rook-2: ")
		b.open("nodes")
		b.await("#nodes-rows", "unknown")
	})
	b.do(chromedp.Click(chromedp.CSS("#logout")), chromedp.WaitVisible(chromedp.CSS("#token")))
	if evaluate[int](b, "sessionStorage.length") != 0 {
		t.Error("the token is still stored")
	}
	b.quiet(host, token)
}
