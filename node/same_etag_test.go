package node_test

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/ring"
)

// sameETag is the metadata of objects whose bytes change while the ETag stays the same.
var sameETag = s3test.Meta{ETag: `"same"`, Header: http.Header{tagHeader: {"red"}}}

// S3 has other bytes under an equal ETag and size. A hard purge removes the old ones from every
// disk and hot set. The object is small, has a few chunks, or several extents.
func TestPurgeWithSameETag(t *testing.T) {
	for scope, s := range coveringScopes {
		for _, size := range []int64{1000, 3*mib + 1, 66*mib + 7} {
			if size > 60*mib && scope != "tag" && scope != "object" {
				continue
			}
			runInBubble(t, scope, func(t *testing.T) {
				skipExtentsUnderRace(t, size)
				c := newPurged(t, three)
				key, _, _ := c.splitKey(t)
				if s.Kind == purge.Object {
					s.Name = key
				}
				c.readEverywhere(t, key, "1", size, sameETag)
				// Each node was alone for a while, so each disk has the whole object.
				for _, name := range three {
					c.ring.Store(ringOf([]string{name}))
					c.nodes[name].read(t, get(key), c.object(key, "1", size))
					c.settle(t)
				}
				c.members(three...)
				now := c.put(key, "2", size, sameETag)
				c.s3.Forget()
				c.purge(s)
				for _, req := range []*object.ReadRequest{getRange(key, size-500, size-1), get(key), head(key)} {
					for _, name := range three {
						c.nodes[name].read(t, req, now)
						c.settle(t)
					}
				}
				c.expectFetchedOnce(now)
			})
		}
	}
}

// The owner of an extent does not know the object's tags, so the asking node names the purge.
func TestExtentOwnerLearnsOfPurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		key, first, second := c.splitKey(t)
		size := int64(66 * mib)
		c.readEverywhere(t, key, "1", size, sameETag)
		now := c.put(key, "2", size, sameETag)
		c.order(false, []purge.Scope{tagScope("red")}, first.name(c.testCluster))
		first.peers.asked.Store(0)
		wait := first.startRead(t, getRange(key, 64*mib, size-1), now)
		expectAtRest(t, "the owner of the second extent is asked", func() bool { return first.peers.asked.Load() > 0 })
		c.states[second.name(c.testCluster)].Apply(c.number, &purge.Order{ID: "late", Scopes: []purge.Scope{tagScope("red")}})
		wait()
	})
}

// A purge covers chunks that could not be stored and are still in memory. They do not hide the new
// ones.
func TestPurgeCoversUnstoredChunks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, alone, withFullDisk)
		n := c.nodes["alone"]
		old := c.put("k", "1", 3*mib, sameETag)
		n.read(t, get("k"), old)
		c.expectRequests("k", 0, 1)
		n.read(t, getRange("k", mib, 2*mib-1), old)
		if gets := c.s3.Count("GET", bucket, "k"); gets != 1 {
			t.Fatalf("%d GETs: the chunk is not in memory", gets)
		}
		now := c.put("k", "2", 3*mib, sameETag)
		c.purge(objectScope("k"))
		c.s3.Forget()
		a, err := n.Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		n.read(t, getRange("k", mib, 3*mib-1), now) // fetches the chunks that the first reader needs next
		if err := check(a, now); err != nil {
			t.Error(err)
		}
		n.settle(t)
		n.read(t, getRange("k", mib, 2*mib-1), now)
		c.expectFetchedOnce(now)
	})
}

// A purge covers chunks that are being read ahead.
func TestPurgeCoversReadAhead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		old, now := heldObject{testObject("k", "1", 20*mib), `"x"`, "red"}, heldObject{testObject("k", "2", 20*mib), `"x"`, "red"}
		s3.put(old)
		n.read(t, getRange("k", 0, mib-1), old.Object)
		n.read(t, getRange("k", mib, 2*mib-1), old.Object)
		s3.hold(true)
		second := n.background(getRange("k", 2*mib, 3*mib-1), old.Object)
		first := s3.nextRequest(t)
		third := s3.nextRequest(t) // the read-ahead, or the part itself
		s3.put(now)
		applyPurge(state, false, tagScope("red"))
		s3.hold(false)
		first()
		third()
		second.end(t, "the third part")
		for at := int64(3); at < 6; at++ {
			n.read(t, getRange("k", at*mib, (at+1)*mib-1), now.Object)
		}
		n.settle(t)
		for at := range int64(8) {
			n.read(t, getRange("k", at*mib, (at+1)*mib-1), now.Object)
		}
	})
}

// The owner applies a purge after a request has arrived and before S3 answers. Its answer has the new info,
// and must have the new bytes too.
func TestInfoAndBytesAreFromAfterPurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, req := range []*object.ReadRequest{get("k"), getRange("k", 5, 900)} {
			s3, peers, nodes := newHeldS3(), make(localPeers), new(ring.Ring)
			nodes.Store(ringOf([]string{"a", "b"}))
			owner := nodes.Load().Owners(req.Key, 0)[0]
			sender := map[string]string{"a": "b", "b": "a"}[owner]
			states := map[string]*purge.State{"a": leasedState(100), "b": leasedState(100)}
			var applyNext atomic.Bool
			for name, state := range states {
				peers[name] = newSingleNode(t, s3, func(o *node.Options) {
					o.Name, o.Ring, o.Peers, o.Purges = name, nodes, peers, state
					o.Now = func() time.Time {
						if name == owner && applyNext.Swap(false) { // the owner checks its lease, so the request has arrived
							applyPurge(state, false, everything)
						}
						return time.Now()
					}
				})
			}
			s3.put(heldObject{testObject("k", "1", 2*mib), `"x"`, ""})
			peers[owner].read(t, get("k"), testObject("k", "1", 2*mib))
			peers[owner].settle(t)
			s3.put(heldObject{testObject("k", "2", 2*mib), `"x"`, ""})
			applyPurge(states[sender], false, everything)
			applyNext.Store(true)
			peers[sender].read(t, req, testObject("k", "2", 2*mib))
			if applyNext.Load() {
				t.Fatal("the owner did not check its lease")
			}
		}
	})
}

// storeFirstChunk makes a node store an object's first chunk, without the info.
func (c *purgedCluster) storeFirstChunk(t *testing.T, n *testNode, o pattern.Object) {
	t.Helper()
	req := getRange(o.Key, 0, o.Size-1)
	req.Pin = &object.Pin{Version: object.VersionOf(sameETag.ETag, o.Size), Size: o.Size, ETag: sameETag.ETag}
	a, err := n.OpenLocal(context.Background(), req)
	if err != nil {
		t.Fatal(err)
	}
	if err := check(a, o); err != nil {
		t.Fatal(err)
	}
	n.settle(t)
}

// A node that has not applied a purge gets an info from a node that has. It combines it with its
// own bytes from before the purge. When it applies the purge, these are dead.
func TestInfoFromNodeAheadDoesNotRenewOldBytes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, four)
		c.members(four[:3]...)
		key := movedKey(t, "k")
		n := c.nodes[four[3]]
		c.storeFirstChunk(t, n, c.put(key, "1", 1000, sameETag))
		now := c.put(key, "2", 1000, sameETag)
		c.order(false, []purge.Scope{tagScope("red")}, four[:3]...)
		c.nodes[four[0]].read(t, get(key), now)
		c.settle(t)
		c.members(four...)
		a, err := n.Open(context.Background(), get(key))
		if err != nil {
			t.Fatal(err)
		}
		if err := drain(a); err != nil {
			t.Fatal(err)
		}
		c.settle(t)
		c.states[four[3]].Apply(c.number, &purge.Order{ID: "late", Scopes: []purge.Scope{tagScope("red")}})
		n.read(t, get(key), now)
	})
}

// The same for a hot copy: the owner breaks off, and this node has stored the rest.
func TestCopyFromNodeAheadIsNotRenewed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		owner, others := c.owner("k")
		n := others[0]
		name, theirs := n.name(c.testCluster), owner.name(c.testCluster)
		c.storeFirstChunk(t, n, c.put("k", "1", 1000, sameETag))
		now := c.put("k", "2", 1000, sameETag)
		c.order(false, []purge.Scope{objectScope("k")}, theirs)
		owner.read(t, get("k"), now)
		c.settle(t)
		n.peers.breakOff(theirs, 10)
		a, err := n.Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		if err := drain(a); err != nil {
			t.Fatal(err)
		}
		c.settle(t)
		c.states[name].Apply(c.number, &purge.Order{ID: "late", Scopes: []purge.Scope{objectScope("k")}})
		n.read(t, get("k"), now)
	})
}

func drain(res *object.Result) error {
	defer res.Body.Close()
	_, err := io.Copy(io.Discard, res.Body)
	return err
}

// A GET from before a purge breaks off, and a former owner has the rest from after the purge. The chunk gets
// the lower purge index.
func TestMixedBytesGetLowestPurgeIndex(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s3 := newHeldS3()
		c := newPurged(t, four, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				b := o.Buckets[bucket]
				b.Origin = s3
				o.Buckets[bucket] = b
			}
		})
		c.members(four[:3]...)
		key := movedKey(t, "k")
		former, _ := c.owner(key)
		c.members(four...)
		n := c.nodes[four[3]]
		old := heldObject{testObject(key, "1", 1000), sameETag.ETag, "red"}
		now := heldObject{testObject(key, "2", 1000), sameETag.ETag, "red"}
		s3.put(old)
		s3.cut(500)
		s3.hold(true)
		anything := testObject(key, "", 1000)
		before := n.background(get(key), anything)
		let := s3.nextRequest(t)
		s3.put(now)
		c.purge(objectScope(key))
		s3.hold(false)
		c.storeFirstChunk(t, former, now.Object)
		let()
		before.end(t, "the reader before the purge")
		c.settle(t)
		s3.cut(0)
		n.read(t, get(key), now.Object)
	})
}

// A former owner's bytes get the purge mark of the request as their purge index, even if this node has applied later
// purges. The former owner does not know the object's tags, so it may send bytes that a purge by tag covers.
func TestFormerOwnersBytesGetLowPurgeIndex(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, four)
		c.members(four[:3]...)
		key := movedKey(t, "k")
		former, _ := c.owner(key)
		old := c.put(key, "1", 1000, sameETag)
		former.read(t, get(key), old)
		c.settle(t)
		now := c.put(key, "2", 1000, sameETag)
		n := c.nodes[four[3]]
		c.order(false, []purge.Scope{tagScope("red")}, four[3])
		c.members(four...)
		c.s3.Forget()
		c.storeFirstChunk(t, n, old) // as for a reader from before the purge
		c.expectRequests(key, 0, 0)  // the bytes came from the former owner
		n.read(t, head(key), now)    // a GET would bring the new bytes along
		n.read(t, get(key), now)
		c.settle(t)
		n.read(t, get(key), now)
	})
}
