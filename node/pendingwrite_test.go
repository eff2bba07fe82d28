package node_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// writeOf returns the purge of a written object.
func writeOf(name string) []purge.Order {
	return []purge.Order{{Scopes: []purge.Scope{objectScope(name)}}}
}

// Every node holds a lease and has cached the old state. The node with the pending write must
// return the new one, whichever node is the owner.
func TestPendingWriteIsRevalidated(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		waived := func(kit *testCluster) {
			kit.adjustNode = func(o *node.Options) {
				b := o.Buckets[bucket]
				b.StaleWithoutLease = true
				o.Buckets[bucket] = b
			}
		}
		for _, writer := range three {
			c := newPurged(t, three, waived)
			old, other := c.put("k", "1", 1000, s3test.Meta{}), c.put("other", "1", 1000, s3test.Meta{})
			n := c.nodes[writer]
			for range 2 {
				n.read(t, get("k"), old)
				n.read(t, get("other"), other)
				n.expectStatus(t, get("new"), 404)
				c.settle(t)
			}
			replaced, created := c.put("k", "2", 1000, s3test.Meta{}), c.put("new", "1", 1000, s3test.Meta{})
			c.states[writer].AddPending(append(writeOf("k"), writeOf("new")...))
			n.read(t, get("k"), replaced)
			n.read(t, get("new"), created)
			if res := n.read(t, get("other"), other); res.Outcome != object.Hit {
				t.Errorf("another object: %v, want a hit", res.Outcome)
			}
		}
	})
}
