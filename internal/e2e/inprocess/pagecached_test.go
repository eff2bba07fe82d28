package inprocess

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// lookUp opens an object of the bucket b, and waits until the page has the node's explanation.
func (b *browser) lookUp(name string) {
	b.t.Helper()
	b.visit("objects?" + url.Values{"bucket": {bucket}, "name": {name}}.Encode())
	b.await("#found-reasons", "The next read")
}

// purgeName confirms the purge form with a name, and waits until the purge is complete.
func (b *browser) purgeName(name string) {
	b.t.Helper()
	b.replaceText("#purge-name input", name+"\r")
	b.await("#confirm-text", name)
	b.press("#confirm", "Purge")
	b.await("#purges-rows tr", name)
	b.await("#progress-text", "Complete")
}

// TestPagePredictsTheNextRead compares an object's card with the read that follows it, and with the object's row.
func TestPagePredictsTheNextRead(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, longLeases)
	wantRead := func(t *testing.T, key, outcome string) {
		t.Helper()
		c.in(t).do(0, http.MethodGet, c.target(0, key), nil).HasFields(t, "X-Cache", outcome)
	}
	b.login("http://"+c.AdminAddress(0)+"/", token)

	b.step("HEADs and a range do not cache the bytes", func(t *testing.T) {
		for key, size := range map[string]int64{"heads": 1000, "range": 3 * mib} {
			o := c.put(key, size, s3test.Meta{})
			c.expectStatus(200, 0, "HEAD", key, "", nil)
			if key == "range" {
				_, err := c.fetch(0, o, 10, 20)
				testkit.Must(t, err)
			}
			c.expectStatus(200, 0, "HEAD", key, "", nil)
			c.awaitFetches()
			b.lookUp(key)
			b.await("#found-text", "some or all of its bytes are not")
			b.await("#found-reasons", "The next read is a miss")
			b.lacks("#found", "whole object", "is a hit")
		}
		b.fits("incomplete")
		wantRead(t, "heads", "MISS")
	})
	b.step("a cached 404 is shown", func(t *testing.T) {
		c.expectStatus(404, 0, "GET", "nothing", "", nil)
		b.lookUp("nothing")
		b.await("#found-text", "S3's response 404 is cached")
		b.await("#found-reasons", "The next read gets 404 from the cache")
		b.fits("absent")
		wantRead(t, "nothing", "HIT")
	})
	b.step("an object's row agrees with its card", func(t *testing.T) {
		o := c.put("dir/k", 1000, s3test.Meta{})
		b.lookUp(o.Key)
		b.await("#folder-rows", "k\t1,000 B\tnone")
		c.read(0, o)
		c.awaitFetches()
		b.press("#lookup", "Look up")
		b.await("#found-reasons", "The next read is a hit")
		b.await("#folder-rows", "k\t1,000 B\tall")
		if n := evaluate[int](b, `document.querySelectorAll("#found-reasons li").length`); n != 1 {
			t.Errorf("got %d findings, want one prediction", n)
		}
		wantRead(t, o.Key, "HIT")
	})
}

// TestPageOfAFolderWhileANodeHangs opens a folder with one cached object of each node.
func TestPageOfAFolderWhileANodeHangs(t *testing.T) {
	b := newRequestedBrowser(t)
	c, network := newFaultyCluster(t, 2, 1, longLeases)
	own, other := c.ownedKey(0, bucket), c.ownedKey(1, bucket)
	c.read(0, c.put(own, 1000, s3test.Meta{}))
	c.read(1, c.put(other, 1000, s3test.Meta{}))
	c.awaitFetches()
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.await("#state", "All nodes are healthy")
	network.hang()
	b.visit("objects?bucket=b")
	b.await("#folder-rows", other+"\t1,000 B\tunknown")
	b.await("#folder-rows", own+"\t1,000 B\tall")
	b.await("#folder-warnings", "rook-1 did not answer")
	b.await("#hottest-notice", "the node has not responded in time")
	b.lacks("#objects", "context deadline exceeded")
	b.fits("unknown")
}

// TestPageWarnsAsTheCommandsDo prewarms and purges names that have no effect.
func TestPageWarnsAsTheCommandsDo(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, longLeases)
	c.put("img/a", 1000, s3test.Meta{})
	c.put("img/unstored", 1000, withHeader("Cache-Control", "no-store"))
	b.login("http://"+c.AdminAddress(0)+"/#warm", token)
	b.await("#warm-rows", "No tasks yet")

	b.step("prewarming", func(t *testing.T) {
		b.replaceText("#warm-form [name=prefix]", "img/\r")
		b.await("#warm-rows tr", "1 of 2 objects may not be cached")
		b.replaceText("#warm-form [name=prefix]", "imgs/\r")
		b.await("#warm-rows tr", `no name in the bucket begins with "imgs/"`)
		b.fits("warm-warnings")
	})
	b.step("purges", func(t *testing.T) {
		b.open("purge")
		for _, mistake := range []struct{ name, warning string }{
			{" img/a", `has blanks around it: did you mean the key "img/a"?`},
			{"img/", `did you mean the prefix "img/"?`},
			{"img/a ", `has blanks around it: did you mean the key "img/a"?`},
			{"`a` ", "did you mean the key \"`a`\"?"},
		} {
			b.purgeName(mistake.name)
			b.await("#progress-warnings", mistake.warning)
			b.await("#progress-text", "The objects that you meant may still be cached.")
		}
		b.fits("purge-warnings")
	})
	b.step("looking up", func(t *testing.T) {
		b.lookUp("img/a ")
		b.await("#found-warnings", "has blanks around it")
		b.fits("lookup-warnings")
		b.replaceText("#lookup [name=name]", "img/\r")
		b.do(chromedp.WaitNotVisible(chromedp.CSS("#found")))
		b.awaitRows("#folder-rows", "a", "unstored")
	})
}

// TestPageOfABucketBehindTheWildcard prewarms and purges a bucket that only "*" stands for.
func TestPageOfABucketBehindTheWildcard(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, everyBucket)
	c.S3.Put(pattern.Object{Bucket: "news", Key: "k", Version: "1", Size: 1}, s3test.Meta{})
	b.login("http://"+c.AdminAddress(0)+"/#warm", token)
	b.replaceText("#warm-form input[name=bucket]", "news\r")
	b.await("#warm-rows", "news/\t\ncomplete")
	b.visit("objects?bucket=news")
	b.await("#folder-rows", "k\t1 B\tall")
	b.open("purge")
	b.replaceText("#purge-form input[name=bucket]", "news")
	b.purgeName("k")
	b.named("wildcard")
	b.fits("wildcard")
	b.visit("objects?bucket=news")
	b.await("#folder-rows", "k\t1 B\tnone")
}
