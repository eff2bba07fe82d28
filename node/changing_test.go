package node_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// withoutTTL gives a cluster's bucket the default freshness, under which each read is revalidated.
func withoutTTL(c *testCluster) { c.fresh = object.Freshness{Basis: object.Unstated} }

// withoutStaleIfError lets a HEAD end the cached version before the new bytes have arrived.
func withoutStaleIfError(c *testCluster) { c.fresh.StaleIfError = 0 }

// strongReads returns a strongly consistent read of each kind.
func strongReads() map[string]func() *object.ReadRequest {
	return map[string]func() *object.ReadRequest{
		"GET":   func() *object.ReadRequest { return confirmed(partial(get("k"))) },
		"HEAD":  func() *object.ReadRequest { return confirmed(partial(head("k"))) },
		"range": func() *object.ReadRequest { return confirmed(readOf("k", 10, 60)) },
	}
}

func TestAnObjectThatChangesBetweenAllReadsCostsOneRequestForEach(t *testing.T) {
	for kind, read := range strongReads() {
		for _, size := range []int64{1000, 2 * mib} {
			runInBubble(t, fmt.Sprint(kind, " of ", size), func(t *testing.T) {
				c := newWatching(t, withoutTTL)
				readVersion := func(version int) (requests int, bytes int64) {
					o := c.put("k", fmt.Sprint(version), size, s3test.Meta{})
					c.s3.Forget()
					c.nodes[three[version%3]].read(t, read(), o)
					c.settle(t)
					bytes, _ = c.s3.Bytes(bucket, "k")
					return c.s3.Count("", bucket, "k"), bytes
				}
				for version := range 10 {
					// The first two changes come unexpectedly, and so cost a HEAD too.
					if got, _ := readVersion(version); got > 2 || got != 1 && version > 2 {
						t.Errorf("version %d cost %d requests, want 1", version, got)
					}
				}
				readVersion(9) // its GET shows that the changes have ended
				for range 3 {
					if requests, bytes := readVersion(9); requests != 1 || bytes != 0 {
						t.Errorf("an unchanged object cost %d requests and %d bytes, want 1 and 0", requests, bytes)
					}
				}
				c.expectPurges(t, 0)
			})
		}
	}
}

func TestAnObjectThatChangesNowAndThenIsFetchedOnceForEachVersion(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, withoutTTL)
		for version := range 5 {
			o := c.put("k", fmt.Sprint(version), 1000, s3test.Meta{})
			for range 2 {
				c.nodes[three[0]].read(t, confirmed(get("k")), o)
			}
		}
		if got, _ := c.s3.Bytes(bucket, "k"); got != 5000 {
			t.Errorf("S3 sent %d bytes, want each of the five versions once", got)
		}
	})
}

func TestARevalidatedReadHasTheCurrentHeaders(t *testing.T) {
	for kind, read := range strongReads() {
		for _, field := range []string{"X-Amz-Meta-A", "X-Amz-Version-Id", "X-Amz-Tagging-Count", "X-Amz-Object-Lock-Mode"} {
			runInBubble(t, kind+", "+field, func(t *testing.T) {
				c := newWatching(t, withoutTTL)
				for _, want := range []string{"", "1", "1", "2", ""} { // all within one second
					meta := s3test.Meta{Header: http.Header{}}
					if want != "" {
						meta.Header.Set(field, want)
					}
					o := c.put("k", "1", 1000, meta)
					for _, n := range c.nodes {
						if got := n.read(t, read(), o).Info.Get(field); got != want {
							t.Errorf("got %q, want %q", got, want)
						}
					}
				}
			})
		}
	}
}

func TestARevalidationWithoutATTLIsWrittenOnceAMinute(t *testing.T) {
	for kind, read := range strongReads() {
		runInBubble(t, kind, func(t *testing.T) {
			c := newCluster(t, []string{"alone"}, withoutTTL)
			n, o := c.nodes["alone"], c.put("k", "1", 1000, s3test.Meta{})
			n.read(t, get("k"), o)
			written := map[time.Time]bool{}
			for i := range 90 {
				c.s3.Everything(&s3test.Stub{Header: http.Header{"Cf-Ray": {fmt.Sprint(i)}}}) // differs in each response
				n.read(t, read(), o)
				info, _ := n.store.Info(n.WithOriginID(get("k").Key))
				written[info.Validated] = true
				c.clock.pass(2 * time.Second)
			}
			if len(written) < 3 || len(written) > 4 {
				t.Errorf("got %d times of validation on the disk in three minutes, want one for each minute", len(written))
			}
		})
	}
}

func TestABackgroundRevalidationBringsTheBytesOfASmallObject(t *testing.T) {
	for name, etag := range map[string]string{"strong": `"%d"`, "weak": `W/"%d"`} {
		for _, size := range []int64{1000, mib} {
			runInBubble(t, fmt.Sprint(name, " ", size), func(t *testing.T) {
				c := newWatching(t)
				n, old := c.nodes[three[0]], c.put("k", "1", size, s3test.Meta{ETag: fmt.Sprintf(etag, 1)})
				n.read(t, get("k"), old)
				c.settle(t)
				now := c.put("k", "2", size, s3test.Meta{ETag: fmt.Sprintf(etag, 2)})
				c.clock.pass(c.fresh.Default + time.Second)
				gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
				n.read(t, get("k"), old)
				gate.Open()
				c.settle(t)
				c.s3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
				n.read(t, get("k"), now)
			})
		}
	}
}

func TestABackgroundRevalidationFetchesNoBytesThatNobodyHasRead(t *testing.T) {
	for _, version := range []string{"1", "2"} {
		runInBubble(t, "version "+version, func(t *testing.T) {
			c := newWatching(t)
			n, old := c.nodes[three[0]], c.put("k", "1", 1000, s3test.Meta{})
			n.read(t, head("k"), old)
			c.settle(t)
			c.put("k", version, 1000, s3test.Meta{})
			c.clock.pass(c.fresh.Default + time.Second)
			c.s3.Forget()
			gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
			n.read(t, head("k"), old)
			gate.Open()
			c.settle(t)
			for _, r := range c.s3.Requests() {
				if r.Method != http.MethodHead {
					t.Errorf("got %v, want only HEADs", r)
				}
			}
		})
	}
}

// The purge of the old version covers the new one too. A second HEAD keeps that, unless S3 has a third one by then.
func TestAHeadReaderKeepsOnlyTheVersionThatOutlastsThePurge(t *testing.T) {
	for last, heads := range map[string]int{"2": 2, "3": 3} {
		runInBubble(t, last, func(t *testing.T) {
			c := newWatching(t)
			owner, _ := c.owner("k")
			owner.read(t, get("k"), c.put("k", "1", 1001, s3test.Meta{}))
			second := c.put("k", "2", 1002, s3test.Meta{})
			now := second
			c.applied = func(context.Context) { now = c.put("k", last, 1002, s3test.Meta{}) }
			c.s3.Forget()
			owner.read(t, withCacheControl(head("k"), wantsNoCache), second)
			if got := owner.read(t, head("k"), now).Info.ETag; got != s3test.ETag(now) {
				t.Errorf("got the ETag %s, want %s", got, s3test.ETag(now))
			}
			c.expectRequests("k", heads, 0)
		})
	}
}

func TestAnUnstoredResponseDoesNotKeepANewVersionOutOfTheCache(t *testing.T) {
	for _, etag := range []string{`"%s"`, `W/"%s"`} {
		runInBubble(t, etag, func(t *testing.T) {
			n, s3, _ := newHeldNode(t)
			version := func(v string) heldObject { return heldObject{testObject("k", v, 1000), fmt.Sprintf(etag, v), ""} }
			old, now := version("1"), version("2")
			s3.put(old)
			n.read(t, get("k"), old.Object)
			elapse(time.Second)
			s3.put(now)
			s3.hold(true)
			first := n.background(withCacheControl(get("k"), wantsNoCache), now.Object)
			answer := s3.nextRequest(t)
			s3.hold(false)
			n.read(t, withCacheControl(get("k"), func(c *object.CacheControl) { c.NoCache, c.NoStore = true, true }), now.Object)
			answer()
			first.end(t, "the first reader")
			n.settle(t)
			n.read(t, get("k"), now.Object)
		})
	}
}

// The cached version has expired, and its revalidation is slow. Then S3 gets a new version.
func TestWhichReadersOfAnExpiredObjectNeedTheirOwnRevalidation(t *testing.T) {
	for name, c := range map[string]struct {
		req       *object.ReadRequest
		isPurged  bool
		isCurrent bool
	}{
		"a plain reader":     {req: get("k")},
		"max-age=0":          {req: withCacheControl(get("k"), func(c *object.CacheControl) { c.MaxAge = 0 }), isCurrent: true},
		"after a soft purge": {req: get("k"), isPurged: true, isCurrent: true},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3, state := newHeldNode(t, withBucket(func(b *node.Bucket) { b.Freshness = object.Freshness{Default: time.Minute} }))
			old, now := heldObject{testObject("k", "1", 1000), `"1"`, ""}, heldObject{testObject("k", "2", 1000), `"2"`, ""}
			s3.put(old)
			n.read(t, get("k"), old.Object)
			elapse(2 * time.Minute)
			s3.hold(true)
			either := old.Object
			either.Version = ""
			first := n.background(get("k"), either)
			answer := s3.nextRequest(t)
			s3.hold(false)
			if s3.put(now); c.isPurged {
				applyPurge(state, true, objectScope("k"))
			}
			want := old
			if c.isCurrent {
				want = now
			}
			second := n.background(c.req, want.Object)
			synctest.Wait()
			answer()
			first.end(t, "the first reader")
			second.end(t, "the second reader")
		})
	}
}

// The range's GET is also the check of a partly cached object, whose time limit must not end the body.
func TestARangeWithNoStoreOfAPartlyCachedObjectCostsOneGet(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t)
		o := s3.put("k", "1", 8*mib)
		n.read(t, readOf("k", 0, 1000), o)
		elapse(time.Minute)
		s3.serve(connection{rate: 10 * mib})
		n.read(t, withPurpose(withCacheControl(readOf("k", mib, 3*mib), wantsNoStore), object.ToOpen), o)
		s3.expectRequests(t, 0, 1)
	})
}

// The primary fails between the HEAD that shows a new version and the GET for its bytes.
func TestAReplicaDoesNotBringBackAVersionThatAHeadHasEnded(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, withSecondS3, withoutStaleIfError)
		owner, _ := c.owner("k")
		old := c.put("k", "1", 1000, s3test.Meta{})
		c.replica.Put(old, s3test.Meta{})
		owner.read(t, get("k"), old)
		c.put("k", "2", 1000, s3test.Meta{LastModified: s3test.LastModified.Add(time.Hour)})
		c.s3.Everything(&s3test.Stub{Method: http.MethodGet, Status: http.StatusInternalServerError})
		if res, err := owner.Open(t.Context(), withCacheControl(get("k"), wantsNoCache)); err == nil {
			res.CloseBody()
			t.Errorf("got the ETag %s from the replica, want an error", res.Info.ETag)
		}
	})
}

func TestManyReadersDownloadEachVersionOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3 := startTimedNode(t, withBucket(func(b *node.Bucket) { b.Freshness = object.Freshness{Basis: object.Unstated} }))
		const versions, size, readersEach = 5, 100_000, 100
		// S3 responds in the order of the requests. The order of two responses at the same instant would be random.
		inOrder := make([]connection, versions*readersEach)
		for i := range inOrder {
			inOrder[i].delay = roundTrip + time.Duration(i)
		}
		s3.serve(connection{}, inOrder...)
		var readers sync.WaitGroup
		for version := range versions {
			s3.put("k", fmt.Sprint(version), size)
			for range readersEach { // the revalidations overlap all the time
				readers.Go(func() {
					res, err := n.Open(t.Context(), confirmed(get("k")))
					if err == nil {
						err = drain(res)
					}
					if err != nil {
						t.Error(err)
					}
				})
				elapse(roundTrip / 10)
			}
		}
		if readers.Wait(); s3.sent() != versions*size {
			t.Errorf("S3 sent %d bytes, want each of the %d versions once", s3.sent(), versions)
		}
	})
}

func TestTheOldVersionIsServedStaleIfOnlyTheGetForTheNewOneFails(t *testing.T) {
	for name, age := range map[string]time.Duration{"in the background": time.Second, "for a reader": time.Hour} {
		runInBubble(t, name, func(t *testing.T) {
			c := newWatching(t)
			n, old := c.nodes[three[0]], c.put("k", "1", 1000, s3test.Meta{})
			n.read(t, get("k"), old)
			c.put("k", "2", 1000, s3test.Meta{})
			c.clock.pass(c.fresh.Default + age)
			c.s3.Everything(&s3test.Stub{Method: http.MethodGet, Status: http.StatusInternalServerError})
			for range 2 {
				if res := n.read(t, get("k"), old); res.Outcome != object.Stale {
					t.Errorf("got %v, want STALE", res.Outcome)
				}
				elapse(10 * time.Second)
			}
		})
	}
}

func TestALaterReaderHedgesAHungRevalidation(t *testing.T) {
	withConfirmations(t, "hung", func(t *testing.T, n confirmingNode) {
		o := n.cache(t, 2*mib)
		n.s3.serve(connection{}, connection{delay: time.Minute})
		hung := n.startRead(t, n.request(get("k")), o)
		elapse(10 * roundTrip)
		n.read(t, n.request(get("k")), o)
		if got := hung(); got > 12*roundTrip {
			t.Errorf("the first reader waited %v, want at most %v", got, 12*roundTrip)
		}
	})
}

func TestParallelRangesOfANewOwnerFetchNothingThatTheFormerOwnerHas(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, key := newCluster(t, four), movedKey(t, "k")
		c.members(four[:3]...)
		o := c.put(key, "1", 16*mib, s3test.Meta{})
		c.nodes[four[0]].read(t, get(key), o)
		c.settle(t)
		c.s3.Forget()
		c.members(four...)
		var readers sync.WaitGroup
		for from := int64(0); from < o.Size; from += mib {
			readers.Go(func() { c.nodes[four[3]].read(t, readOf(key, from, from+mib), o) })
		}
		readers.Wait()
		c.expectRequests(key, 0, 0)
	})
}
