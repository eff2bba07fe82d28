package node_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/s3test"
)

// One node has applied a list, and reads from the owner, which has yet to apply it.
func TestListCoversACopyFromASlowerNode(t *testing.T) {
	for _, size := range []int64{1000, 2 * mib} {
		c := newWatching(t)
		owner, others := c.owner("k")
		old := c.put("k", "1", size, s3test.Meta{})
		owner.read(t, get("k"), old)
		c.settle(t)
		now := c.put("k", "2", size, s3test.Meta{})
		l := &object.Listing{Bucket: bucket, Sent: c.clock.now(), Entries: []object.ListEntry{entryOf(now)}}
		others[0].ApplyListing(l)
		for range 4 {
			others[0].read(t, get("k"), old)
			others[0].AwaitCopies()
		}
		owner.ApplyListing(l)
		others[0].read(t, get("k"), now)
	}
}

func TestListedVersionIsCopiedAtOnce(t *testing.T) {
	c := newWatching(t)
	o := c.put("k", "1", 1000, s3test.Meta{})
	c.list(entryOf(o))
	c.copyEverywhere(t, get("k"), o)
}
