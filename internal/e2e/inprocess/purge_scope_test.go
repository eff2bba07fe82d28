package inprocess

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// twin is another route to the S3 bucket of b.
const twin = "twin"

// similarNames are names that a component on the way could confuse.
var similarNames = []string{
	"a b", "a+b", "a%20b", "a%2Bb", "a%2520b", "a/b", "a%2Fb", "a%2fb", "a//b", "a/b/", "./a/b", "c/../a/b", "A/b",
	"\u00e9", "e\u0301", "\u00c9", "%C3%A9", "ключ", "a?b", "a?versionId=1",
	"a#b", "a&b=c", "a;b", `a\b`, `a"b`, "a\tb", "\U0001F426", "\ufffd", "*",
}

// at returns the URL of a name under a route at node i.
func (c *testCluster) at(i int, route, key string) *url.URL {
	u := c.target(i, key)
	return web.URL(c.T, strings.Replace(u.String(), "/"+bucket+"/", "/"+route+"/", 1))
}

// purgeWays are the ways to purge one object. Each purges a name in b, and under the other routes to the S3
// bucket.
var purgeWays = map[string]func(c *testCluster, i int, key string){
	"JSON": func(c *testCluster, i int, key string) {
		text, err := json.Marshal(key)
		testkit.Must(c.T, err)
		c.purged(i, `"key": `+string(text))
	},
	"short form": func(c *testCluster, i int, key string) {
		var p admin.Purge
		if status := c.post(i, purgePath+c.at(i, bucket, key).EscapedPath()+"?wait=20s", "", &p); status != http.StatusOK || !p.Complete {
			c.T.Errorf("%q: %d %+v", key, status, p)
		}
	},
	"event": func(c *testCluster, i int, key string) {
		var done admin.Events
		body := fmt.Sprintf(`{"Records":[{"eventName":"ObjectCreated:Put","s3":{"bucket":{"name":%q},"object":{"key":%q}}}]}`,
			bucket, url.QueryEscape(key))
		if status := c.post(i, "/admin/events/s3", body, &done); status != http.StatusOK || done.Purged != 1 || len(done.IDs) != 1 {
			c.T.Fatalf("%q: %d %+v", key, status, done)
		}
		c.completes((i+1)%len(c.Nodes), done.IDs[0])
	},
}

// TestPurgeAffectsOnlyTheExactName purges one name in every way. No similar name is fetched
// again. Each way purges the name under every route to the S3 bucket, and their cached lists
// too. An event of S3 also purges the other readings of its key.
func TestPurgeAffectsOnlyTheExactName(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets[0].Lists = 5 * time.Minute
		testkit.Must(t, addBucket(twin, bucket)(cfg))
	})
	shown := map[string]map[string]int{bucket: {}, twin: {}} // the version by route and name
	for _, key := range similarNames {
		c.write(key, 1)
		shown[bucket][key], shown[twin][key] = 1, 1
	}
	for i := range c.Nodes {
		c.show(i, shown)
	}
	n, routes := 1, []string{bucket, twin}
	for way, purge := range purgeWays {
		for i, key := range similarNames {
			for _, route := range routes {
				c.cacheWithList(i%3, route, key, shown[bucket][key])
			}
			n++
			c.write(key, n)
			purge(c, i%3, key)
			for _, route := range routes {
				shown[route][key] = n
			}
			c.show((i+2)%3, shown) // before the lists, which would also invalidate the old version
			for _, route := range routes {
				c.lists(i%3, route, key, n)
			}
			if t.Failed() {
				t.Fatalf("after a purge of %q by %s", key, way)
			}
		}
	}
}

// show checks that node i serves all versions in shown.
func (c *testCluster) show(i int, shown map[string]map[string]int) {
	c.T.Helper()
	for route, names := range shown {
		for key, want := range names {
			response, err := c.send(c.T.Context(), i, http.MethodGet, c.at(i, route, key), nil)
			testkit.Must(c.T, err)
			n, err := versionOf(key, response)
			response.Body.Close()
			if err != nil || n != want {
				c.T.Errorf("rook-%d serves version %d of %q under %s, want %d (%v)", i, n, key, route, want, err)
			}
		}
	}
}

// cacheWithList caches version n of a name, and a list with it.
func (c *testCluster) cacheWithList(i int, route, key string, n int) {
	c.T.Helper()
	c.lists(i, route, key, n)
	c.show(i, map[string]map[string]int{route: {key: n}}) // if this finds a new version, the list is purged
	c.lists(i, route, key, n)
}

// lists checks that the list under a route at node i has version n of a name. The list has no other name, so it
// cannot invalidate another object.
func (c *testCluster) lists(i int, route, key string, n int) {
	c.T.Helper()
	u := c.at(i, route, "")
	u.RawQuery = "list-type=2&encoding-type=url&max-keys=1&prefix=" + url.QueryEscape(key)
	text := c.do(i, http.MethodGet, u, nil).Text()
	var page listed
	if err := xml.Unmarshal([]byte(text), &page); err != nil {
		c.T.Fatalf("%v in %s", err, text)
	}
	want := s3test.ETag(pattern.Object{Bucket: bucket, Key: key, Version: fmt.Sprint(n), Size: smallBytes})
	for _, one := range page.Contents {
		if name, err := url.QueryUnescape(one.Key); err == nil && name == key && one.ETag == want {
			return
		}
	}
	c.T.Errorf("rook-%d does not list version %d of %q under %s", i, n, key, route)
}

// TestPurgeCoversAllVersionsAndParts checks that purging an object also purges its cached
// versions and parts.
func TestPurgeCoversAllVersionsAndParts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, longLeases)
	const key = "m"
	upload := func(n int, first int64) {
		c.S3.Put(pattern.Object{Bucket: bucket, Key: key, Version: fmt.Sprint(n), Size: smallBytes}, s3test.Meta{
			VersionID: fmt.Sprintf("v%d",
				n), Parts: []int64{first, smallBytes - first}, Header: http.Header{"X-Amz-Meta-Version": {fmt.Sprint(n)}},
		})
	}
	type look struct{ query, version, contentRange string }
	see := func(looks ...look) {
		t.Helper()
		for range 2 {
			for i := range c.Nodes {
				for _, l := range looks {
					u := c.target(i, key)
					u.RawQuery = l.query
					response := c.do(i, http.MethodGet, u, nil)
					v, r := response.Header.Get("X-Amz-Meta-Version"), response.Header.Get("Content-Range")
					if v != l.version || r != l.contentRange {
						t.Errorf("rook-%d: ?%s is version %s, %q, want %+v (%s)", i, l.query, v, r, l, response)
					}
				}
			}
		}
	}
	upload(1, 400)
	before := []look{
		{"", "1", ""},
		{"versionId=v1", "1", ""},
		{"partNumber=2", "1", "bytes 400-999/1000"},
		{"versionId=v1&partNumber=1", "1", "bytes 0-399/1000"},
	}
	see(before...)
	c.S3.Forget()
	upload(2, 700)
	see(before...)
	c.requests(key, 0, 0)
	for i, scope := range []string{`"key": "m"`, `"prefix": "m"`, `"soft": false`} {
		c.S3.Forget()
		c.purged(i, scope)
		see(look{"", "2", ""}, look{"partNumber=2", "2", "bytes 700-999/1000"}, before[1], before[3])
		if heads, gets := c.S3.Count(http.MethodHead, bucket, key), c.S3.Count(http.MethodGet, bucket, key); heads+gets != 4 {
			t.Errorf("%s: %d HEADs and %d GETs, want one for each of the version, the old one and a part of each", scope, heads, gets)
		}
	}
}

// TestPurgeByTagReadsEachTagHeader checks that tags are read from each configured header of S3.
// Clients do not receive these headers.
func TestPurgeByTagReadsEachTagHeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, longLeases)
	tagged := map[string]http.Header{
		"meta": {"X-Amz-Meta-Cache-Tag": {"a,t"}}, "surrogate": {"Surrogate-Key": {"a t"}},
		"tag": {"Cache-Tag": {"a", "t"}}, "none": {"X-Amz-Meta-Tag": {"t"}},
	}
	write := func(n int) {
		for key, header := range tagged {
			header.Set("X-Amz-Meta-Version", fmt.Sprint(n))
			c.S3.Put(pattern.Object{Bucket: bucket, Key: key, Version: fmt.Sprint(n), Size: smallBytes}, s3test.Meta{Header: header})
		}
	}
	write(1)
	for key := range tagged {
		c.checkVersion(key, 1)
	}
	write(2)
	c.purged(1, `"tags": ["t"]`)
	for key := range tagged {
		want := 2
		if key == "none" {
			want = 1
		}
		c.checkVersion(key, want)
	}
}
