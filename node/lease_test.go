package node_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// Without a lease each hit is revalidated with one request without a body. A cached 404 is not
// used.
func TestNoLeaseRevalidatesEachHit(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range []int64{0, 1000, 2*mib + 1} {
			c := newPurged(t, []string{"alone"})
			n := c.nodes["alone"]
			old := c.put("k", "1", size, s3test.Meta{})
			n.read(t, get("k"), old)
			n.expectStatus(t, get("none"), 404)
			c.settle(t)
			c.revokeLeases("alone")
			for i := range 3 {
				for j, req := range []*object.ReadRequest{get("k"), head("k")} {
					if res := n.read(t, req, old); res.Outcome != object.Revalidated || res.TTL <= 0 {
						t.Errorf("%v, want REVALIDATED", res.Outcome)
					}
					c.settle(t)
					c.expectRequests("k", 2*i+j+1, 1)
				}
				n.expectStatus(t, get("none"), 404)
				c.expectRequests("none", 0, 2+i)
			}
			n.read(t, get("k"), c.put("k", "2", size, s3test.Meta{}))
			c.s3.Delete(bucket, "k")
			n.expectStatus(t, get("k"), 404)
			c.s3.Everything(&s3test.Stub{Status: 404, Code: "NoSuchKey"})
			n.expectStatus(t, get("k"), 404)
		}
	})
}

// An object without a strong ETag cannot be revalidated, so it is fetched again.
func TestNoLeaseFetchesWeakObjectsAgain(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, []string{"alone"})
		n := c.nodes["alone"]
		n.read(t, get("k"), c.put("k", "1", 2*mib, s3test.Meta{NoETag: true}))
		c.settle(t)
		c.revokeLeases("alone")
		n.read(t, get("k"), c.put("k", "2", 2*mib, s3test.Meta{NoETag: true}))
		c.settle(t)
		c.expectRequests("k", 0, 2)
	})
}

// Without a lease and without S3, nothing is served, not even with stale-if-error: it may have
// been purged. A bucket can be configured to serve it.
func TestNoLeaseAndNoAnswerFromS3(t *testing.T) {
	away := map[string]*s3test.Stub{
		"cut off": {Drop: true}, "failing": {Status: 500, Code: "InternalError"}, "slowing down": {Status: 503, Code: "SlowDown"},
	}
	for name, stub := range away {
		for _, waived := range []bool{false, true} {
			runInBubble(t, name, func(t *testing.T) {
				c := newPurged(t, []string{"alone"}, func(c *testCluster) {
					c.adjustNode = func(o *node.Options) {
						b := o.Buckets[bucket]
						b.StaleWithoutLease = waived
						o.Buckets[bucket] = b
					}
				})
				n := c.nodes["alone"]
				small, large := c.put("small", "1", 1000, s3test.Meta{}), c.put("large", "1", 2*mib, s3test.Meta{})
				n.read(t, get("small"), small)
				n.read(t, get("large"), large)
				c.settle(t)
				c.revokeLeases("alone")
				c.s3.Everything(stub)
				c.s3.Forget()
				if !waived {
					for _, req := range []*object.ReadRequest{get("small"), head("small"), get("large"), getRange("large", 5, 9)} {
						n.expectStatus(t, req, 503)
					}
					return
				}
				for range 2 {
					if res := n.read(t, get("small"), small); res.Outcome != object.Hit {
						t.Errorf("%v, want a hit: StaleWithoutLease is set", res.Outcome)
					}
					n.read(t, get("large"), large)
				}
				c.expectRequests("", 0, 0)
			})
		}
	}
}

// A node needs a lease of its own to serve copies. It needs none to pass on the answer of an owner
// with a lease.
func TestLeasedOwnerAnswersNodeWithoutLease(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		o := c.put("k", "1", 1000, s3test.Meta{})
		owner, others := c.owner("k")
		for range 2 {
			for _, n := range c.nodes {
				n.read(t, get("k"), o)
				c.settle(t)
			}
		}
		c.revokeLeases(others[0].name(c.testCluster))
		before := others[0].peers.asked.Load()
		if res := others[0].read(t, get("k"), o); res.Source != object.SourcePeer || res.Outcome != object.Hit {
			t.Errorf("%v from %v, want the owner's hit", res.Outcome, res.Source)
		}
		if asked := others[0].peers.asked.Load() - before; asked != 1 {
			t.Errorf("the owner was asked %d times", asked)
		}
		c.expectRequests("k", 0, 1)
		c.revokeLeases(owner.name(c.testCluster))
		for i := range 2 {
			others[0].read(t, get("k"), o)
			c.expectRequests("k", i+1, 1)
		}
		others[1].read(t, get("k"), o) // it has a lease and a copy
		c.expectRequests("k", 2, 1)
	})
}

// Without a lease, only readers that arrived before a request was sent share its answer. Later
// ones share the next request, which is sent after the first answer.
func TestNoLeaseDoesNotJoinSentFetches(t *testing.T) {
	for name, req := range map[string]*object.ReadRequest{"held": get("k"), "new": get("new")} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3, state := newHeldNode(t)
			o := heldObject{testObject(req.Key.Name, "1", 2*mib), `"1"`, ""}
			s3.put(o)
			if name == "held" {
				n.read(t, req, o.Object)
				n.settle(t)
			}
			state.Revoke()
			s3.requests()
			s3.hold(true)
			first := n.background(req, o.Object)
			let := s3.nextRequest(t)
			second, third := n.background(req, o.Object), n.background(req, o.Object)
			expectAtRest(t, "the later two share a fetch", func() bool { return n.InfoFetchReaders(req.Key) == 2 })
			let()
			first.end(t, "the first")
			s3.nextRequest(t)()
			second.end(t, "the second")
			third.end(t, "the third")
			n.settle(t)
			if asked := s3.requests(); len(asked) != 2 {
				t.Errorf("S3 was asked %v, want once for the first reader and once for the others", asked)
			}
		})
	}
}

// A reader that leaves gets its context's error, not a 503.
func TestNoLeaseReaderLeaves(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		o := heldObject{testObject("k", "1", 1000), `"1"`, ""}
		s3.put(o)
		n.read(t, get("k"), o.Object)
		n.settle(t)
		state.Revoke()
		s3.hold(true)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() {
			_, err := n.Open(ctx, get("k"))
			ended <- err
		}()
		let := s3.nextRequest(t)
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the context's error", err)
		}
		let()
	})
}

// The lease is checked before the purge marks are read. In the other order, the node could miss a purge that
// was complete before the read.
func TestLeaseIsCheckedBeforePurgeMarks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		// The purge comes when the read looks at the clock. For the hot set, that is tried with each look. For
		// an object on disk, only the first look is for the lease.
		for size, most := range map[int64]int64{1000: 10, 2 * mib: 1} {
			for at, looks := int64(1), int64(1); at <= looks; at++ {
				var left atomic.Int64
				state := leasedState(100)
				n, s3, _ := newHeldNode(t, func(o *node.Options) {
					o.Purges = state
					o.Now = func() time.Time {
						if left.Add(-1) == 0 {
							applyPurge(state, false, objectScope("k"))
						}
						return time.Now()
					}
				})
				s3.put(heldObject{testObject("k", "1", size), `"1"`, ""})
				n.read(t, get("k"), testObject("k", "1", size))
				n.settle(t)
				left.Store(0)
				n.read(t, get("k"), testObject("k", "1", size))
				looks = min(most, -left.Load())
				s3.put(heldObject{testObject("k", "2", size), `"2"`, ""})
				left.Store(at)
				n.read(t, get("k"), testObject("k", "2", size))
			}
		}
	})
}

// The lease ends, and a purge is missed, while S3 is asked. Later readers do not use S3's earlier
// answer.
func TestLeaseEndsDuringInfoFetch(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t)
		old, now := heldObject{testObject("k", "1", 1000), `"1"`, ""}, heldObject{testObject("k", "2", 1000), `"2"`, ""}
		s3.put(old)
		s3.hold(true)
		first := n.background(get("k"), old.Object)
		let := s3.nextRequest(t)
		state.Revoke() // this node misses a purge
		s3.put(now)
		second := n.background(get("k"), now.Object)
		synctest.Wait()
		s3.hold(false)
		let()
		first.end(t, "the reader under the lease")
		second.end(t, "the reader after it")
		n.settle(t)
		n.read(t, get("k"), now.Object)
		state.Grant(council, time.Now(), time.Hour)
		n.read(t, get("k"), now.Object)
	})
}
