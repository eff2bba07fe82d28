package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
)

// changedBuckets returns files in which the bucket has other contents or other settings for S3,
// or is missing.
func changedBuckets() map[string]file {
	return map[string]file{
		"another S3 bucket": changeBucket(func(b *config.Bucket) { b.S3.Bucket = "other" }),
		"an identity":       changeBucket(func(b *config.Bucket) { b.Identity = "renamed" }),
		"credentials":       signedWith("KEY"),
		"a replica": changeBucket(func(b *config.Bucket) {
			second := config.Replica{Name: "second", Priority: 2, Location: b.S3.Location}
			second.Bucket = "other"
			b.S3.Replicas = []config.Replica{second}
		}),
		"freshness": changeBucket(func(b *config.Bucket) {
			b.Freshness.Default, b.Lists, b.ClientCacheControl = 2*time.Hour, time.Minute, true
		}),
		"removed": func(c *config.Config) error {
			c.Buckets[0].Name, c.Buckets[0].PathPrefix = "elsewhere", "/elsewhere"
			return nil
		},
	}
}

func unchanged(*config.Config) error { return nil }

// TestPurgesRemainValidAcrossReloads purges while the bucket is changed or missing on some
// nodes. The purge applies to everything that the bucket served before and serves again later.
func TestPurgesRemainValidAcrossReloads(t *testing.T) {
	for name, look := range changedBuckets() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newReloading(t, 3, nil)
			keys := []string{"dir/a", "dir/b", "dir/c", "dir/d"} // with different owners
			n := 0
			overwrite := func() {
				n++
				for _, key := range keys {
					c.testCluster.write(key, n)
					c.putAt("other", key, smallBytes)
				}
			}
			for i, scope := range []string{
				`"prefix": "dir/"`, `"keys": ["dir/a", "dir/b", "dir/c", "dir/d"]`, `"tags": ["t"]`, `"soft": false`,
			} {
				overwrite()
				c.purged(0, scope)
				c.give(keys, n, 0, 1, 2)
				absent := fmt.Sprintf("dir/late%d", i)
				for k := range c.Nodes {
					if _, response, _ := c.version(k, absent); response == nil || response.StatusCode != http.StatusNotFound {
						t.Errorf("rook-%d serves a removed bucket", k)
					}
				}
				c.reload(0, look) // the other nodes are reloaded later
				for _, key := range keys {
					c.do(0, http.MethodGet, c.target(0, key), nil) // its contents do not matter
				}
				overwrite()
				c.purged(1+i%2, scope)
				c.give(keys, n, 1, 2)
				c.reload(1, look)
				c.reload(2, look)
				overwrite()
				c.testCluster.write(absent, n)
				c.purgedThrough(i%3, scope, name != "removed")
				for k := range c.Nodes {
					c.reload(k, unchanged)
					c.give(keys, n, k)
				}
				c.give(keys, n, 0, 1, 2)
				if narrow := strings.Contains(scope, "keys") || strings.Contains(scope, "tags"); !narrow || name == "removed" {
					c.give([]string{absent}, n, 0, 1, 2)
				}
			}
		})
	}
}

// TestCachedListsBelongToOneS3Bucket checks that a cached list is not served for another S3
// bucket. When the old S3 bucket is configured again, the list is used again, unless something
// was purged in between.
func TestCachedListsBelongToOneS3Bucket(t *testing.T) {
	kept := changeBucket(func(b *config.Bucket) { b.Lists = 5 * time.Minute })
	swapped := changeBucket(func(b *config.Bucket) { b.S3.Bucket, b.Lists = "other", 5*time.Minute })
	c := newReloading(t, 1, kept)
	lists := func(name, cache string) {
		t.Helper()
		page, response := c.list(0, "list-type=2")
		if got := response.Header.Get("X-Cache"); !slices.Equal(page.keys(), []string{name}) || got != cache {
			t.Errorf("lists %q, %s; want %s, %s", page.keys(), got, name, cache)
		}
	}
	c.putAt(bucket, "one", 1)
	c.putAt("other", "two", 1)
	lists("one", "MISS")
	lists("one", "HIT")
	c.reload(0, swapped)
	lists("two", "MISS")
	lists("two", "HIT")
	c.reload(0, kept)
	lists("one", "HIT")
	c.reload(0, swapped)
	c.purged(0, `"key": "elsewhere"`)
	lists("two", "MISS")
	c.reload(0, kept)
	lists("one", "MISS")
}

// purgedThrough purges through node i. A node without the bucket must refuse the purge; then
// everything is purged instead.
func (r *reloading) purgedThrough(i int, scope string, has bool) {
	r.T.Helper()
	if has {
		r.purged(i, scope)
		return
	}
	status, text, err := r.tryPost(r.T.Context(), r.AdminAddress(i),
		purgePath, fmt.Sprintf(`{"bucket": %q, %s}`, bucket, scope))
	if err != nil || status != http.StatusBadRequest || !strings.Contains(text, "no bucket") {
		r.T.Errorf("a purge in a missing bucket: %d %s (%v)", status, text, err)
	}
	if status := r.testCluster.post(i, purgePath, `{"all": true, "wait": "20s"}`, nil); status != http.StatusOK {
		r.T.Errorf("a purge of everything: %d", status)
	}
}

// give reads each key twice from the nodes and checks that it is version n. The second read is
// a hit.
func (r *reloading) give(keys []string, n int, nodes ...int) {
	r.T.Helper()
	for range 2 {
		for _, i := range nodes {
			for _, key := range keys {
				if got, _, err := r.version(i, key); err != nil || got != n {
					r.T.Errorf("rook-%d serves version %d of %s, want %d (%v)", i, got, key, n, err)
				}
			}
		}
	}
}
