package inprocess

import (
	"fmt"
	"testing"

	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
)

func dropTTL(b *config.Bucket) { b.Freshness = object.Freshness{Basis: object.Unstated} }

// awaitPassedLists lists through node i until a list is no longer announced.
func (c *testCluster) awaitPassedLists(i int) {
	c.T.Helper()
	testkit.Until(c.T, "a list is passed on", func() bool {
		before := c.listMessages(i)
		c.list(i, "list-type=2")
		return c.listMessages(i) == before
	})
}

func TestListsWithoutATTLAreCountedButNotAnnounced(t *testing.T) {
	t.Parallel()
	c := newReloading(t, 3, changeBucket(dropTTL))
	c.testCluster.write("k", 0)
	c.awaitPassedLists(0)
	before := c.listMessages(0)
	for range 5 {
		if page, _ := c.list(0, "list-type=2"); len(page.Contents) != 1 || page.Contents[0].ETag == "" {
			t.Fatalf("got the page %+v, want the object with its ETag", page)
		}
	}
	if got := c.listMessages(0) - before; got != 0 {
		t.Errorf("got %v messages about lists, want none", got)
	}
	counted := c.metrics(0)[fmt.Sprintf(`rookery_origin_cause_requests_total{bucket=%q,cause="repeated_list"}`, bucket)]
	if want := len(c.S3.Queries(bucket)) - 1; int(counted) != want {
		t.Errorf("got %v repeated lists in the ledger, want %d", counted, want)
	}
}

// The object is cached and then changes. A list shows the new version, while the node that lists has no TTL.
func TestAListHoldsForATTLThatIsAddedLater(t *testing.T) {
	t.Parallel()
	const key = "k"
	withTTL := changeBucket(func(*config.Bucket) {})
	changeAndAnnounce := func(c *reloading, lister int) {
		before := c.listMessages(lister)
		c.testCluster.write(key, 1)
		c.list(lister, "list-type=2")
		testkit.Until(c.T, "the owner has the list", func() bool { return c.listMessages(lister) > before })
	}
	for name, play := range map[string]func(c *reloading, owner, other int){
		"a reload after the list": func(c *reloading, owner, other int) {
			c.testCluster.write(key, 1)
			c.list(other, "list-type=2")
			c.reload(owner, withTTL)
		},
		"a reload before the list": func(c *reloading, owner, other int) {
			c.reload(owner, withTTL)
			c.reload(other, withTTL)
			c.checkVersion(key, 0)
			changeAndAnnounce(c, other)
		},
		"only the owner has reloaded": func(c *reloading, owner, other int) {
			c.reload(owner, withTTL)
			testkit.Until(c.T, "the owner uses its TTL, and gets the lists", func() bool {
				before := c.listMessages(other)
				c.list(other, "list-type=2")
				return c.do(owner, "GET", c.target(owner, key), nil).Field("X-Cache") == "HIT" && c.listMessages(other) > before
			})
			changeAndAnnounce(c, other)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newReloading(t, 2, changeBucket(dropTTL))
			owner, others := c.owner(key, 0)
			c.testCluster.write(key, 0)
			c.checkVersion(key, 0)
			c.awaitPassedLists(others[0])
			play(c, owner, others[0])
			c.checkVersion(key, 1)
		})
	}
}

func TestAListHoldsForATTLThatARestartAdds(t *testing.T) {
	t.Parallel()
	hasTTL := false
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		if !hasTTL {
			dropTTL(&cfg.Buckets[0])
		}
	})
	restart := func() {
		c.Close(0)
		c.startAll()
	}
	c.write("k", 0)
	c.checkVersion("k", 0)
	c.write("k", 1)
	c.list(0, "list-type=2")
	hasTTL = true
	restart()
	restart() // the object has not been read since, so the node must still know when the TTL was added
	c.checkVersion("k", 1)
	restart()
	if got := c.do(0, "GET", c.target(0, "k"), nil).Field("X-Cache"); got != "HIT" {
		t.Errorf("after a further restart got %s, want HIT", got)
	}
}
