package inprocess

import (
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// markup is a name that the page must show as text.
const markup = "<img src=x>"

// withTeams adds a client whose name is markup, a price of nodes, another bucket, and named tokens for the bucket b.
func withTeams(cfg *config.Config, _ *run.Options) {
	a := &cfg.Buckets[0].Auth
	a.Enabled, a.Public = true, true
	a.SigV4 = []config.SigV4Key{{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Subject: markup}}
	cfg.Prices.NodePerHour = 0.1
	other := cfg.Buckets[0]
	other.Name, other.PathPrefix = "other", "/other"
	cfg.Buckets = append(cfg.Buckets, other)
	cfg.Admin.Tokens = []config.AdminToken{
		{Name: "team", Token: "team-secret", Actions: []string{"view", "purge"}, Buckets: []string{bucket}},
		{Name: "viewer", Token: "view-secret", Actions: []string{"view"}, Buckets: []string{bucket}},
		{Name: "ci", Token: "ci-secret", Actions: []string{"purge"}, Buckets: []string{bucket}},
	}
}

// queries returns the parameters of each request that the page has sent to a path.
func (b *browser) queries(path string) (all []url.Values) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.requests {
		if u, err := url.Parse(r); err == nil && u.Path == path {
			all = append(all, u.Query())
		}
	}
	return all
}

// expectNoPolls checks that the page does not poll for requests between its next two refreshes.
func (b *browser) expectNoPolls() {
	b.t.Helper()
	pollsAtRefresh := func() int {
		before := len(b.queries("/admin/nodes"))
		testkit.Until(b.t, "the page refreshes", func() bool { return len(b.queries("/admin/nodes")) > before })
		return len(b.queries("/admin/tail"))
	}
	if before, after := pollsAtRefresh(), pollsAtRefresh(); after != before {
		b.t.Errorf("got %d polls, want none", after-before)
	}
}

// watch opens the requests with a filter, and waits until the page has used it and shows a state.
func (b *browser) watch(filter, state string) {
	b.t.Helper()
	b.visit("requests?" + filter)
	b.await("#requests-state", state)
}

func (b *browser) groupByClient() {
	b.t.Helper()
	b.do(chromedp.SendKeys(chromedp.CSS("#savings-form [name=by]"), "C"))
	b.await("#savings-apportioned:not([hidden])", "The cost is apportioned")
}

// TestPageOfRequests watches the requests of two nodes, with a token that may only view.
func TestPageOfRequests(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, withTeams)
	o := c.put(markup, 1000, s3test.Meta{})
	host := c.AdminAddress(0)
	b.login("http://"+host+"/#requests", "view-secret")
	b.await("#requests-state", "Watching")

	b.step("a line says who and why", func(t *testing.T) {
		c.sendSigned(http.MethodGet, 1, o, nil)
		for _, text := range []string{"GET b/" + markup, "rook-1", "uncached", "1,000 B"} {
			b.await("#requests-rows", text)
		}
		b.await("#requests-rows td[data-label=Client]", markup)
		const isOneLine = `String(document.querySelector("#requests-rows tr").offsetHeight < 40)`
		b.do(chromedp.EmulateViewport(1200, 900))
		b.expectScript(isOneLine, "true")
		b.do(chromedp.Click(chromedp.CSS("#requests-rows tr")))
		b.expectScript(isOneLine, "false")
		b.await("#requests-rows td[data-label=Took] .hint", " ms")
	})
	b.step("a paused page does not poll", func(t *testing.T) {
		b.press("#requests", "Pause")
		b.expectNoPolls()
		b.press("#requests", "Resume")
	})
	b.step("the form sends every filter", func(t *testing.T) {
		fields := map[string]string{"bucket": "b", "prefix": "a ", "client": "c", "status": "403, 5xx", "slower_than": "1 s"}
		for name, text := range fields {
			b.do(chromedp.SendKeys(chromedp.CSS("#requests [name="+name+"]"), text))
		}
		b.do(chromedp.Click(chromedp.CSS("#requests [name=misses]")))
		b.press("#requests", "Watch")
		b.await("#requests-rows", "No requests yet")
		b.await("#requests-state", "Watching")
		polls := b.queries("/admin/tail")
		want := "bucket=b&client=c&misses=true&prefix=a+&slower_than=1s&status=403%2C5xx&viewer=" + polls[1].Get("viewer")
		if got := polls[len(polls)-1]; got.Encode() != want || got.Get("viewer") == "" {
			t.Errorf("got the poll %s, want %s with a viewer", got.Encode(), want)
		}
	})
	b.step("an invalid filter stops the watch", func(t *testing.T) {
		b.watch("status=bad", "Stopped")
		b.await("#requests-warnings", "such as 403,5xx")
		b.refused("400")
	})
	b.step("a link has a filter", func(t *testing.T) {
		b.watch("status=4xx", "Watching")
		c.read(0, o)
		c.expectStatus(404, 0, "GET", "missing", "", nil)
		b.awaitRows("#requests-rows", "GET b/missing")
		c.S3.Everything(&s3test.Stub{Status: 403, Code: "AccessDenied"})
		c.expectStatus(403, 1, "GET", "sealed", "", nil)
		b.awaitRows("#requests-rows", "GET b/sealed", "GET b/missing")
		b.await("#requests-rows", "S3: AccessDenied")
	})
	b.step("lost lines and gaps are reported", func(t *testing.T) {
		b.expectScript(`import("/page/requests.js").then(({Watch}) => {
			const watch = new Watch({});
			const lines = Array.from({length: 203}, (_, key) => ({time: 0, node: "x", method: "GET", bucket: "b", key}));
			watch.add({lines, lost: 10, began: ["x", "y"], missing: []});
			watch.add({lines: lines.slice(0, 1), lost: 1, began: ["y"], missing: []});
			return [watch.rows.length, watch.rows[1].cells[0].textContent, ...watch.warnings()].join("|").replace(/ from before.*/, "");
		})`, "200|GET b/202|Lines lost because they came too fast: 14. Use a narrower filter.|Lines of y")
		testkit.Must(t, c.Nodes[1].Crash())
		c.Nodes[1] = nil
		b.await("#requests-warnings", "The requests of rook-1 are missing")
		b.named("requests")
		b.fits("requests")
	})
	b.step("other pages do not poll", func(t *testing.T) {
		b.open("nodes")
		b.expectNoPolls()
	})
	b.quiet(host, "view-secret")
}

// TestPageOfAViewer opens the other pages with a token that may only view.
func TestPageOfAViewer(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, withTeams)
	o := c.put("read", 2048, s3test.Meta{})
	c.put("unread", 1024, s3test.Meta{})
	c.sendSigned(http.MethodGet, 1, o, nil)
	c.awaitFetches()
	c.read(0, o)
	host := c.AdminAddress(0)
	b.login("http://"+host+"/", "view-secret")
	b.await("#saving-amount", "$")

	b.step("savings by client", func(t *testing.T) {
		b.open("savings")
		b.groupByClient()
		b.await("#savings-rows", markup)
		b.await("#savings-rows", "Anonymous clients\t1\t0\t2 KiB\t0")
		b.await("#whatif-rows td[data-label='After nodes']", "-$")
		b.fits("clients")
		_, rows := b.export("Export by client (CSV)")
		if !slices.ContainsFunc(rows, func(row map[string]string) bool { return row["client"] == markup }) {
			t.Errorf("got the rows %v, want one for %s", rows, markup)
		}
	})
	b.step("each node has its own rates", func(t *testing.T) {
		c.read(0, o)
		b.open("nodes")
		b.await("#nodes-rows tr:last-child", "held\t0\t0 B")
		testkit.Until(t, "the first node has sent bytes", func() bool {
			return !slices.Contains([]string{"0 B", "unknown", "…"}, b.text("#nodes-rows td[data-label='Sent/s']"))
		})
		b.expectScript(`import("/page/traffic.js?rates").then((m) => {
			const node = (name, hot, sent_bytes) => ({name, status: {traffic: {hot, origin: 0, other: 0, sent_bytes}}});
			const now = Date.now;
			Date.now = () => 1000;
			m.record([node("busy", 10, 100), node("restarted", 50, 500)]);
			Date.now = () => 3000;
			m.record([node("busy", 20, 300), node("restarted", 2, 8), node("new", 1, 1)]);
			Date.now = now;
			return JSON.stringify(["busy", "restarted", "new"].map(m.ratesOf));
		})`, `[{"requests":5,"bytes":100},{"requests":1,"bytes":4},null]`)
	})
	b.step("a folder shows what is cached", func(t *testing.T) {
		b.open("objects")
		b.press("#folder-rows", "b")
		b.await("#folder-rows", "read\t2 KiB\tall")
		b.await("#folder-rows", "unread\t1 KiB\tnone")
		b.await("#folder-count", "Cached: 2 KiB of 3 KiB")
	})
	b.step("only the token's actions and buckets are offered", func(t *testing.T) {
		b.await("#holder", "Token viewer")
		b.fits("viewer")
		for _, page := range []string{"objects", "warm", "purge"} {
			b.open(page)
			b.expectScript(offered, "")
		}
		b.expectScript(`[...new Set(Array.from(document.querySelectorAll("select.buckets option"), (o) => o.value))].join()`, "b,")
	})
	b.step("the history names a token", func(t *testing.T) {
		c.asOperator("ci-secret", 0, http.MethodPost, purgePath+"/b", new(any))
		b.open("purge")
		b.await("#purges-rows", "token ci")
	})
	b.quiet(host, "view-secret")
}

// offered is a script that returns what the open page offers of the actions that need a right.
const offered = `Array.from(document.querySelectorAll("[data-needs]"))
	.filter((e) => e.checkVisibility()).map((e) => e.dataset.needs).join()`

func TestPageOfATeam(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, withTeams)
	b.login("http://"+c.AdminAddress(0)+"/#purge", "team-secret")
	b.await("#holder", "Token team")
	b.expectScript(offered, "purge") // but not of everything
	b.fits("team")
	b.open("warm")
	b.expectScript(offered, "")
}

// TestPageOfZones prewarms and checks a cluster whose three zones cache objects separately.
func TestPageOfZones(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newZones(t, "zone")
	model := c.put("model", 1024, s3test.Meta{})
	host := c.AdminAddress(0)
	b.login("http://"+host+"/#warm", token)
	b.await("#warm-rows", "No tasks yet")
	b.press("#warm-form", "Start")
	b.await("#warm-rows tr", "complete\nZones left out: z1, z2")
	b.do(chromedp.Click(chromedp.CSS("#warm-form [name=zones]")))
	b.press("#warm-form", "Check")
	for _, text := range []string{"Check of b/", "2 not cached; 1 KiB in the cache", "z0: all cached", "z2: 1 not cached"} {
		b.await("#warm-rows tr", text)
	}
	b.await("#warm-errors", "b/model")
	b.press("#warm-form", "Start")
	b.await("#warm-rows tr", "z0: complete\nz1: complete\nz2: complete")
	b.press("#warm-form", "Check")
	b.await("#warm-rows tr", "all cached; 3 KiB in the cache")
	b.await("#warm-errors", "No errors")
	b.named("zones")
	b.fits("zones")
	c.read(0, model)
	b.open("savings")
	b.awaitRows("#spreads-rows", "cluster", "zone, as today", "auto")
	b.fits("spreads")
	b.quiet(host, token)
}
