package inprocess

import (
	"net/http"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit/s3test"
)

func TestPageOfAnObjectThatHasChangedAtS3(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, longLeases)
	b.login("http://"+c.AdminAddress(0)+"/", token)
	for _, folder := range []string{"direct/", "browsed/"} {
		c.read(0, c.put(folder+"k", 1000, s3test.Meta{}))
		c.awaitFetches()
		c.put(folder+"k", 2000, s3test.Meta{})
		if folder == "browsed/" {
			b.visit("objects?bucket=b&prefix=" + folder)
			b.await("#folder-rows", "k\t2 KiB\tnone")
		}
		b.lookUp(folder + "k")
		b.await("#found-warnings", "The object has changed at S3")
		b.await("#found-text", "The object is not cached")
		b.await("#found-reasons", "The next read is a miss")
		b.await("#folder-rows", "k\t2 KiB\tnone")
		b.lacks("#found-details", "ETag", "chunks")
		b.fits("changed")
		c.do(0, http.MethodGet, c.target(0, folder+"k"), nil).HasFields(t, "X-Cache", "MISS")
	}
}

func TestPagePredictsCompressedAndLargeReads(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		withCompression(cfg, o)
	})
	c.putText("page.html", "text/html")
	c.wantCoding(0, "page.html", "200 gzip varies", "Accept-Encoding", "gzip")
	large := c.cacheFirstExtent(false)
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.lookUp("page.html")
	b.await("#found-reasons", "with Accept-Encoding: gzip is a hit")
	b.await("#found-reasons", "with Accept-Encoding: br is a miss")
	b.fits("compressed")
	b.lookUp(large.Key)
	b.await("#found-reasons", "is a hit for its first part, which X-Cache describes")
}
