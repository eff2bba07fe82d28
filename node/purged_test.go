package node_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// purgedObjects are the objects of the tests of scopes, with their tags.
var purgedObjects = map[string]string{"a/1": "red", "a/2": "red, blue", "b/1": "blue", "b/2": ""}

// A hard purge covers what is in its scope, on all nodes and in all copies. S3 is asked once for
// each of these objects, and for no other.
func TestHardPurgeScopes(t *testing.T) {
	for name, s := range map[string]struct {
		scopes []purge.Scope
		dead   []string
	}{
		"object":                         {[]purge.Scope{objectScope("a/1")}, []string{"a/1"}},
		"two objects":                    {[]purge.Scope{objectScope("a/1"), objectScope("b/2")}, []string{"a/1", "b/2"}},
		"prefix":                         {[]purge.Scope{{Kind: purge.Prefix, Bucket: bucket, Name: "a/"}}, []string{"a/1", "a/2"}},
		"tag":                            {[]purge.Scope{tagScope("blue")}, []string{"a/2", "b/1"}},
		"bucket":                         {[]purge.Scope{{Kind: purge.Bucket, Bucket: bucket}}, []string{"a/1", "a/2", "b/1", "b/2"}},
		"all":                            {[]purge.Scope{everything}, []string{"a/1", "a/2", "b/1", "b/2"}},
		"another bucket":                 {[]purge.Scope{{Kind: purge.Bucket, Bucket: "other"}}, nil},
		"a part of a name, and of a tag": {[]purge.Scope{objectScope("a/"), tagScope("re")}, nil},
	} {
		for _, size := range []int64{1000, lessUnderRace[int64](2*mib+1, 300<<10)} {
			runInBubble(t, name, func(t *testing.T) { testScope(t, size, s.scopes, s.dead) })
		}
	}
}

func testScope(t *testing.T, size int64, scopes []purge.Scope, dead []string) {
	c := newPurged(t, three)
	held := make(map[string]pattern.Object)
	for key, tags := range purgedObjects {
		held[key] = c.put(key, "1", size, withTags(tags))
		for range 2 {
			for _, n := range c.nodes {
				n.read(t, get(key), held[key])
				c.settle(t)
			}
		}
		c.put(key, "2", size, withTags(tags))
	}
	c.s3.Forget()
	c.purge(scopes...)
	for _, key := range dead {
		o := held[key]
		o.Version = "2"
		held[key] = o
	}
	for key, o := range held {
		for _, n := range c.nodes {
			n.read(t, get(key), o)
			n.read(t, head(key), o)
			n.read(t, getRange(key, 10, 500), o)
			c.settle(t)
		}
	}
	if got := c.s3.Count("", "", ""); got != len(dead) {
		t.Errorf("S3 was asked %d times, want a GET of each of %v: %v", got, dead, c.s3.Requests())
	}
}

// A purge of an object covers all its versions.
func TestPurgeCoversAllVersions(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		old := c.put("k", "1", 1000, s3test.Meta{VersionID: "v1"})
		now := c.put("k", "2", 1000, s3test.Meta{VersionID: "v2"})
		req := get("k")
		req.Key.Version = "v1"
		read := func() {
			for _, n := range c.nodes {
				n.read(t, req, old)
				n.read(t, get("k"), now)
				c.settle(t)
			}
		}
		read()
		c.expectRequests("k", 0, 2)
		c.purge(objectScope("k"))
		read()
		c.expectRequests("k", 0, 4)
	})
}

// After a soft purge, stale objects are served while one request fetches the new version.
func TestSoftPurgeServesStale(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range []int64{1000, 2 * mib} {
			c := newPurged(t, three)
			old := c.put("k", "1", size, withTags("red"))
			for range 2 {
				for _, n := range c.nodes {
					n.read(t, get("k"), old)
					c.settle(t)
				}
			}
			now := c.put("k", "2", size, withTags("red"))
			c.s3.Forget()
			c.soft(tagScope("red"))
			gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
			for range 3 {
				for _, n := range c.nodes {
					res := n.read(t, get("k"), old)
					if res.Outcome != object.Stale || res.TTL >= 0 {
						t.Errorf("%v, fresh for %v, want STALE and not fresh", res.Outcome, res.TTL)
					}
				}
			}
			<-gate.Reached()
			gate.Open()
			c.settle(t)
			for _, n := range c.nodes {
				n.read(t, get("k"), now)
				c.settle(t)
			}
			for range 2 {
				for _, n := range c.nodes {
					res := n.read(t, get("k"), now)
					if res.Outcome != object.Hit || res.TTL <= 0 {
						t.Errorf("%v, fresh for %v, want a hit", res.Outcome, res.TTL)
					}
				}
			}
			c.expectRequests("k", 1, 1)
		}
	})
}

// If the object has not changed, one conditional GET revalidates it. Its bytes are not fetched
// again, and it returns to the hot set.
func TestSoftPurgeOfUnchangedObject(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		o := c.put("k", "1", 1000, s3test.Meta{})
		for _, n := range c.nodes {
			n.read(t, get("k"), o)
			c.settle(t)
		}
		c.s3.Forget()
		c.soft(objectScope("k"))
		for range 3 {
			for _, n := range c.nodes {
				n.read(t, get("k"), o)
				c.settle(t)
			}
		}
		for _, n := range c.nodes {
			if res := n.read(t, get("k"), o); res.Source != object.SourceHot {
				t.Errorf("the source is %v, want memory", res.Source)
			}
		}
		c.expectRequests("k", 1, 0)
	})
}

// A soft purge does not extend stale-while-revalidate and stale-if-error.
func TestSoftPurgeKeepsStaleLimits(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, []string{"alone"}, func(c *testCluster) { c.fresh.StaleWhileRevalidate = 0 })
		n := c.nodes["alone"]
		o := c.put("k", "1", 1000, s3test.Meta{})
		n.read(t, get("k"), o)
		c.settle(t)
		c.soft(everything)
		if res := n.read(t, get("k"), o); res.Outcome != object.Revalidated {
			t.Errorf("%v, want REVALIDATED", res.Outcome)
		}
		c.expectRequests("k", 1, 1)
		c.soft(everything)
		c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
		if res := n.read(t, get("k"), o); res.Outcome != object.Stale {
			t.Errorf("%v, want STALE: S3 fails", res.Outcome)
		}
		c.clock.pass(26 * time.Hour)
		n.expectStatus(t, get("k"), 500)
	})
}

// A purge covers cached 404s and 403s.
func TestPurgeCoversAbsences(t *testing.T) {
	for _, status := range []int{404, 403} {
		for name, scope := range map[string]purge.Scope{
			"object": objectScope("k"), "prefix": {Kind: purge.Prefix, Bucket: bucket, Name: "k"},
			"bucket": {Kind: purge.Bucket, Bucket: bucket}, "all": everything,
		} {
			for _, soft := range []bool{false, true} {
				runInBubble(t, name, func(t *testing.T) {
					c := newPurged(t, three)
					c.put("other", "1", 1, s3test.Meta{})
					if status == 403 {
						c.s3.Script(bucket, "k", s3test.Stub{Status: 403, Code: "AccessDenied"})
					}
					for _, n := range c.nodes {
						n.expectStatus(t, get("k"), status)
					}
					c.expectRequests("k", 0, 1)
					o := c.put("k", "1", 1000, s3test.Meta{})
					c.purge(objectScope("kk"), tagScope("red"))
					c.nodes[three[0]].expectStatus(t, get("k"), status)
					c.order(soft, []purge.Scope{scope}, three...)
					for _, n := range c.nodes {
						n.read(t, get("k"), o)
						c.settle(t)
					}
					c.expectRequests("k", 0, 2)
				})
			}
		}
	}
}

// A purged object without a strong ETag is fetched again with one GET.
func TestPurgeWithoutStrongETag(t *testing.T) {
	for name, m := range map[string]s3test.Meta{"weak": {ETag: `W/"1"`}, "none": {NoETag: true}} {
		runInBubble(t, name, func(t *testing.T) {
			c := newPurged(t, three)
			old := c.put("k", "1", 3*mib, m)
			for _, n := range c.nodes {
				n.read(t, get("k"), old)
				c.settle(t)
			}
			now := c.put("k", "2", 3*mib, m)
			c.purge(objectScope("k"))
			for _, n := range c.nodes {
				n.read(t, getRange("k", mib, 2*mib), now)
				n.read(t, get("k"), now)
				c.settle(t)
			}
			if gets := c.s3.Count("GET", bucket, "k"); gets != 2 {
				t.Errorf("%d GETs, want 2: %v", gets, c.s3.Requests())
			}
		})
	}
}

// A hard purge arrives while an object is revalidated in the background. S3's earlier answer is
// neither stored nor served.
func TestHardPurgeDuringBackgroundFetch(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range []int64{1000, 2 * mib} {
			n, s3, state := newHeldNode(t, func(o *node.Options) {
				b := o.Buckets[bucket]
				b.Freshness.StaleWhileRevalidate = time.Hour
				o.Buckets[bucket] = b
			})
			versions := make([]heldObject, 3)
			for i, version := range []string{"1", "2", "3"} {
				versions[i] = heldObject{testObject("k", version, size), fmt.Sprintf("%q", version), "red"}
			}
			s3.put(versions[0])
			n.read(t, get("k"), versions[0].Object)
			n.settle(t)
			applyPurge(state, true, tagScope("red"))
			s3.put(versions[1])
			s3.hold(true)
			n.read(t, get("k"), versions[0].Object) // stale
			let := s3.nextRequest(t)
			s3.put(versions[2])
			applyPurge(state, false, objectScope("k"))
			s3.hold(false)
			n.read(t, get("k"), versions[2].Object)
			let()
			n.settle(t)
			s3.requests()
			n.read(t, get("k"), versions[2].Object)
			if asked := s3.requests(); len(asked) != 0 {
				t.Errorf("S3 was asked again: %v", asked)
			}
		}
	})
}

// The same if S3 answers with a 304.
func TestHardPurgeDuringRevalidation(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		n, s3, state := newHeldNode(t, func(o *node.Options) {
			b := o.Buckets[bucket]
			b.Freshness.StaleWhileRevalidate = time.Hour
			o.Buckets[bucket] = b
		})
		s3.confirms = true
		old, now := heldObject{testObject("k", "1", 1000), `"1"`, "red"}, heldObject{testObject("k", "2", 1000), `"2"`, "red"}
		s3.put(old)
		n.read(t, get("k"), old.Object)
		n.settle(t)
		applyPurge(state, true, tagScope("red"))
		s3.hold(true)
		n.read(t, get("k"), old.Object) // stale
		let := s3.nextRequest(t)
		s3.put(now)
		applyPurge(state, false, objectScope("k"))
		s3.hold(false)
		let()
		synctest.Wait()
		// The chunks have their own purge indexes, so the test reads the info first.
		if res := n.read(t, head("k"), now.Object); res.Info.Get(versionHeader) != "2" {
			t.Errorf("version %s", res.Info.Get(versionHeader))
		}
		n.read(t, get("k"), now.Object)
	})
}

// A purged object is fetched again, not revalidated. A copy onto itself within a second has the
// same ETag and Last-Modified, but may have other headers.
func TestPurgedObjectIsNotRevalidated(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		// An empty object has no dead bytes, which alone would rule out a conditional GET.
		for _, k := range []struct {
			leased bool
			size   int64
		}{{true, 1000}, {false, 1000}, {true, 0}, {false, 0}} {
			leased := k.leased
			c := newPurged(t, three) // the ring is new, so former owners may have the bytes
			m := s3test.Meta{ETag: `"same"`, Header: http.Header{versionHeader: {"1"}}}
			c.readEverywhere(t, "k", "1", k.size, m)
			m.Header = http.Header{versionHeader: {"2"}}
			o := c.put("k", "1", k.size, m)
			c.purge(objectScope("k"))
			if !leased {
				c.revokeLeases(three...)
			}
			for _, n := range c.nodes {
				if res := n.read(t, get("k"), o); res.Info.Get(versionHeader) != "2" {
					t.Errorf("leased %t: got the header from before the purge: %s", leased, res.Info.Get(versionHeader))
				}
				c.settle(t)
			}
		}
	})
}

// A purged object is not served if S3 fails, whatever stale-if-error allows.
func TestPurgedObjectIsNotServedStale(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		c.readEverywhere(t, "small", "1", 1000, withTags("red"))
		c.readEverywhere(t, "large", "1", 2*mib, withTags("red"))
		c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
		c.purge(tagScope("red"))
		for _, n := range c.nodes {
			for _, req := range []*object.ReadRequest{get("small"), head("small"), get("large"), getRange("large", 5, 9)} {
				n.expectStatus(t, req, 500)
			}
		}
	})
}
