package node_test

import (
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// S3 answers with the old version, or a 404, and the answer arrives when the new version is cached. Its request
// was sent before a purge, or in an earlier council.
func TestOvertakenAnswerCausesNoPurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, c := range []struct{ exists, newCouncil, noStore bool }{
			{true, false, false}, {false, false, false}, {true, true, false}, {true, false, true},
		} {
			var orders atomic.Int64
			n, s3, state := newHeldNode(t, func(o *node.Options) {
				o.Purge = func(context.Context, purge.Order, time.Duration) error { orders.Add(1); return nil }
			})
			old, now := heldObject{testObject("k", "1", 1000), `"1"`, ""}, heldObject{testObject("k", "2", 1000), `"2"`, ""}
			if c.exists {
				s3.put(old)
			}
			s3.hold(true)
			req := head("k")
			if c.noStore {
				req = withCacheControl(req, wantsNoStore)
			}
			slow := n.background(req, old.Object)
			answer := s3.nextRequest(t)
			s3.hold(false)
			s3.put(now)
			applyPurge(state, false, objectScope("k"))
			if c.newCouncil {
				state.Join([16]byte{2})
				state.Grant([16]byte{2}, time.Now(), 100*365*24*time.Hour)
			}
			n.read(t, get("k"), now.Object)
			answer()
			<-slow.ended
			s3.requests()
			n.read(t, get("k"), now.Object)
			if asked := s3.requests(); orders.Load() != 0 || len(asked) != 0 {
				t.Errorf("%+v: %d purges, and the next read asked S3 for %v", c, orders.Load(), asked)
			}
		}
	})
}

// While each request of a slow read is in progress, the object is replaced, purged and cached again.
func TestAResponseThatIsOvertakenAgainCausesNoPurge(t *testing.T) {
	for times := 2; times <= 4; times++ {
		inBubble(t, func(t *testing.T) {
			var orders atomic.Int64
			n, s3, state := newHeldNode(t, func(o *node.Options) {
				o.Purge = func(context.Context, purge.Order, time.Duration) error { orders.Add(1); return nil }
			})
			s3.put(numberedVersion(0))
			s3.hold(true)
			slow := n.background(head("k"), numberedVersion(times).Object)
			for i := 1; i <= times; i++ {
				answer := s3.nextRequest(t)
				s3.hold(false)
				s3.put(numberedVersion(i))
				applyPurge(state, false, objectScope("k"))
				n.read(t, get("k"), numberedVersion(i).Object)
				s3.hold(i < times)
				answer()
			}
			slow.end(t, "the slow reader")
			if synctest.Wait(); orders.Load() != 0 {
				t.Errorf("overtaken %d times: got %d purges, want none", times, orders.Load())
			}
		})
	}
}

// While the HEAD that keeps new bytes is in progress, the object is replaced, purged and cached again.
func TestAnOvertakenHeadAfterThePurgeCausesNoPurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var orders atomic.Int64
		var state *purge.State
		complete := make(chan struct{})
		n, s3, state := newHeldNode(t, func(o *node.Options) {
			o.Purge = func(context.Context, purge.Order, time.Duration) error {
				orders.Add(1)
				applyPurge(state, false, objectScope("k"))
				<-complete
				return nil
			}
		})
		s3.put(numberedVersion(1))
		n.read(t, get("k"), numberedVersion(1).Object)
		s3.put(numberedVersion(2))
		first := n.background(withCacheControl(head("k"), wantsNoCache), numberedVersion(2).Object)
		synctest.Wait()
		s3.hold(true)
		close(complete)
		answerHead := s3.nextRequest(t)
		s3.hold(false)
		s3.put(numberedVersion(3))
		applyPurge(state, false, objectScope("k"))
		n.read(t, get("k"), numberedVersion(3).Object)
		answerHead()
		first.end(t, "the first reader")
		if synctest.Wait(); orders.Load() != 1 {
			t.Errorf("got %d purges, want only that of version 1", orders.Load())
		}
	})
}

// numberedVersion returns a version of the object k with its own ETag.
func numberedVersion(number int) heldObject {
	v := strconv.Itoa(number)
	return heldObject{testObject("k", v, 1000), `"` + v + `"`, ""}
}

// After a restart without a quorum, a node may have applied fewer purges than when it stored a version. That
// version then always looks newer than S3's answer.
func TestVersionFromLaterPurgesIsConfirmedOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, isDeleted := range []bool{false, true} {
			var orders atomic.Int64
			c := newPurged(t, []string{"alone"}, func(kit *testCluster) {
				kit.adjustNode = func(o *node.Options) {
					o.Purge = func(context.Context, purge.Order, time.Duration) error { orders.Add(1); return nil }
				}
			})
			n, state := c.nodes["alone"], c.states["alone"]
			n.read(t, get("k"), c.put("k", "1", 1000, s3test.Meta{}))
			c.settle(t)
			state.Join([16]byte{})
			state.Join(council) // as after a start, no purge is applied
			c.put("k", "2", 1000, s3test.Meta{})
			if isDeleted {
				c.s3.Delete(bucket, "k")
			}
			c.s3.Forget()
			c.s3.Choose(func(s3test.Request) s3test.Stub {
				if c.s3.Count(http.MethodHead, bucket, "k") > 10 {
					return s3test.Stub{Status: http.StatusBadRequest} // ends a fetch that repeats its HEAD forever
				}
				return s3test.Stub{}
			})
			_, err := n.Open(t.Context(), withCacheControl(head("k"), wantsNoCache))
			if heads := c.s3.Count(http.MethodHead, bucket, "k"); (err != nil) != isDeleted || heads != 2 || orders.Load() != 1 {
				t.Errorf("deleted %v: %d HEADs and %d purges, want 2 and 1: %v", isDeleted, heads, orders.Load(), err)
			}
		}
	})
}

// The HEAD that keeps new bytes after a purge shows that S3 has replaced a version that was cached meanwhile.
func TestHeadAfterThePurgeEndsAReplacedVersion(t *testing.T) {
	for _, isDeleted := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			var orders atomic.Int64
			var state *purge.State
			complete := make(chan struct{})
			n, s3, state := newHeldNode(t, func(o *node.Options) {
				o.Purge = func(context.Context, purge.Order, time.Duration) error {
					orders.Add(1)
					applyPurge(state, false, objectScope("k"))
					<-complete
					return nil
				}
			})
			version := func(v string) heldObject { return heldObject{testObject("k", v, 1000), `"` + v + `"`, ""} }
			s3.put(version("1"))
			n.read(t, get("k"), version("1").Object)
			s3.put(version("2"))
			first := n.background(withCacheControl(head("k"), wantsNoCache), version("2").Object)
			synctest.Wait()
			s3.hold(true)
			second := n.background(head("k"), version("2").Object)
			answerSecond := s3.nextRequest(t)
			if s3.put(version("3")); isDeleted {
				s3.delete("k")
			}
			close(complete)
			answerHead := s3.nextRequest(t)
			answerSecond()
			second.end(t, "the second reader")
			answerHead()
			synctest.Wait() // further requests are still held
			if orders.Load() != 2 {
				t.Errorf("deleted %v: %d purges, want one for each replaced version", isDeleted, orders.Load())
			}
			s3.hold(false)
			for len(s3.arrived) > 0 {
				(<-s3.arrived)()
			}
			<-first.ended
		})
	}
}

// S3 gets its former ETag back while the HEAD after a purge is on its way. That HEAD ends the version that was cached
// meanwhile, so the response must wait for a second purge.
func TestAResponseWaitsForThePurgeThatItsLastHeadBegins(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var state *purge.State
		complete := make(chan struct{})
		n, s3, state := newHeldNode(t, func(o *node.Options) {
			o.Purge = func(context.Context, purge.Order, time.Duration) error {
				applyPurge(state, false, objectScope("k"))
				<-complete
				return nil
			}
		})
		version := func(v string) heldObject { return heldObject{testObject("k", v, 1000), `"` + v + `"`, ""} }
		s3.put(version("1"))
		n.read(t, get("k"), version("1").Object)
		s3.put(version("2"))
		first := n.background(withCacheControl(head("k"), wantsNoCache), version("2").Object)
		synctest.Wait()
		s3.hold(true)
		s3.put(version("3"))
		second := n.background(head("k"), version("3").Object)
		answerSecond := s3.nextRequest(t)
		s3.put(version("2"))
		complete <- struct{}{}
		answerHead := s3.nextRequest(t)
		answerSecond()
		second.end(t, "the second reader")
		s3.hold(false)
		answerHead()
		synctest.Wait()
		if len(first.ended) > 0 {
			t.Error("the first reader has its response before the purge of version 3 is complete")
		}
		close(complete)
		first.end(t, "the first reader")
	})
}

// The owner's 404 arrives when this node has a copy of the object that was created since.
func TestOvertaken404OfTheOwnerCausesNoPurge(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, func(c *testCluster) { c.fresh.NotFound = 0 })
		_, others := c.owner("k")
		c.put("other", "1", 1, s3test.Meta{})
		c.refused = func() {
			c.refused = nil
			c.clock.pass(time.Second)
			c.copyEverywhere(t, get("k"), c.put("k", "1", 1000, s3test.Meta{}))
		}
		others[0].expectStatus(t, get("k"), http.StatusNotFound)
		c.expectPurges(t, 0)
	})
}
