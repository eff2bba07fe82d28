package node_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
)

// The ETag stays the same, so only the purge can end the variants.
func TestPurgeEndsVariants(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		d := c.deriving()
		for _, n := range c.nodes {
			n.KeepCopies(1 << 30)
		}
		meta := withTags("red")
		meta.ETag = `"same"`
		for i, scope := range []purge.Scope{
			everything, objectScope("dir/k"), tagScope("red"),
			{Kind: purge.Prefix, Bucket: bucket, Name: "dir/"},
			{Kind: purge.Bucket, Bucket: bucket},
			everything,
		} {
			source := c.put("dir/k", fmt.Sprint(i), 5000, meta)
			c.purge(scope)
			for _, size := range []int64{100, 300 << 10} { // for the hot sets, and for copies on the disks
				c.readOnAll(variant("dir/k", size), d.of(source, size))
			}
			d.expectJobs(t, int64(2*i+2))
		}
	})
}

func TestVariantIsRevalidatedWithItsSource(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, func(c *testCluster) { c.fresh.StaleWhileRevalidate = 0 })
		d := c.deriving()
		source := c.put("k", "1", 5000, s3test.Meta{})
		owner, others := c.owner("k")
		for _, size := range []int64{100, 200} {
			c.readOnAll(variant("k", size), d.of(source, size))
		}
		for name, outdate := range map[string]func() *object.ReadRequest{
			"age":        func() *object.ReadRequest { c.clock.pass(2 * time.Hour); return variant("k", 100) },
			"soft purge": func() *object.ReadRequest { c.soft(objectScope("k")); return variant("k", 100) },
			"no-cache":   func() *object.ReadRequest { return withCacheControl(variant("k", 100), wantsNoCache) },
		} {
			t.Log(name)
			c.s3.Forget()
			c.clock.pass(time.Second)
			expectOutcome(t, others[0].read(t, outdate(), d.of(source, 100)), object.Revalidated, false)
			for _, size := range []int64{100, 200} {
				expectOutcome(t, owner.read(t, variant("k", size), d.of(source, size)), object.Hit, false)
			}
			c.expectRequests("k", 1, 0)
		}
		d.expectJobs(t, 2)

		source = c.put("k", "2", 5000, s3test.Meta{})
		expectOutcome(t, others[0].read(t, withCacheControl(variant("k", 100), wantsNoCache), d.of(source, 100)), object.Miss, true)
		for _, size := range []int64{100, 200} {
			c.readOnAll(variant("k", size), d.of(source, size))
		}
		d.expectJobs(t, 4)
		c.expectPurges(t, 1)

		c.s3.Delete(bucket, "k")
		c.clock.pass(2 * time.Hour)
		c.s3.Forget()
		for _, n := range c.nodes {
			n.expectStatus(t, variant("k", 100), http.StatusNotFound)
		}
		others[0].expectStatus(t, withCacheControl(variant("k", 300), wantsCached), http.StatusNotFound)
		if requests := c.s3.Requests(); len(requests) > 2 { // the purge of the deleted version also covers the first 404
			t.Errorf("the 404 is not cached: %v", requests)
		}
	})
}

func TestVariantWithoutALeaseOrAfterAWrite(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newPurged(t, three)
		d := c.deriving()
		c.readOnAll(variant("k", 100), d.of(c.put("k", "1", 5000, s3test.Meta{}), 100))
		_, others := c.owner("k")
		written := c.put("k", "2", 5000, s3test.Meta{})
		remove := c.states[others[0].name(c.testCluster)].AddPending([]purge.Order{{Scopes: []purge.Scope{objectScope("k")}}})
		others[0].read(t, variant("k", 100), d.of(written, 100))
		remove()

		c.revokeLeases(three...)
		c.readOnAll(variant("k", 100), d.of(c.put("k", "3", 5000, s3test.Meta{}), 100))
		d.expectJobs(t, 3)
		c.s3.Everything(&s3test.Stub{Status: 501, Code: "NotImplemented"})
		others[0].expectStatus(t, variant("k", 100), 501)
	})
}

func TestStaleVariants(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three, func(c *testCluster) { c.retry.MaxAttempts = 1 })
		d := c.deriving()
		source := c.put("k", "1", 5000, s3test.Meta{})
		owner, others := c.owner("k")
		want := d.of(source, 100)
		others[0].read(t, variant("k", 100), want)

		c.clock.pass(time.Hour + time.Second)
		expectOutcome(t, others[0].read(t, variant("k", 100), want), object.Stale, false)
		synctest.Wait()
		expectOutcome(t, others[0].read(t, variant("k", 100), want), object.Hit, false)
		c.clock.pass(time.Hour + time.Second)
		expectOutcome(t, others[0].read(t, asVariant(getRange("k", 0, 9), 100), want), object.Revalidated, false)

		c.clock.pass(2 * time.Hour)
		c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
		expectOutcome(t, others[0].read(t, variant("k", 100), want), object.Stale, false)
		if err := owner.store.DropInfo(get("k").Key, object.VersionOf(s3test.ETag(source), source.Size)); err != nil {
			t.Fatal(err)
		}
		owner.store.DropHot(get("k").Key)
		expectOutcome(t, others[0].read(t, variant("k", 100), want), object.Stale, false) // also without the source
		others[0].expectStatus(t, withCacheControl(variant("k", 100), wantsNoCache), 500)
		if err := others[0].errorOf(withCacheControl(variant("k", 100), wantsCached)); !errors.Is(err, object.ErrNotHeld) {
			t.Errorf("only-if-cached: %v", err)
		}
		c.clock.pass(48 * time.Hour)
		others[0].expectStatus(t, variant("k", 100), 500)
		d.expectJobs(t, 1)
	})
}

func TestCacheDirectivesForVariants(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		source := c.put("k", "1", 5000, s3test.Meta{})
		want := d.of(source, 100)
		_, others := c.owner("k")
		n := others[0]
		expectOutcome(t, n.read(t, withCacheControl(variant("k", 100), wantsNoStore), want), object.Bypass, true)
		if err := n.errorOf(withCacheControl(get("k"), wantsCached)); !errors.Is(err, object.ErrNotHeld) {
			t.Errorf("the source after no-store: %v", err)
		}
		n.read(t, get("k"), source)
		if err := n.errorOf(withCacheControl(variant("k", 100), wantsCached)); !errors.Is(err, object.ErrNotHeld) {
			t.Errorf("the variant after no-store: %v", err)
		}
		d.expectJobs(t, 1)
		n.read(t, variant("k", 100), want)
		for _, wants := range []func(*object.CacheControl){wantsCached, wantsNoStore} {
			expectOutcome(t, n.read(t, withCacheControl(variant("k", 100), wants), want), object.Hit, false)
		}
	})
}

func TestVariantsOfUnusualSources(t *testing.T) {
	private := http.Header{"Cache-Control": {"private"}}
	for name, s := range map[string]struct {
		size  int64
		meta  s3test.Meta
		again object.Outcome
	}{
		"empty":                 {0, s3test.Meta{}, object.Hit},
		"weak ETag":             {2 * mib, s3test.Meta{ETag: `W/"x"`}, object.Hit},
		"above the maximum":     {4 * mib, s3test.Meta{}, object.Hit},
		"no-cache":              {5000, s3test.Meta{Header: http.Header{"Cache-Control": {"no-cache"}}}, object.Revalidated},
		"private":               {5000, s3test.Meta{Header: private}, object.Bypass},
		"private, without ETag": {5000, s3test.Meta{Header: private, NoETag: true}, object.Bypass},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, three, func(c *testCluster) { c.fresh.MaxSize = 3 * mib })
			d := c.deriving()
			source := c.put("k", "1", s.size, s.meta)
			_, others := c.owner("k")
			others[0].read(t, variant("k", 100), d.of(source, 100))
			expectOutcome(t, others[1].read(t, asVariant(getRange("k", 10, 19), 100), d.of(source, 100)), s.again, s.again == object.Bypass)
			d.unchanged = func(*object.Info) bool { return true }
			others[0].read(t, variant("k", 200), source)

			d.unchanged = nil
			c.clock.pass(2 * time.Hour)
			s.meta.LastModified = s3test.LastModified.Add(time.Hour)
			others[0].read(t, variant("k", 100), d.of(c.put("k", "2", s.size, s.meta), 100))
		})
	}
}

// A job never sees two versions.
func TestSourceThatChangesDuringAJob(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		d := c.deriving()
		meta := s3test.Meta{Header: http.Header{"Cache-Control": {"no-store"}}}
		c.put("k", "1", 5000, meta)
		d.before = func(context.Context, object.Original) error {
			c.put("k", "2", 5000, meta)
			return nil
		}
		c.nodes[three[0]].read(t, variant("k", 100), d.of(testObject("k", "2", 5000), 100))
		d.expectJobs(t, 2)
	})
}
