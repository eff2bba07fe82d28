package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// members changes the nodes in the ring. All nodes keep running.
func (c *testCluster) members(names ...string) { c.ring.Store(ringOf(names)) }

// four are three nodes and one that joins them later.
var four = []string{"n0", "n1", "n2", "n3"}

// movedKey returns a key that begins with prefix and belongs to the last of the four nodes as soon
// as it joins.
func movedKey(t *testing.T, prefix string) string {
	t.Helper()
	after := ringOf(four)
	for i := range 1000 {
		key := fmt.Sprintf("%s%d", prefix, i)
		if after.Owners(object.Key{Bucket: bucket, Name: key}, 0)[0] == four[3] {
			return key
		}
	}
	t.Fatal("the new node owns no key")
	return ""
}

// A node that joins reads its objects from their former owners, not from S3, and stores them.
func TestNewOwnerReadsFromFormerOwner(t *testing.T) {
	for name, size := range map[string]int64{
		"empty": 0, "small": 1000, "hot and cold": 300 << 10, "chunks": 3*mib + 5, "extents": 130 * mib,
	} {
		runInBubble(t, name, func(t *testing.T) {
			skipExtentsUnderRace(t, size)
			c := newCluster(t, four)
			c.members(four[:3]...)
			o := c.put(movedKey(t, "k"), "1", size, s3test.Meta{})
			c.nodes[four[0]].read(t, get(o.Key), o)
			c.settle(t)
			c.s3.Forget()
			c.members(four...)
			for range 2 {
				res := c.nodes[four[3]].read(t, get(o.Key), o)
				if res.Outcome != object.Hit {
					t.Errorf("%v from %v, want a hit", res.Outcome, res.Source)
				}
				c.settle(t)
			}
			for _, r := range c.s3.Requests() {
				t.Errorf("S3 was asked: %v", r)
			}
			for _, old := range four[:3] { // only the new node still runs
				c.nodes[four[3]].peers.breakOff(old, 0)
			}
			if size <= object.ExtentBytes {
				c.nodes[four[3]].read(t, get(o.Key), o)
			}
			if got := c.s3.Count("", "", ""); got != 0 {
				t.Errorf("S3 was asked %d times for objects of a former owner", got)
			}
		})
	}
}

// A node that has left the ring is asked for its objects while it runs.
func TestNewOwnersReadFromLeavingNode(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		o := c.put(movedKey(t, "k"), "1", 3*mib, s3test.Meta{})
		c.nodes[four[3]].read(t, get(o.Key), o)
		c.settle(t)
		c.s3.Forget()
		c.members(four[:3]...)
		for _, name := range four[:3] {
			c.nodes[name].read(t, get(o.Key), o)
			c.settle(t)
		}
		for _, r := range c.s3.Requests() {
			t.Errorf("S3 was asked: %v", r)
		}
	})
}

// After a network fault, gossip may report several nodes as failed and then find them again one by
// one. The ring changes several times within seconds, and the objects are still found.
func TestHandoffAfterSeveralRingChanges(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		three := four[:3]
		c := newCluster(t, three)
		var read []pattern.Object
		for i := range 30 {
			o := c.put(fmt.Sprint("k", i), "1", 1000, s3test.Meta{})
			owner := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: o.Key}, 0)[0]
			c.nodes[owner].read(t, get(o.Key), o)
			read = append(read, o)
		}
		c.settle(t)
		c.s3.Forget()
		c.members(three[1], three[2])
		c.members(three[1])
		c.members(three[1], three[2])
		for _, o := range read {
			c.nodes[three[1]].read(t, get(o.Key), o)
		}
		for _, r := range c.s3.Requests() {
			t.Errorf("S3 was asked: %v", r)
		}
	})
}

// However many readers there are, a former owner is asked once for each chunk, and S3 once for
// each missing one.
func TestHandoffIsSharedByReaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		c.members(four[:3]...)
		o := c.put(movedKey(t, "k"), "1", 16*mib, s3test.Meta{})
		c.nodes[four[0]].read(t, getRange(o.Key, 0, 6*mib-1), o)
		c.settle(t)
		c.s3.Forget()
		c.members(four...)
		var readers sync.WaitGroup
		for i := range lessUnderRace(40, 8) {
			readers.Go(func() {
				a, err := c.nodes[four[i%4]].Open(context.Background(), get(o.Key))
				if err == nil {
					err = check(a, o)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		readers.Wait()
		fetches := c.s3.Fetches(bucket, o.Key)
		for chunk, times := range fetches {
			if chunk < 6 && times != 0 || chunk >= 6 && times != 1 {
				t.Errorf("chunk %d was fetched %d times", chunk, times)
			}
		}
		c.expectRequests(o.Key, 0, 1)
	})
}

// The nodes' clocks may differ. A node computes the age of other nodes' objects by its own clock.
func TestAgeDoesNotDependOnOtherClocks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, differ := range []time.Duration{-10 * time.Minute, 10 * time.Minute} {
			c := newCluster(t, four, func(c *testCluster) {
				c.ahead = map[string]time.Duration{four[0]: differ, four[1]: differ, four[2]: differ}
			})
			c.members(four[:3]...)
			o := c.put(movedKey(t, "k"), "1", 2*mib, cacheControl("max-age=300"))
			n := c.nodes[four[3]]
			is := func(what string, age time.Duration) {
				t.Helper()
				res := n.read(t, get(o.Key), o)
				if got := c.clock.now().Sub(res.Info.Validated); res.Outcome != object.Hit || got != age || res.TTL != 5*time.Minute-age {
					t.Errorf("%s, others' clocks ahead by %v: %v of %v, fresh for %v; want a hit of %v",
						what, differ, res.Outcome, got, res.TTL, age)
				}
			}
			c.nodes[four[0]].read(t, get(o.Key), o)
			c.settle(t)
			c.clock.pass(time.Minute)
			is("another's", time.Minute)
			c.members(four...)
			is("handed over", time.Minute)
			c.settle(t)
			c.clock.pass(3 * time.Minute)
			is("its own", 4*time.Minute)
			c.clock.pass(time.Minute)
			if res := n.read(t, get(o.Key), o); res.Outcome == object.Hit {
				t.Errorf("others' clocks ahead by %v: fresh for %v after five minutes", differ, res.TTL)
			}
		}
	})
}

// A former owner's stale info is revalidated with one conditional GET. The bytes are not fetched
// again.
func TestFormerOwnersStaleInfoIsRevalidated(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		c.members(four[:3]...)
		key := movedKey(t, "k")
		o := c.put(key, "1", 2*mib, s3test.Meta{})
		c.nodes[four[0]].read(t, get(key), o)
		c.settle(t)
		c.s3.Forget()
		c.clock.pass(2 * time.Hour)
		c.members(four...)
		if res := c.nodes[four[3]].read(t, get(key), o); res.Outcome != object.Revalidated {
			t.Errorf("%v, want a revalidated answer", res.Outcome)
		}
		c.expectRequests(key, 1, 0)

		// If S3 has another version by now, nothing of the old one is used.
		other := movedKey(t, "other")
		old := c.put(other, "1", 2*mib, s3test.Meta{})
		c.members(four[:3]...)
		c.nodes[four[0]].read(t, get(other), old)
		c.settle(t)
		c.clock.pass(2 * time.Hour)
		c.members(four...)
		changed := c.put(other, "2", 2*mib, s3test.Meta{})
		c.nodes[four[3]].read(t, get(other), changed)
	})
}

// When S3 has sent a new version to a node, a former owner's old version is not used, even if it
// is fresh there.
func TestFormerOwnersOldVersionIsNotUsed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		c.members(four[:3]...)
		key := movedKey(t, "k")
		old := c.put(key, "1", 3*mib, s3test.Meta{})
		c.nodes[four[0]].read(t, getRange(key, 0, mib-1), old)
		c.settle(t)
		c.members(four...)
		c.put(key, "2", 3*mib, s3test.Meta{})
		n := c.nodes[four[3]]
		a, err := n.Open(context.Background(), getRange(key, 2*mib, 3*mib-1))
		if err != nil {
			t.Fatal(err)
		}
		if err := check(a, pattern.Object{Bucket: bucket, Key: key, Version: "2", Size: 3 * mib}); err != nil {
			t.Errorf("after the old version was replaced: %v", err)
		}
	})
}

// If a former owner fails, the bytes are fetched from S3.
func TestFailingFormerOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, after := range []int64{0, 1, mib + 777} {
			c := newCluster(t, four)
			c.members(four[:3]...)
			o := c.put(movedKey(t, "k"), "1", 3*mib, s3test.Meta{})
			c.nodes[four[0]].read(t, get(o.Key), o)
			c.settle(t)
			c.members(four...)
			for _, old := range four[:3] {
				c.nodes[four[3]].peers.breakOff(old, after)
			}
			// At most two former owners are asked for the info, and for the bytes.
			if _, asked := c.nodes[four[3]].readCountingRequests(t, get(o.Key), o); asked > 4 {
				t.Errorf("broken off after %d bytes: got %d requests to former owners, want at most 4", after, asked)
			}
		}
	})
}

// A day after a change of the ring, former owners are not asked any more.
func TestHandoffEndsAfterADay(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		c.members(four[:3]...)
		first, second := c.put(movedKey(t, "k"), "1", 1000, s3test.Meta{}), c.put(movedKey(t, "late"), "1", 1000, s3test.Meta{})
		n := c.nodes[four[3]]
		c.members(four...)
		n.read(t, get(first.Key), first)
		before := n.peers.asked.Load()
		if before == 0 {
			t.Fatal("no node was asked")
		}
		c.clock.pass(25 * time.Hour)
		n.read(t, get(second.Key), second)
		if asked := n.peers.asked.Load(); asked != before {
			t.Errorf("%d nodes were asked after a day", asked-before)
		}
	})
}

// Objects without a strong ETag are not read from former owners.
func TestNoStrongETagIsNotHandedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		c.members(four[:3]...)
		o := c.put(movedKey(t, "k"), "1", 3*mib, s3test.Meta{ETag: `W/"1"`})
		c.nodes[four[0]].read(t, get(o.Key), o)
		c.settle(t)
		c.s3.Forget()
		c.members(four...)
		c.nodes[four[3]].read(t, get(o.Key), o)
		c.expectRequests(o.Key, 0, 1)
	})
}

// If neither a former owner nor S3 has the object, the client gets a 404.
func TestHandoffOfMissingObject(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		c.members(four[:3]...)
		c.put("other", "1", 1, s3test.Meta{})
		c.members(four...)
		_, err := c.nodes[four[3]].Open(context.Background(), get(movedKey(t, "none")))
		var refused *object.OriginError
		if !errors.As(err, &refused) || refused.Status != 404 {
			t.Errorf("got %v, want 404", err)
		}
	})
}
