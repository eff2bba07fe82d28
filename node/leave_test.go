package node_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
	"rookery/store"
)

// leave removes the last of four nodes from the ring, makes it hand over its objects, and then
// stops it for the others.
func (c *testCluster) leave(t *testing.T) {
	t.Helper()
	c.members(four[:3]...)
	c.nodes[four[3]].HandOver(context.Background())
	for _, name := range four[:3] {
		c.nodes[name].peers.breakOff(four[3], 0)
	}
}

// A leaving node hands over all objects that it owns, so none of them is fetched from S3 again.
func TestLeavingNodeHandsOverItsObjects(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four)
		var all []pattern.Object
		for i, size := range []int64{0, 1, 1000, 300 << 10, mib, 3*mib + 5, lessUnderRace[int64](130, 65) * mib} {
			for n := range 4 {
				if size > object.ExtentBytes && n > 0 {
					break
				}
				o := c.put(movedKey(t, fmt.Sprint("k", i, "-", n, "-")), "1", size, s3test.Meta{})
				c.nodes[four[n]].read(t, get(o.Key), o)
				all = append(all, o)
			}
		}
		for i := range lessUnderRace(40, 8) {
			o := c.put(fmt.Sprint("other", i), "1", 2*mib, s3test.Meta{})
			c.nodes[four[i%4]].read(t, get(o.Key), o)
			all = append(all, o)
		}
		c.settle(t)
		c.s3.Forget()
		c.leave(t)
		for i, o := range all {
			res := c.nodes[four[i%3]].read(t, get(o.Key), o)
			if res.Outcome != object.Hit {
				t.Errorf("%s, %d bytes: %v from %v, want a hit", o.Key, o.Size, res.Outcome, res.Source)
			}
		}
		for _, r := range c.s3.Requests() {
			t.Errorf("S3 was asked: %v", r)
		}
	})
}

// A node may have an old version from a time when it owned the key before. The version that a
// leaving node offers replaces it.
func TestOfferReplacesOldVersion(t *testing.T) {
	for what, first := range map[string]func(t *testing.T, c *testCluster, old pattern.Object){
		"handed over before": func(t *testing.T, c *testCluster, old pattern.Object) {
			c.nodes[four[3]].read(t, get(old.Key), old)
			c.settle(t)
			c.members(four[:3]...)
			c.nodes[four[3]].HandOver(t.Context())
		},
		"read before": func(t *testing.T, c *testCluster, old pattern.Object) {
			c.members(four[:3]...)
			c.nodes[four[0]].read(t, get(old.Key), old)
		},
	} {
		runInBubble(t, what, func(t *testing.T) {
			c := newCluster(t, four)
			old := c.put(movedKey(t, "k"), "1", 2*mib, s3test.Meta{})
			first(t, c, old)
			c.settle(t)
			c.members(four...)
			now := c.put(old.Key, "2", 2*mib, s3test.Meta{})
			c.clock.pass(time.Second)
			req := get(now.Key)
			req.CacheControl = &object.CacheControl{NoCache: true}
			c.nodes[four[0]].read(t, req, now)
			c.settle(t)
			c.s3.Forget()
			c.leave(t)
			for _, name := range four[:3] {
				c.nodes[name].read(t, get(now.Key), now)
			}
			if got := c.s3.Count("", "", ""); got != 0 {
				t.Errorf("S3 was asked %d times", got)
			}
		})
	}
}

// A leaving node does not accept objects from another leaving node, because they would be lost.
func TestTwoNodesLeaveTogether(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		rings := map[string]*ring.Ring{}
		c := newCluster(t, four, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				o.Ring = new(ring.Ring)
				o.Ring.Store(ringOf(four))
				rings[o.Name] = o.Ring
			}
		})
		heir, key := "", object.Key{Bucket: bucket}
		for i := 0; heir != four[2]; i++ {
			key.Name = movedKey(t, fmt.Sprint("k", i, "-"))
			heir = ringOf(four[:3]).Owners(key, 0)[0]
		}
		o := c.put(key.Name, "1", 3*mib, s3test.Meta{})
		c.nodes[four[3]].read(t, get(o.Key), o)
		c.settle(t)
		c.s3.Forget()
		rings[four[3]].Store(ringOf(four[:3])) // neither node knows that the other is leaving
		rings[four[2]].Store(ringOf([]string{four[0], four[1], four[3]}))
		c.nodes[four[3]].HandOver(t.Context())
		for _, r := range rings {
			r.Store(ringOf(four[:2]))
		}
		for _, name := range four[:2] {
			c.nodes[name].peers.breakOff(four[2], 0)
			c.nodes[name].peers.breakOff(four[3], 0)
		}
		c.nodes[four[0]].read(t, get(o.Key), o)
		if got := c.s3.Count("", "", ""); got != 0 {
			t.Errorf("S3 was asked %d times", got)
		}
	})
}

// Old versions, purged objects and objects without a strong ETag are not handed over.
func TestObjectsThatAreNotHandedOver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, four)
		old := c.put(movedKey(t, "old"), "1", 2*mib, s3test.Meta{})
		purged := c.put(movedKey(t, "purged"), "1", 2*mib, s3test.Meta{})
		weak := c.put(movedKey(t, "weak"), "1", 2*mib, s3test.Meta{NoETag: true})
		for _, o := range []pattern.Object{old, purged, weak} {
			c.nodes[four[3]].read(t, get(o.Key), o)
		}
		c.settle(t)
		now := c.put(old.Key, "2", 2*mib, s3test.Meta{})
		c.order(false, []purge.Scope{objectScope(purged.Key)}, four...)
		c.clock.pass(2 * c.fresh.Default)
		c.nodes[four[3]].read(t, get(now.Key), now)
		c.settle(t)
		c.leave(t)
		for _, name := range four[:3] {
			held := 0
			for r := range c.nodes[name].store.Records(t.Context()) {
				if r.Key.Name != now.Key || r.Version != object.VersionOf(s3test.ETag(now), now.Size) {
					t.Errorf("%s has chunk %d of %s", name, r.Chunk, r.Key)
				}
				held++
			}
			if owner := c.ring.Load().Owners(object.Key{Bucket: bucket, Name: now.Key}, 0)[0]; name == owner && held != 3 {
				t.Errorf("the new owner has %d records of the current version, want its info and two chunks", held)
			}
		}
	})
}

// The leaving node has not applied a purge. The chunks that it hands over keep their purge index, so the
// purge covers them at their new owner.
func TestAcceptedChunksKeepTheirPurgeIndex(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, four)
		o := c.put(movedKey(t, "k"), "1", 2*mib, withTags("red"))
		c.nodes[four[3]].read(t, get(o.Key), o)
		c.settle(t)
		c.order(false, []purge.Scope{tagScope("red")}, four[:3]...)
		c.s3.Forget()
		c.leave(t)
		c.nodes[four[0]].read(t, getRange(o.Key, 0, 2*mib-1), o)
		c.settle(t)
		if fetched := c.s3.Fetches(bucket, o.Key); len(fetched) != 2 || fetched[0] != 1 || fetched[1] != 1 {
			t.Errorf("S3 was asked for %v, want each purged chunk once", fetched)
		}
	})
}

// A reader that arrives while an offered info is being copied gets the object, from the leaving node or from S3.
func TestReadDuringOffer(t *testing.T) {
	for what, refuses := range map[string]error{"taken": nil, "refused": object.ErrNotHeld} {
		runInBubble(t, what, func(t *testing.T) {
			var during atomic.Pointer[func()]
			c := newCluster(t, four, func(kit *testCluster) {
				kit.adjustNode = func(o *node.Options) {
					o.Peers = &watchedPeers{o.Peers, func(op peerop.Operation) {
						if req := requestOf(op); req != nil && req.OnlyIfHave && req.HeadOnly {
							if meanwhile := during.Swap(nil); meanwhile != nil {
								(*meanwhile)()
							}
						}
					}}
				}
			})
			o := c.put(movedKey(t, "k"), "1", mib, s3test.Meta{})
			c.nodes[four[3]].read(t, get(o.Key), o)
			c.settle(t)
			c.members(four[:3]...)
			owner := c.nodes[c.ring.Load().Owners(object.Key{Bucket: bucket, Name: o.Key}, 0)[0]]
			var reader sync.WaitGroup
			meanwhile := func() {
				owner.peers.refuse(four[3], refuses)
				reader.Go(func() { owner.read(t, get(o.Key), o) })
				synctest.Wait()
			}
			during.Store(&meanwhile)
			c.s3.Forget()
			c.leave(t)
			reader.Wait()
			c.settle(t)
			if got, want := c.s3.Count("GET", bucket, o.Key), map[bool]int{true: 0, false: 1}[refuses == nil]; got != want {
				t.Errorf("S3 got %d GETs, want %d", got, want)
			}
		})
	}
}

// On a full disk, offered objects that nobody has read are not accepted.
func TestUnreadObjectsAreNotAcceptedOnFullDisk(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, four, func(c *testCluster) {
			c.adjust = func(o *store.Options) { o.Capacity, o.SegmentBytes, o.HotBytes = 48*mib, 4*mib, 0 }
		})
		never, read := c.put(movedKey(t, "never"), "1", 3*mib, s3test.Meta{}), c.put(movedKey(t, "read"), "1", 3*mib, s3test.Meta{})
		for range 3 { // a read at once counts as part of the first
			c.nodes[four[3]].read(t, get(read.Key), read)
			c.settle(t)
		}
		c.nodes[four[3]].read(t, head(never.Key), never)
		if err := c.nodes[four[3]].Fetch(object.Key{Bucket: bucket, Name: never.Key}); err != nil {
			t.Fatal(err)
		}
		for i := range 90 { // fills the disks of the others
			o := c.put(fmt.Sprint("filler", i), "1", 3*mib, s3test.Meta{})
			if c.ring.Load().Owners(object.Key{Bucket: bucket, Name: o.Key}, 0)[0] != four[3] {
				c.nodes[four[0]].read(t, get(o.Key), o)
			}
		}
		c.settle(t)
		c.s3.Forget()
		c.leave(t)
		c.nodes[four[0]].read(t, get(read.Key), read)
		if got := c.s3.Count("", "", ""); got != 0 {
			t.Errorf("S3 was asked %d times for an object that clients have read", got)
		}
		c.nodes[four[0]].read(t, get(never.Key), never)
		if got := c.s3.Count("GET", bucket, never.Key); got != 1 {
			t.Errorf("S3 got %d GETs for an object that no client has read, want one", got)
		}
	})
}
