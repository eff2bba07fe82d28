package node_test

import (
	"fmt"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
)

// newSettledCluster returns a cluster whose ring changed long ago, so former owners are not asked.
func newSettledCluster(t *testing.T, options ...option) *testCluster {
	t.Helper()
	c := newCluster(t, three, options...)
	for _, name := range three {
		key := ownedBy(c, name)
		c.nodes[name].read(t, get(key), c.put(key, "1", 10, s3test.Meta{}))
	}
	c.clock.pass(25 * time.Hour)
	return c
}

// ownersOf returns the key's owner and its two successors.
func (c *testCluster) ownersOf(key string) (owner, successor, last *testNode) {
	owners := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: key}, 0)
	return c.nodes[owners[0]], c.nodes[owners[1]], c.nodes[owners[2]]
}

// disconnect stops all requests between two nodes.
func (c *testCluster) disconnect(a, b *testNode) {
	a.peers.breakOff(b.name(c), 0)
	b.peers.breakOff(a.name(c), 0)
}

// reconnect allows all requests again.
func (c *testCluster) reconnect() {
	for _, n := range c.nodes {
		n.peers.mend()
	}
}

// ownedKey returns a key that begins with prefix and belongs to the node.
func ownedKey(c *testCluster, n *testNode, prefix string) string {
	for i := 0; ; i++ {
		key := fmt.Sprintf("%s %d", prefix, i)
		if owner, _ := c.owner(key); owner == n {
			return key
		}
	}
}

// asked returns how often nodes have asked each other.
func (c *testCluster) asked() (sum int64) {
	for _, n := range c.nodes {
		sum += n.peers.asked.Load()
	}
	return sum
}

// expectNoRequests checks that S3 has not been asked since c.s3.Forget.
func (c *testCluster) expectNoRequests(what string) {
	c.t.Helper()
	for _, r := range c.s3.Requests() {
		c.t.Errorf("%s: S3 was asked: %v", what, r)
	}
}

// While an owner cannot be reached, its successor fetches an object. Afterwards the owner reads it
// from the successor, and stores it.
func TestOwnerReadsFromSuccessor(t *testing.T) {
	for name, size := range map[string]int64{
		"empty": 0, "small": 1000, "hot and cold": 300 << 10, "chunks": 3*mib + 5, "extents": 130 * mib,
	} {
		runInBubble(t, name, func(t *testing.T) {
			skipExtentsUnderRace(t, size)
			c := newSettledCluster(t)
			o := c.put("k", "1", size, s3test.Meta{})
			owner, successor, last := c.ownersOf("k")
			c.disconnect(owner, successor)
			c.disconnect(owner, last)
			last.read(t, get("k"), o)
			c.settle(t)
			c.s3.Forget()
			c.reconnect()
			for range 2 {
				if res := last.read(t, get("k"), o); res.Outcome != object.Hit {
					t.Errorf("%v from %v, want a hit", res.Outcome, res.Source)
				}
				c.settle(t)
			}
			c.expectNoRequests("when the owner is back")
			for _, name := range three {
				owner.peers.breakOff(name, 0)
			}
			if size <= object.ExtentBytes {
				owner.read(t, get("k"), o)
				c.expectNoRequests("at its owner")
			}
		})
	}
}

// The owner of a further extent also learns that it was passed over.
func TestExtentOwnerLearnsItWasPassedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newSettledCluster(t)
		second := func(key string) []string {
			return c.ring.Load().Owners(object.Key{Bucket: bucket, Name: key}, 1)
		}
		key := "k"
		for first, _ := c.owner(key); second(key)[0] == first.name(c); first, _ = c.owner(key) {
			key += "k"
		}
		o := c.put(key, "1", 70*mib, s3test.Meta{})
		owner, successor, last := c.nodes[second(key)[0]], c.nodes[second(key)[1]], c.nodes[second(key)[2]]
		c.disconnect(owner, successor)
		c.disconnect(owner, last)
		last.read(t, getRange(key, 65*mib, 67*mib), o)
		c.settle(t)
		c.s3.Forget()
		c.reconnect()
		last.read(t, getRange(key, 65*mib, 67*mib), o)
		c.expectNoRequests("when the extent's owner is back")
	})
}

// An owner that could not reach other nodes asks its successors before S3, without being told.
func TestIsolatedOwnerAsksSuccessors(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newSettledCluster(t)
		o := c.put("k", "1", 3*mib, s3test.Meta{})
		owner, successor, last := c.ownersOf("k")
		c.disconnect(owner, successor)
		c.disconnect(owner, last)
		successor.read(t, get("k"), o)
		theirs := ownedBy(c, last.name(c))
		owner.read(t, get(theirs), c.put(theirs, "1", 10, s3test.Meta{}))
		c.settle(t)
		c.s3.Forget()
		c.reconnect()
		owner.read(t, get("k"), o)
		c.expectNoRequests("at the owner, before other nodes ask it")
	})
}

// While a new bucket is rolled out, a node that lacks it must not ask its successors on misses in other buckets.
func TestBeingSkippedCountsOnlyForAKnownBucket(t *testing.T) {
	for name, asksSuccessors := range map[string]bool{bucket: true, "unknown": false} {
		inBubble(t, func(t *testing.T) {
			c := newSettledCluster(t)
			o := c.put("k", "1", 10, s3test.Meta{})
			owner, _, _ := c.ownersOf("k")
			key := owner.WithOriginID(object.Key{Bucket: name, Name: "other"})
			_, _ = owner.OpenLocal(t.Context(), &object.ReadRequest{Key: key, OnlyIfHave: true, PassedOver: true}) // only the flag counts
			before := owner.peers.asked.Load()
			owner.read(t, get("k"), o)
			if got := owner.peers.asked.Load() > before; got != asksSuccessors {
				t.Errorf("after being skipped for the bucket %s, the owner asks other nodes: %t, want %t", name, got, asksSuccessors)
			}
		})
	}
}

// The other nodes removed a node from the ring for a while, and the node did not notice. They tell
// it when it is back.
func TestNodeLostByRingLearnsItWasPassedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		lost := ringOf(three).Owners(object.Key{Bucket: bucket, Name: "k"}, 0)[0]
		own := new(ring.Ring)
		own.Store(ringOf(three))
		c := newSettledCluster(t, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				if o.Name == lost {
					o.Ring = own
				}
			}
		})
		o := c.put("k", "1", 3*mib, s3test.Meta{})
		owner, successor, last := c.ownersOf("k")
		c.disconnect(owner, successor)
		c.disconnect(owner, last)
		c.members(successor.name(c), last.name(c))
		last.read(t, get("k"), o)
		c.settle(t)
		c.s3.Forget()
		c.reconnect()
		c.members(three...)
		last.read(t, get("k"), o)
		c.expectNoRequests("when the owner is back in the ring")
	})
}

// If only one node cannot reach an owner, the successor asks the owner before S3.
func TestSuccessorAsksOwnerFirst(t *testing.T) {
	for name, size := range map[string]int64{"small": 1000, "extents": 130 * mib} {
		runInBubble(t, name, func(t *testing.T) {
			skipExtentsUnderRace(t, size)
			c := newSettledCluster(t)
			o := c.put("k", "1", size, s3test.Meta{})
			owner, _, last := c.ownersOf("k")
			last.read(t, get("k"), o)
			c.settle(t)
			c.s3.Forget()
			c.disconnect(owner, last)
			last.read(t, get("k"), o)
			c.expectNoRequests("while other nodes reach the owner")
		})
	}
}

// Without a reason, no node asks others before S3. An hour after a node was passed over, there is
// no reason any more.
func TestColdReadAsksNoOtherNodes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newSettledCluster(t)
		cold := func(what string, through, owner *testNode, want int64) {
			t.Helper()
			before := c.asked()
			key := ownedKey(c, owner, what)
			through.read(t, get(key), c.put(key, "1", 3*mib, s3test.Meta{}))
			c.settle(t)
			c.expectRequests(key, 0, 1)
			if got := c.asked() - before; got != want {
				t.Errorf("%s: nodes were asked %d times, want %d", what, got, want)
			}
		}
		owner, other := c.nodes[three[0]], c.nodes[three[1]]
		cold("at its owner", owner, owner, 0)
		cold("through another node", other, owner, 1)

		other.peers.breakOff(three[0], 0)
		cold("past its owner", other, owner, 3)
		c.reconnect()
		cold("through a node that passed it over", other, owner, 3)
		cold("at an owner that was passed over", owner, owner, 2)

		c.clock.pass(time.Hour)
		cold("at its owner, an hour later", owner, owner, 0)
		cold("through another node, an hour later", other, owner, 1)
	})
}
