package inprocess

import (
	"fmt"
	"net/http"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestPrefetchAcrossNodes reads until S3 gets a request that no client has sent, because a busy machine may need more
// than four reads for that.
func TestPrefetchAcrossNodes(t *testing.T) {
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		cfg.Buckets[0].Prefetch = true
	})
	var objects []pattern.Object
	for i := range 900 {
		objects = append(objects, c.put(fmt.Sprintf("f/%04d", 7*i), 1000, s3test.Meta{}))
	}
	c.list(0, "list-type=2&prefix=f/")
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
	for ; causes()["prefetch"] == 0 || c.s3.Count(http.MethodGet, bucket, objects[next].Key) == 0; next++ {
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
	c.s3.Put(replaced, s3test.Meta{})
	c.purged(1, `"prefix": "f/"`)
	c.read(2, replaced)
}
