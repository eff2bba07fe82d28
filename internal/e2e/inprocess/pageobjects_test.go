package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestPageFoldersAndPurges browses folders and purges objects in a browser, with the admin token and then as an
// operator who may not list one of the buckets. The nodes' zones are unknown.
func TestPageFoldersAndPurges(t *testing.T) {
	b := newRequestedBrowser(t)
	operators, ann := withOperatorAnn(t)
	c := newCluster(t, 2, operators)
	const folder, name = "<img src=x> #?&/", "a+b %2F\n" + "ä.jpg"
	odd := c.put(folder+name, 1000, s3test.Meta{})
	long := strings.Repeat("long", 60)
	var many []string
	for i := range 230 {
		many = append(many, fmt.Sprintf("%03d", i))
		c.put("many/"+many[i], 1, s3test.Meta{})
	}
	for _, key := range []string{long, "users/ann/diary", "users/bob/diary"} {
		c.put(key, 1, s3test.Meta{})
	}
	for range 4 {
		c.read(0, odd)
	}
	host := c.AdminAddress(1)
	b.login("http://"+host+"/", token)

	b.step("reads before the login are in the charts", func(t *testing.T) {
		testkit.Until(t, "the day has the reads", func() bool { return b.legend("#day-hits-chart")[0] != "–" })
		testkit.Until(t, "the hour has the reads", func() bool { return !slices.Contains(b.legend("#sources-chart"), "–") })
	})
	b.step("every report of savings has its warnings", func(t *testing.T) {
		b.await("#overview-warnings:not([hidden])", "zone")
		b.open("savings")
		b.await("#savings-warnings:not([hidden])", "zone")
	})
	b.step("a large folder comes in pages", func(t *testing.T) {
		b.open("objects")
		b.awaitRows("#folder-rows", "b", "secret")
		b.press("#folder-rows", "b")
		b.awaitRows("#folder-rows", folder, "many/", "users/", long)
		b.named("folders")
		b.fits("folder")
		b.press("#folder-rows", "many/")
		b.awaitRows("#folder-rows", many[:100]...)
		b.press("#objects", "Show more")
		b.awaitRows("#folder-rows", many[:200]...)
		b.press("#objects", "Show more")
		b.awaitRows("#folder-rows", many...)
		if lists := len(c.S3.Queries(bucket)); lists != 4 || strings.Contains(b.text("#objects"), "Show more") {
			t.Errorf("%d lists for 4 pages: %s", lists, b.screen())
		}
		c.read(0, c.put("many/229", 1, s3test.Meta{}))
		c.awaitFetches()
		b.expectScript(`import("/page/folders.js").then((m) => m.reload()).then(() => document.querySelector("#folder-count").innerText)
			.then((text) => text.replace(/ Listed on .*/, ""))`, "Cached: 1 B of 230 B in the objects shown.")
		b.do(chromedp.SendKeys(chromedp.CSS("#lookup input"), "22"))
		b.press("#lookup", "Browse")
		b.awaitRows("#folder-rows", many[220:]...)
	})
	b.step("an object has a link that works after a login", func(t *testing.T) {
		b.press("#folder-path", "b")
		b.press("#folder-rows", folder)
		b.press("#folder-rows", name)
		b.await("#found", "The next read is a hit")
		link := evaluate[string](b, "document.querySelector('#found-actions a').href")
		b.press("header", "Log out")
		b.do(chromedp.Navigate("about:blank"))
		b.login(link, token)
		b.await("#found", "The next read is a hit")
		b.awaitRows("#folder-rows", name)
		if shown := b.text("#found-name"); shown != "b/"+odd.Key || evaluate[int](b, "document.images.length") != 0 {
			t.Errorf("%s shows %q", link, shown)
		}
	})
	b.step("and a purge button", func(t *testing.T) {
		b.await("#folder-count", "Cached: 1,000 B of 1,000 B")
		b.press("#folder-rows", "Purge b/"+odd.Key)
		b.await("#confirm-text", odd.Key)
		b.press("#confirm", "Purge")
		b.await("#objects-purge", "Complete")
		b.await("#found", "The object is not cached")
		b.await("#found-reasons", "purged or evicted")
		b.await("#folder-count", "Cached: 0 B of 1,000 B")
		b.fits("purged")
	})
	b.step("purges and prewarming show their warnings", func(t *testing.T) {
		b.open("warm")
		b.do(chromedp.SendKeys(chromedp.CSS("#warm-form input"), "many/*\r"))
		b.await("#warm-rows", `the prefix "many/*" is taken literally`)
		b.fits("warm")
		b.open("purge")
		b.do(chromedp.SendKeys(chromedp.CSS("#purge-name input"), "many/*\r"))
		b.press("#confirm", "Purge")
		b.await("#progress-text", "Complete")
		b.await("#progress-warnings:not([hidden])", "*")
	})
	b.step("the history has the purges of all nodes", func(t *testing.T) {
		var older []string
		for i := range 18 {
			c.purged(0, fmt.Sprintf(`"tags": ["t%d"]`, i))
			older = slices.Insert(older, 0, fmt.Sprintf("Tag t%d in b", i))
		}
		c.purged(0, `"keys": ["1", "2", "3", "4", "5"], "soft": true, "id": "a/b?c#d"`)
		c.post(0, purgePath, `{"bucket": "secret", "prefix": "users/bob/"}`, nil)
		c.asOperator(ann, 1, http.MethodPost, purgePath+"/b", new(any))
		all := slices.Concat([]string{"Bucket b", "Prefix secret/users/bob/", "Objects b/1, b/2, b/3 and 2 more (marked as stale)"}, older,
			[]string{"Object b/many/* (with a warning)", "Object b/" + odd.Key})
		b.awaitRows("#purges-rows", all[:20]...)
		b.await("#purges-rows tr", "ann")
		b.press("#purge", "Show older purges")
		b.awaitRows("#purges-rows", all...)
		b.press("#purges-rows tr:nth-child(3)", "Progress")
		b.await("#progress-text", "all nodes treat these objects as stale")
		b.named("history")
		b.fits("history")
	})
	b.step("an operator sees only the names that she may list", func(t *testing.T) {
		b.press("header", "Log out")
		b.do(chromedp.SendKeys(chromedp.CSS("#token"), ann+"\r"), chromedp.WaitVisible(chromedp.CSS("#pages")))
		b.await("#purges-rows", "your token may not see the keys")
		b.open("objects")
		b.press("#folder-rows", "secret")
		b.await("#folder-warnings", "do not allow your token to list this prefix")
		b.refused("403")
		b.do(chromedp.SendKeys(chromedp.CSS("#lookup input"), "users/ann/"))
		b.press("#lookup", "Browse")
		b.awaitRows("#folder-rows", "diary")
		if all := evaluate[string](b, "document.body.outerHTML"); strings.Contains(all, "bob") {
			t.Errorf("the page has a hidden name: %s", all)
		}
	})
	b.quiet(host, ann)
}

// TestPageOfUnusualBuckets shows a bucket that does not exist at S3, and one that only "*" stands for.
func TestPageOfUnusualBuckets(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newStoppedCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		everyBucket(cfg, o)
		alone(cfg, o)
		o.CheckBuckets = true
	})
	c.S3.Put(pattern.Object{Bucket: "news", Key: "dir/k", Version: "1", Size: 1}, s3test.Meta{})
	c.startAll()
	b.login("http://"+c.AdminAddress(0)+"/#objects?bucket=b", token)
	b.await("#folder-warnings", "list bucket b at S3")
	b.open("nodes")
	b.await("#s3-rows", "rook-0 cannot read it")
	b.open("objects")
	b.await("#folder-count", "To open another bucket")
	b.replaceText("#lookup input[name=bucket]", "news")
	b.press("#lookup", "Browse")
	b.press("#folder-rows", "dir/")
	b.press("#folder-rows", "k")
	b.await("#found", "The object is not cached")
}
