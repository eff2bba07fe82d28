package node_test

import (
	"slices"
	"testing"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
)

// suspectCauses are events after which a node does not know whether its objects were purged.
var suspectCauses = map[string]func(c *purgedCluster, names ...string){
	"trimmed": func(c *purgedCluster, names ...string) {
		c.number += 2
		for _, name := range names {
			c.states[name].MergeMarks(c.number, bucket, c.number-1)
		}
	},
	"a lost writer": func(c *purgedCluster, names ...string) {
		c.number++
		for _, name := range names {
			c.states[name].MergeMarks(c.number, bucket, purge.ConfirmAll, "writer")
		}
	},
	"another council": func(c *purgedCluster, names ...string) { c.joinCouncil([16]byte{2}, names...) },
}

// joinCouncil makes nodes members of another council, with a lease.
func (c *purgedCluster) joinCouncil(council [16]byte, names ...string) {
	c.number++
	for _, name := range names {
		c.states[name].Join(council)
		c.states[name].Pass(c.number)
		c.states[name].Grant(council, c.clock.now(), 1<<60)
	}
}

// An object that may have been purged is revalidated before it is served, once for all readers.
func TestSuspectObjectIsRevalidated(t *testing.T) {
	for cause, makeSuspect := range suspectCauses {
		for _, size := range []int64{1000, 2*mib + 1} {
			runInBubble(t, cause, func(t *testing.T) {
				c := newPurged(t, three)
				c.readEverywhere(t, "k", "1", size, withTags("red"))
				c.nodes[three[0]].expectStatus(t, get("none"), 404)
				c.s3.Forget()
				makeSuspect(c, three...)
				if res := c.nodes[three[0]].read(t, get("k"), c.object("k", "1", size)); res.Outcome != object.Revalidated {
					t.Errorf("%v, want REVALIDATED", res.Outcome)
				}
				c.settle(t)
				c.expectRequests("k", 1, 0)
				for range 2 {
					for _, n := range c.nodes {
						if res := n.read(t, get("k"), c.object("k", "1", size)); res.Outcome != object.Hit {
							t.Errorf("%v, want a hit", res.Outcome)
						}
						c.settle(t)
						n.expectStatus(t, get("none"), 404)
					}
				}
				c.expectRequests("k", 1, 0)
				c.expectRequests("none", 0, 1)
			})
			runInBubble(t, cause+"/overwritten", func(t *testing.T) {
				c := newPurged(t, three)
				c.readEverywhere(t, "k", "1", size, s3test.Meta{})
				makeSuspect(c, three...)
				now := c.put("k", "2", size, s3test.Meta{})
				for _, n := range c.nodes {
					n.read(t, get("k"), now)
					c.settle(t)
				}
			})
		}
	}
}

// If S3 fails, an object that may have been purged is not served.
func TestSuspectObjectIsNotServedWithoutS3(t *testing.T) {
	for cause, makeSuspect := range suspectCauses {
		runInBubble(t, cause, func(t *testing.T) {
			c := newPurged(t, three)
			for key, size := range map[string]int64{"small": 1000, "large": 2 * mib} {
				c.readEverywhere(t, key, "1", size, s3test.Meta{})
			}
			makeSuspect(c, three...)
			c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
			for _, n := range c.nodes {
				for _, req := range []*object.ReadRequest{get("small"), head("small"), get("large"), getRange("large", 5, 9)} {
					n.expectStatus(t, req, 503)
				}
			}
			c.s3.Everything(nil)
			for _, n := range c.nodes {
				n.read(t, get("small"), c.object("small", "1", 1000))
			}
		})
	}
}

// After a lost writer has settled its mark, every node serves stale objects in an outage, but only then, and only with
// a lease.
func TestASettledMarkDoesNotEndStaleIfError(t *testing.T) {
	runInBubble(t, "settled", func(t *testing.T) {
		c := newPurged(t, three)
		sizes := map[string]int64{"small": 1000, "large": 2 * mib}
		for key, size := range sizes {
			c.readEverywhere(t, key, "1", size, s3test.Meta{})
		}
		c.readEverywhere(t, "overwritten", "1", 1000, s3test.Meta{})
		suspectCauses["a lost writer"](c, three...)
		for _, state := range c.states {
			state.Settle("writer", c.number)
		}
		c.nodes[three[0]].read(t, get("overwritten"), c.put("overwritten", "2", 1000, s3test.Meta{}))
		c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
		for name, n := range c.nodes {
			for key, size := range sizes {
				if res := n.read(t, get(key), c.object(key, "1", size)); res.Outcome != object.Stale {
					t.Errorf("%s through %s: %v, want STALE", key, name, res.Outcome)
				}
			}
		}
		for _, state := range c.states {
			state.Revoke()
		}
		for _, n := range c.nodes {
			n.expectStatus(t, get("small"), 503)
		}
	})
}

// An object without a strong ETag that may have been purged is fetched again, once.
func TestSuspectWeakObjectIsFetchedAgain(t *testing.T) {
	for cause, makeSuspect := range suspectCauses {
		runInBubble(t, cause, func(t *testing.T) {
			c := newPurged(t, three)
			c.readEverywhere(t, "k", "1", 2*mib, s3test.Meta{NoETag: true})
			makeSuspect(c, three...)
			now := c.put("k", "2", 2*mib, s3test.Meta{NoETag: true})
			c.s3.Forget()
			for _, n := range c.nodes {
				n.read(t, get("k"), now)
				c.settle(t)
			}
			c.expectRequests("k", 0, 1)
		})
	}
}

// An object may be suspect on one node and not on its owner. The node then makes the owner
// revalidate it, until the owner knows the same.
func TestObjectIsSuspectOnOneNode(t *testing.T) {
	for cause, makeSuspect := range suspectCauses {
		runInBubble(t, cause, func(t *testing.T) {
			c := newPurged(t, three)
			c.readEverywhere(t, "k", "1", 2*mib, s3test.Meta{})
			owner, others := c.owner("k")
			n := others[0]
			c.s3.Forget()
			makeSuspect(c, n.name(c.testCluster))
			for i := range 2 {
				n.read(t, get("k"), c.object("k", "1", 2*mib))
				c.settle(t)
				c.expectRequests("k", i+1, 0)
			}
			if res := owner.read(t, get("k"), c.object("k", "1", 2*mib)); res.Outcome != object.Hit {
				t.Errorf("the owner: %v, want a hit", res.Outcome)
			}
			now := c.put("k", "2", 2*mib, s3test.Meta{})
			n.read(t, get("k"), now)
			c.settle(t)
			makeSuspect(c, slices.DeleteFunc(slices.Clone(three), func(name string) bool { return name == n.name(c.testCluster) })...)
			c.s3.Forget()
			for range 3 {
				for _, n := range c.nodes {
					n.read(t, get("k"), now)
					c.settle(t)
				}
			}
			if got := c.s3.Count("", "", ""); got > 1 {
				t.Errorf("%d requests when all nodes know the same: %v", got, c.s3.Requests())
			}
		})
	}
}

// A node without a council and without a lease can be read from. The owners answer for their
// objects, and S3 revalidates the node's own.
func TestNodeWithoutCouncil(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		c.readEverywhere(t, "k", "1", 2*mib, s3test.Meta{})
		owner, others := c.owner("k")
		for _, n := range []*testNode{others[0], owner} {
			name := n.name(c.testCluster)
			c.states[name].Join([16]byte{})
			for range 2 {
				for _, other := range c.nodes {
					other.read(t, get("k"), c.object("k", "1", 2*mib))
					c.settle(t)
				}
			}
		}
		now := c.put("k", "2", 2*mib, s3test.Meta{})
		c.purge(purge.Scope{Kind: purge.Object, Bucket: bucket, Name: "k"})
		for range 2 {
			for _, n := range c.nodes {
				n.read(t, get("k"), now)
				c.settle(t)
			}
		}
	})
}
