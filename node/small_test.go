package node_test

import (
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/pattern"
	"rookery/store"
)

// smallOnDisk returns a node without a hot set that has stored a small object with the tag "t".
func smallOnDisk(t *testing.T) (*purgedCluster, *testNode, pattern.Object) {
	c := newPurged(t, []string{"a"}, func(c *testCluster) {
		c.fresh.StaleWhileRevalidate = 0
		c.adjust = func(o *store.Options) { o.HotBytes = 0 }
	})
	n, o := c.nodes["a"], c.put("k", "1", 8<<10, withTags("t"))
	n.read(t, get("k"), o)
	n.awaitFlights(t)
	return c, n, o
}

// lending lends the node memory for the answer, which it uses for a hit with one read from the disk.
func lending(ask *object.Ask) *object.Ask {
	ask.Lent = new(object.Answer)
	return ask
}

func TestSmallHitFromDisk(t *testing.T) {
	c, n, o := smallOnDisk(t)
	c.clock.pass(10 * time.Minute)
	for _, ask := range []*object.Ask{lending(get("k")), lending(getRange("k", 5, 3000))} {
		a := n.read(t, ask, o)
		if a != ask.Lent || a.Source != object.SourceDisk || a.Outcome != object.Hit || a.TTL != 50*time.Minute || a.Stored || a.Info.Get(tagHeader) != "t" {
			t.Errorf("%+v", a)
		}
	}
	if reads := n.Reads()[bucket]; reads.Disk != 2 || reads.Hot != 0 || reads.Misses != 1 {
		t.Errorf("%+v", reads)
	}
	c.expectRequests("k", 0, 1)
}

// Open bodies share no memory, even if an earlier one was closed twice.
func TestSmallBodiesKeepTheirBytes(t *testing.T) {
	c, n, o := smallOnDisk(t)
	other := c.put("other", "1", o.Size, withTags("t"))
	n.read(t, get("other"), other)
	n.awaitFlights(t)
	n.read(t, get("k"), o).Body.Close()
	open, err := n.Open(t.Context(), get("k"))
	if err != nil {
		t.Fatal(err)
	}
	n.read(t, get("other"), other)
	if err := check(open, o); err != nil {
		t.Error(err)
	}
}

func TestSmallHitIsRefused(t *testing.T) {
	for name, change := range map[string]func(*purgedCluster, *object.Ask){
		"purged":        func(c *purgedCluster, _ *object.Ask) { c.purge(objectScope("k")) },
		"purged by tag": func(c *purgedCluster, _ *object.Ask) { c.purge(tagScope("t")) },
		"soft purge":    func(c *purgedCluster, _ *object.Ask) { c.soft(everything) },
		"no lease":      func(c *purgedCluster, _ *object.Ask) { c.revokeLeases("a") },
		"stale":         func(c *purgedCluster, _ *object.Ask) { c.clock.pass(time.Hour) },
		"no-cache": func(_ *purgedCluster, ask *object.Ask) {
			ask.Wish = &object.Wish{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
		},
		"suspect": func(c *purgedCluster, ask *object.Ask) {
			info, _ := c.nodes["a"].store.Info(ask.Key)
			ask.Suspect = info.Version
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, n, _ := smallOnDisk(t)
			replaced, ask := c.put("k", "2", 8<<10, withTags("t")), get("k")
			change(c, ask)
			n.read(t, ask, replaced)
		})
	}
}

// The info was fetched again after a purge, but the bytes are from before it.
func TestSmallHitNeedsUnpurgedBytes(t *testing.T) {
	c, n, o := smallOnDisk(t)
	c.purge(objectScope("k"))
	info, _ := n.store.Info(get("k").Key)
	if err := n.store.Renew(get("k").Key, info.Version, c.clock.now(), c.states["a"].Note()); err != nil {
		t.Fatal(err)
	}
	if a := n.read(t, get("k"), o); a.Source != object.SourceOrigin {
		t.Errorf("the bytes came from %v", a.Source)
	}
}

func TestSmallHitWithAPartialInfo(t *testing.T) {
	_, n, o := smallOnDisk(t)
	ask := lending(getRange("k", 0, 99))
	info, _ := n.store.Info(ask.Key)
	info.Partial, ask.AcceptsPartial = true, true
	if err := n.store.PutInfo(ask.Key, &info); err != nil {
		t.Fatal(err)
	}
	if err := n.store.PutChunk(ask.Key, info.Version, o.Size, 0, info.Note, o.Bytes(0, o.Size)); err != nil {
		t.Fatal(err)
	}
	if a := n.read(t, ask, o); a != ask.Lent {
		t.Errorf("a reader that accepts the info got %+v", a)
	}
	if a := n.read(t, get("k"), o); a.Info.Partial {
		t.Error("a reader that needs the whole info got a partial one")
	}
}
