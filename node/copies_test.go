package node_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// newCopyCluster returns a cluster whose nodes copy chunks up to a number of bytes, a node that
// does not own the object "k", and that object. Its owner has stored it.
func newCopyCluster(t *testing.T, size, most int64, m s3test.Meta) (*purgedCluster, *testNode, pattern.Object) {
	t.Helper()
	c := newPurged(t, three)
	for _, n := range c.nodes {
		n.KeepCopies(most)
	}
	o := c.put("k", "1", size, m)
	owner, others := c.owner("k")
	owner.read(t, get("k"), o)
	c.settle(t)
	return c, others[0], o
}

// readUntilCopied repeats a read until the node answers it alone.
func (c *purgedCluster) readUntilCopied(t *testing.T, n *testNode, req *object.ReadRequest, o pattern.Object) {
	t.Helper()
	for range 100 {
		_, asked := n.readCountingRequests(t, req, o)
		if asked == 0 {
			c.s3.Forget()
			return
		}
		synctest.Wait()
	}
	t.Fatal("other nodes are still asked for it")
}

// readCountingRequests reads, and returns how often other nodes were asked for it.
func (n *testNode) readCountingRequests(t *testing.T, req *object.ReadRequest, o pattern.Object) (*object.Result, int64) {
	t.Helper()
	before := n.peers.asked.Load()
	res := n.read(t, req, o)
	return res, n.peers.asked.Load() - before
}

// A node copies the popular chunks of another node's large object to its disk. While the owner's
// info is fresh, it asks no other node.
func TestPopularChunksAreCopied(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, n, o := newCopyCluster(t, 3*mib+5, 1<<30, s3test.Meta{})
		c.clock.pass(20 * time.Minute)
		c.readUntilCopied(t, n, get("k"), o)
		for _, req := range []*object.ReadRequest{get("k"), getRange("k", mib+1, 2*mib), getRange("k", 3*mib, 3*mib), head("k")} {
			res, asked := n.readCountingRequests(t, req, o)
			if asked != 0 || res.Source != object.SourceDisk || res.Outcome != object.Hit || res.TTL != 40*time.Minute {
				t.Errorf("%v from %v, fresh for %v, %d requests to others; want a hit of its own, fresh for 40 minutes",
					res.Outcome, res.Source, res.TTL, asked)
			}
		}
		c.expectRequests("k", 0, 0)

		// When the info is stale, the owner is asked once, and only for the info.
		c.clock.pass(time.Hour)
		for i := range 3 {
			res, asked := n.readCountingRequests(t, get("k"), o)
			if want := max(0, 1-int64(i)); asked != want || res.Source != object.SourceDisk {
				t.Errorf("read %d: from %v, with %d requests to others, want %d", i, res.Source, asked, want)
			}
			c.settle(t)
		}
		for i, bytes := range c.s3.Fetches(bucket, "k") {
			if bytes != 0 {
				t.Errorf("chunk %d was fetched again", i)
			}
		}
	})
}

// A new version is served as soon as the owner's info is stale, or the owner has answered with the
// new version for another reason.
func TestNewVersionReplacesCopiedChunks(t *testing.T) {
	for name, learn := range map[string]func(c *purgedCluster, n *testNode, now pattern.Object){
		"by time": func(c *purgedCluster, _ *testNode, _ pattern.Object) { c.clock.pass(2 * time.Hour) },
		"by a client's Cache-Control": func(c *purgedCluster, n *testNode, now pattern.Object) {
			req := get("k")
			req.CacheControl = &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
			n.read(c.t, req, now)
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c, n, o := newCopyCluster(t, 3*mib, 1<<30, s3test.Meta{})
			c.readUntilCopied(t, n, get("k"), o)
			now := c.put("k", "2", 3*mib-7, s3test.Meta{})
			learn(c, n, now)
			for range 5 {
				n.read(t, get("k"), now)
				n.read(t, getRange("k", 2*mib, 2*mib+9), now)
				c.settle(t)
			}
			c.expectFetchedOnce(now)
			if res, asked := n.readCountingRequests(t, get("k"), now); asked != 0 || res.Source != object.SourceDisk {
				t.Errorf("the new version came from %v, with %d requests to others", res.Source, asked)
			}
		})
	}
}

// A purge of any scope covers copied chunks, even if the new version has the same ETag.
func TestPurgeCoversCopiedChunks(t *testing.T) {
	for name, s := range coveringScopes {
		for _, soft := range []bool{false, true} {
			runInBubble(t, fmt.Sprint(name, soft), func(t *testing.T) {
				m := withTags("red")
				if !soft {
					m = sameETag // after a soft purge, S3 would confirm the old bytes
				}
				c, n, o := newCopyCluster(t, lessUnderRace[int64](3*mib, mib+10), 1<<30, m)
				c.readUntilCopied(t, n, get("k"), o)
				now := c.put("k", "2", o.Size, m)
				c.order(soft, []purge.Scope{s}, three...)
				if soft {
					if res := n.read(t, get("k"), o); res.Outcome != object.Stale {
						t.Errorf("%v, want STALE", res.Outcome)
					}
					c.settle(t)
				}
				for range 5 {
					n.read(t, get("k"), now)
					n.read(t, getRange("k", mib, mib+9), now)
					c.settle(t)
				}
				c.expectFetchedOnce(now)
			})
		}
	}
}

// A purge that arrives while a chunk is copied covers the copy.
func TestPurgeDuringChunkCopy(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		late := make(map[string]*latePeers)
		c := newPurged(t, three, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				late[o.Name] = &latePeers{Peers: o.Peers, ofCopies: true}
				o.Peers = late[o.Name]
			}
		})
		old := c.put("k", "1", mib, sameETag)
		owner, others := c.owner("k")
		owner.read(t, get("k"), old)
		owner.settle(t) // it has stored the chunks
		n := others[0]
		n.KeepCopies(1 << 30)
		peers := late[n.name(c.testCluster)]
		for range 2 {
			n.read(t, get("k"), old)
		}
		now := c.object("k", "2", mib)
		purge := func() { // before the copy's first byte
			c.put("k", "2", mib, sameETag)
			c.purge(objectScope("k"))
		}
		peers.first.Store(&purge)
		a, err := n.Open(t.Context(), get("k")) // starts the copy
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if err := check(a, old); err != nil {
			t.Error(err)
		}
		for range 5 {
			n.read(t, get("k"), now)
			synctest.Wait()
		}
	})
}

// Without a lease a node may have missed a purge, so it does not serve its copies. That includes
// bytes of a further extent.
func TestCopiedChunksNeedLease(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		key, first, second := c.splitKey(t)
		var n *testNode
		for _, other := range c.nodes {
			other.KeepCopies(1 << 30)
			if other != first && other != second {
				n = other
			}
		}
		size := int64(66 * mib)
		o := c.put(key, "1", size, sameETag)
		border := getRange(key, 63*mib, 65*mib-1)
		c.readUntilCopied(t, n, border, o)
		c.revokeLeases(n.name(c.testCluster))
		now := c.put(key, "2", size, sameETag)
		c.order(false, []purge.Scope{objectScope(key)}, first.name(c.testCluster), second.name(c.testCluster))
		n.read(t, border, now)
		n.read(t, getRange(key, 64*mib, 64*mib+9), now)

		now = c.put(key, "3", mib, s3test.Meta{})
		c.order(false, []purge.Scope{objectScope(key)}, first.name(c.testCluster), second.name(c.testCluster))
		n.read(t, head(key), now)
	})
}

// The kernel may send copied chunks from their file, also if other bytes of the answer come from
// other nodes.
func TestSpansOfCopiedChunks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three, withRealFiles)
		key, first, second := c.splitKey(t)
		o := c.put(key, "1", 66*mib+7, s3test.Meta{})
		var n *testNode
		for _, other := range c.nodes {
			if other != first && other != second {
				n = other
			}
		}
		n.KeepCopies(1 << 30)
		c.readUntilCopied(t, n, getRange(key, 62*mib, 64*mib-1), o)
		var spans int64
		for seed := range uint64(5) {
			c.clock.pass(2 * time.Second) // so that the segment's file settles
			a, err := n.Open(t.Context(), getRange(key, 62*mib+int64(seed), 65*mib))
			if err != nil {
				t.Fatal(err)
			}
			fromSpans, err := readMixed(a, o, rand.New(rand.NewPCG(seed, 1)))
			if err != nil {
				t.Error(err)
			}
			spans += fromSpans
		}
		if spans == 0 {
			t.Error("no bytes came from spans")
		}
	})
}

// If the owner is down, copied chunks are served as long as the info is fresh.
func TestCopiedChunksWithoutOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, n, o := newCopyCluster(t, 3*mib, 1<<30, s3test.Meta{})
		c.readUntilCopied(t, n, get("k"), o)
		for _, name := range three {
			n.peers.breakOff(name, 0)
		}
		n.read(t, get("k"), o)
		c.expectRequests("k", 0, 0)
	})
}

// Chunks are not copied if they are not popular, if the object has no strong ETag, or if the
// copies would exceed their share of the disk.
func TestChunksThatAreNotCopied(t *testing.T) {
	for name, c := range map[string]struct {
		most, want int64
		meta       s3test.Meta
		read       func(t *testing.T, n *testNode, o pattern.Object)
	}{
		"asked for twice": {1 << 30, 0, s3test.Meta{}, func(t *testing.T, n *testNode, o pattern.Object) {
			n.read(t, get("k"), o)
			n.read(t, get("k"), o)
		}},
		"read piece by piece": {1 << 30, 0, s3test.Meta{}, func(t *testing.T, n *testNode, o pattern.Object) {
			for at := int64(0); at < o.Size; at += 64 << 10 {
				n.read(t, getRange("k", at, at+64<<10-1), o)
			}
		}},
		"weak": {1 << 30, 0, s3test.Meta{NoETag: true}, func(t *testing.T, n *testNode, o pattern.Object) { countRequests(t, n, o, 5) }},
		"one offset alone": {1 << 30, 1, s3test.Meta{}, func(t *testing.T, n *testNode, o pattern.Object) {
			for range 5 {
				n.read(t, getRange("k", 2*mib+100, 2*mib+200), o)
				synctest.Wait()
			}
		}},
		"more than the share": {2*mib + 1, 2, s3test.Meta{}, func(t *testing.T, n *testNode, o pattern.Object) {
			for range 5 {
				n.read(t, get("k"), o)
				synctest.Wait()
			}
		}},
		"no share": {0, 0, s3test.Meta{}, func(t *testing.T, n *testNode, o pattern.Object) { countRequests(t, n, o, 5) }},
	} {
		runInBubble(t, name, func(t *testing.T) {
			cluster, n, o := newCopyCluster(t, 4*mib, c.most, c.meta)
			c.read(t, n, o)
			synctest.Wait()
			if got := cluster.storedChunks(n, o); got != c.want {
				t.Errorf("%d chunks were copied, want %d", got, c.want)
			}
		})
	}
}

// storedChunks returns how many chunks of the object the node has on its disk.
func (c *purgedCluster) storedChunks(n *testNode, o pattern.Object) (held int64) {
	for r := range n.store.Records(c.t.Context()) {
		if r.Key.Name == o.Key && r.Chunk >= 0 {
			held++
		}
	}
	return held
}

// A leaving node hands over what it owned, but no copies.
func TestCopiedChunksAreNotHandedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, n, o := newCopyCluster(t, 3*mib, 1<<30, s3test.Meta{})
		c.readUntilCopied(t, n, get("k"), o)
		if got := c.storedChunks(n, o); got != 3 {
			t.Fatalf("%d chunks were copied", got)
		}
		name := n.name(c.testCluster)
		var stay []string
		for _, other := range three {
			if other != name {
				stay = append(stay, other)
			}
		}
		c.ring.Store(ringOf(stay))
		before := n.peers.asked.Load()
		n.HandOver(t.Context())
		if got := n.peers.asked.Load() - before; got != 0 {
			t.Errorf("%d copies were offered", got)
		}
	})
}
