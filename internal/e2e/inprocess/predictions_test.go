package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// wantPrediction checks that node 0 predicts a client's read, and returns the X-Cache. A client other than "http" is
// an encoding.
func (c *testCluster) wantPrediction(when, key, client string) string {
	c.T.Helper()
	_, v := c.explained(0, key)
	i := slices.IndexFunc(v.NextReads, func(r admin.NextRead) bool { return string(r.Client) == client })
	plain := web.Client{T: c.T, Via: c.Client.Do} // unlike c.do, it requests no checksums
	got := plain.Do(http.MethodGet, c.target(0, key).String(), web.Header("Accept-Encoding", client)).Header.Get("X-Cache")
	if i < 0 || v.NextReads[i].XCache != got {
		c.T.Errorf("%s %s: a read by %s got %s after %+v", key, when, client, got, v)
	}
	c.awaitFetches()
	return got
}

func TestCompressedReadsAreAsPredicted(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, freshness := range map[string]object.Freshness{"a TTL": {Default: time.Hour}, "no TTL": {}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
				longLeases(cfg, o)
				withCompression(cfg, o)
				cfg.Buckets[0].Freshness = freshness
			})
			for key, text := range map[string]string{"page.html": compressible, "no-extension": compressible, "small.txt": "text"} {
				put := func(text string) {
					c.put(key, int64(len(text)), s3test.Meta{Text: text, Header: web.Fields("Content-Type", "text/html")})
				}
				expire := func() { c.purged(0, fmt.Sprintf(`"key": %q, "soft": true`, key)) }
				put(text)
				c.wantPrediction("at first", key, "http")
				if got := c.wantPrediction("with only the object cached", key, "gzip"); got != "MISS" {
					t.Errorf("%s: got %s for the first compressed read, want MISS", key, got)
				}
				c.wantPrediction("with the encoding cached", key, "gzip")
				c.wantPrediction("with another encoding cached", key, "br")
				expire()
				c.wantPrediction("when stale", key, "gzip")
				c.wantPrediction("when only the encoding is stale", key, "br")
				put(text + "more")
				expire()
				c.wantPrediction("when replaced", key, "gzip")
				c.wantPrediction("when only the encoding is old", key, "br")
			}
		})
	}
}

// cacheFirstExtent caches the first of an object's two extents. Its owner also has the second one if isOneOwner.
func (c *testCluster) cacheFirstExtent(isOneOwner bool) pattern.Object {
	c.T.Helper()
	for i := 0; ; i++ {
		key := fmt.Sprint("large", i)
		first, _ := c.owner(key, 0)
		if second, _ := c.owner(key, object.ExtentBytes); (first == second) == isOneOwner {
			o := c.put(key, object.ExtentBytes+mib, s3test.Meta{})
			_, err := c.fetch(0, o, 0, object.ExtentBytes)
			testkit.Must(c.T, err)
			c.awaitFetches()
			return o
		}
	}
}

func TestReadsOfAPartlyCachedLargeObjectAreAsPredicted(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 2, longLeases)
	for isOneOwner, want := range map[bool]string{true: "MISS", false: "HIT"} {
		o := c.cacheFirstExtent(isOneOwner)
		if _, v := c.explained(0, o.Key); v.Cached || strings.Contains(v.NextReads[1].Text, "missing bytes") == isOneOwner {
			t.Errorf("with one owner: %t: got %+v, want an incomplete object, and a note beside a hit", isOneOwner, v)
		}
		if got := c.wantPrediction("with its first extent cached", o.Key, "http"); got != want {
			t.Errorf("with one owner: %t: got %s, want %s", isOneOwner, got, want)
		}
	}
}
