package inprocess

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// newPrefetching returns a cluster that has listed 900 objects.
func newPrefetching(t *testing.T, nodes int) (c *testCluster, objects []pattern.Object) {
	c = newCluster(t, nodes, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets[0].Prefetch = true
	})
	for i := range 900 {
		objects = append(objects, c.put(fmt.Sprintf("f/%04d", 7*i), 1000, s3test.Meta{}))
	}
	c.list(0, "list-type=2&prefix=f/")
	return c, objects
}

// Tools such as s5cmd read every object by a range, and are often ahead of the guesses.
func TestAGuessUsesWhatARangeHasFetched(t *testing.T) {
	c, objects := newPrefetching(t, 1)
	var readers sync.WaitGroup
	for first := range 16 {
		readers.Go(func() {
			for i := first; i < 320; i += 16 {
				c.do(0, http.MethodGet, c.target(0, objects[i].Key), http.Header{"Range": {"bytes=0-52428799"}})
			}
		})
	}
	readers.Wait()
	for _, o := range objects[:320] {
		c.requests(o.Key, 0, 1)
	}
}

// isGuessedSoon waits about a second for S3 to answer a request for a key. A fast reader is ahead of its guesses.
func isGuessedSoon(c *testCluster, key string) bool {
	tick := time.Tick(10 * time.Millisecond)
	for range 100 {
		if slices.ContainsFunc(c.S3.Requests(), func(r s3test.Request) bool { return r.Key == key && r.Done }) {
			return true
		}
		<-tick
	}
	return false
}

func TestAGuessLeavesNo404(t *testing.T) {
	c, objects := newPrefetching(t, 1)
	for some := range slices.Chunk(objects, 30) { // a machine that stalls for seconds needs another run
		gone := some[29]
		c.S3.Delete(bucket, gone.Key)
		for _, o := range some[:29] {
			c.read(0, o)
		}
		if isGuessedSoon(c, gone.Key) {
			c.S3.Put(gone, s3test.Meta{})
			testkit.Until(t, "the new object is served long before a 404 would expire", func() bool {
				return c.do(0, http.MethodGet, c.target(0, gone.Key), nil).Status == http.StatusOK
			})
			return
		}
	}
	t.Error("no deleted object was guessed, want one")
}

// TestPrefetchAcrossNodes reads until S3 gets a request that no client has sent, because a busy machine may need more
// than four reads for that.
func TestPrefetchAcrossNodes(t *testing.T) {
	c, objects := newPrefetching(t, 3)
	causes := func() map[string]uint64 {
		var v admin.Why
		c.getAdmin(0, "/admin/savings/why", &v)
		all := map[string]uint64{}
		for _, row := range v.Total {
			all[row.Cause] = row.Requests
		}
		return all
	}
	next := 0
	for ; causes()["prefetch"] == 0 || c.S3.Count(http.MethodGet, bucket, objects[next].Key) == 0; next++ {
		if next == len(objects)-1 {
			t.Fatalf("the causes are %v, want used guesses", causes())
		}
		c.read(next%3, objects[next])
	}
	for _, o := range objects[:next] {
		c.requests(o.Key, 0, 1)
	}
	testkit.Until(t, "the unread guess is in the bill", func() bool { return causes()["prefetch_wasted"] > 0 })
	if saved := c.savings(0, "").Total.Cost.Saved; saved > 0 {
		t.Errorf("first reads have saved %v, want nothing", saved)
	}
	replaced := objects[next]
	replaced.Version += "2"
	c.S3.Put(replaced, s3test.Meta{})
	c.purged(1, `"prefix": "f/"`)
	c.read(2, replaced)
}

// The nodes know no names at first, so they list the folder themselves. The test reads until S3 gets a revalidation
// that no client has caused, because a busy machine may need more reads for that.
func TestExpiredObjectsAreRevalidatedAhead(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets[0].Prefetch, cfg.Buckets[0].Freshness.StaleWhileRevalidate = true, 0
	})
	var objects []pattern.Object
	for i := range 100 {
		objects = append(objects, c.put(fmt.Sprintf("f/%03d", i), 1000, s3test.Meta{}))
	}
	for i, k := range rand.New(rand.NewPCG(1, 1)).Perm(len(objects)) {
		c.read(i%3, objects[k])
	}
	c.awaitAge(4 * time.Second) // the first reads no longer count as recent
	c.purged(0, `"prefix": "f/", "soft": true`)
	c.S3.Forget()
	isRevalidated := func(o pattern.Object) bool { return c.S3.Count(http.MethodHead, bucket, o.Key) > 0 }
	next := 0
	for ; !isRevalidated(objects[next]); next++ {
		if next == len(objects)-1 {
			t.Fatal("no object was revalidated before its read, want some")
		}
		c.read(next%3, objects[next])
		c.awaitAge(20 * time.Millisecond) // a fast reader is ahead of its guesses
	}
	c.read(0, objects[next])
	for _, o := range objects[:next+1] {
		c.requests(o.Key, 1, 0)
	}
}
