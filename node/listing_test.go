package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func entryOf(o pattern.Object) object.ListEntry {
	return object.ListEntry{Name: o.Key, ETag: s3test.ETag(o), Size: o.Size, LastModified: s3test.LastModified.Add(999 * time.Millisecond)}
}

// list gives all nodes a list that was sent just now.
func (c *watchingCluster) list(e object.ListEntry, change ...func(*object.Listing)) {
	l := &object.Listing{Bucket: bucket, Sent: c.clock.now(), Entries: []object.ListEntry{e}}
	for _, f := range change {
		f(l)
	}
	for _, n := range c.nodes {
		n.ApplyListing(l)
	}
}

// awaitLists waits until all nodes have compared all entries.
func (c *testCluster) awaitLists(t *testing.T) {
	t.Helper()
	for _, n := range c.nodes {
		testkit.Until(t, "the lists are compared", func() bool { return n.PendingLists() == 0 })
	}
}

// After a list, no node serves an older version: from memory, a copy or the disk, fresh or stale, or after a restart.
func TestNoReadIsOlderThanAList(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range []int64{1000, 2 * mib} {
			for _, first := range three {
				c := newWatching(t)
				c.copyEverywhere(t, get("k"), c.put("k", "1", size, s3test.Meta{}))
				now := c.put("k", "2", size, s3test.Meta{})
				c.list(entryOf(now))
				c.expectPurges(t, 0)
				c.nodes[first].read(t, get("k"), now)
				c.expectPurges(t, 1)
				c.settle(t)

				now = c.put("k", "3", size, s3test.Meta{})
				c.list(entryOf(now))
				c.list(entryOf(c.object("k", "2", size))) // a list that was delayed
				c.restart()
				c.s3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
				c.nodes[first].expectStatus(t, get("k"), http.StatusServiceUnavailable)
				c.s3.Everything(nil)
				c.nodes[first].read(t, get("k"), now)
			}
		}
	})
}

// Reads come right after lists, also more of these than may wait, and the names are in any order.
func TestReadsComparePendingLists(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		for _, lists := range []int{1, 20} {
			l := &object.Listing{Bucket: bucket}
			var all []pattern.Object
			for _, name := range []string{"m", "z", "a", "m/", "b"} {
				c.copyEverywhere(t, get(name), c.put(name, fmt.Sprint(lists), 1000, s3test.Meta{}))
				all = append(all, c.put(name, fmt.Sprint(lists, "+"), 1000, s3test.Meta{}))
				l.Entries = append(l.Entries, entryOf(all[len(all)-1]))
			}
			for _, n := range c.nodes {
				for range lists - 1 {
					n.ApplyListing(&object.Listing{Bucket: bucket, Entries: []object.ListEntry{{Name: "other"}}})
				}
				n.ApplyListing(l)
			}
			for i, o := range all {
				c.nodes[three[i%3]].read(t, get(o.Key), o)
				c.purge(objectScope(o.Key))
			}
			c.awaitLists(t)
			c.clock.pass(time.Second)
		}
	})
}

func TestOwnListEndsWhatItContradicts(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		c.copyEverywhere(t, get("replaced"), c.put("replaced", "1", 1000, s3test.Meta{}))
		c.nodes[three[0]].expectStatus(t, get("new"), http.StatusNotFound)
		for _, name := range []string{"replaced", "new"} {
			now := c.put(name, "2", 1000, s3test.Meta{})
			c.list(entryOf(now), func(l *object.Listing) { l.IsOwn = true })
			c.readThroughAll(t, get(name), now)
		}
	})
}

func TestListEndsACached404(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		c.put("other", "1", 1, s3test.Meta{})
		c.nodes[three[0]].expectStatus(t, get("k"), http.StatusNotFound)
		o := c.put("k", "1", 10, s3test.Meta{})
		c.list(entryOf(o))
		c.readThroughAll(t, get("k"), o)
	})
}

// S3 has answered before the list, and the answer arrives after it.
func TestListCoversAnEarlierFetch(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for name, earlier := range map[string]*object.ReadRequest{
			"GET": get("k"), "range": readOf("k", 0, 5), "HEAD": head("k"), "404": get("k"),
		} {
			for _, joins := range []bool{false, true} {
				n, s3, _ := newHeldNode(t)
				old, now := heldObject{testObject("k", "1", 1000), `"1"`, ""}, heldObject{testObject("k", "2", 1000), `"2"`, ""}
				if name != "404" {
					s3.put(old)
				}
				s3.hold(true)
				first := n.background(earlier, old.Object)
				answer := s3.nextRequest(t)
				s3.hold(false)
				s3.put(now)
				n.ApplyListing(&object.Listing{Bucket: bucket, Entries: []object.ListEntry{{Name: "k", ETag: now.etag, Size: now.Size}}})
				if joins {
					later := n.background(get("k"), now.Object)
					expectAtRest(t, "the reader shares the fetch, unless that is for a range", func() bool {
						return n.InfoFetchReaders(get("k").Key) == 2 || name == "range"
					})
					answer()
					later.end(t, "the reader that joined after the list")
				} else {
					answer()
				}
				<-first.ended
				n.settle(t)
				n.read(t, get("k"), now.Object)
			}
		}
	})
}

// The owner has answered before the list, and the answer arrives after it.
func TestListCoversACopyOnItsWay(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, size := range []int64{1000, 2 * mib} {
			c := newWatching(t)
			owner, others := c.owner("k")
			old := c.put("k", "1", size, s3test.Meta{})
			owner.read(t, get("k"), old)
			c.settle(t)
			if size > mib { // the next read makes it popular
				others[0].read(t, get("k"), old)
				others[0].read(t, get("k"), old)
			}
			now := c.put("k", "2", size, s3test.Meta{})
			c.answered = func(_, _ string, op peerop.Operation, _ *object.Result) {
				if req := requestOf(op); req != nil && req.Pin == nil {
					c.list(entryOf(now))
					c.awaitLists(t)
				}
			}
			others[0].read(t, get("k"), old)
			synctest.Wait()
			c.answered = nil
			others[0].read(t, get("k"), now)
		}
	})
}

func TestListsRenewOnlyInAnExclusiveBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, isExclusive := range []bool{false, true} {
			c := newWatching(t, func(c *testCluster) { c.fresh.StaleWhileRevalidate, c.writes.IsExclusive = 0, isExclusive })
			o := c.put("k", "1", 1000, s3test.Meta{})
			c.copyEverywhere(t, get("k"), o)
			c.clock.pass(50 * time.Minute)
			c.list(entryOf(o))
			c.clock.pass(30 * time.Minute)
			c.nodes[three[0]].read(t, get("k"), o)
			if got := c.s3.Requests(); len(got) == 0 != isExclusive {
				t.Errorf("exclusive %t: got the requests %v, want a revalidation only in another bucket", isExclusive, got)
			}
		}
	})
}

func TestWhichListsRenew(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		header := func(name, value string) s3test.Meta { return s3test.Meta{Header: http.Header{name: {value}}} }
		entry := func(l *object.Listing) *object.ListEntry { return &l.Entries[0] }
		var c *watchingCluster
		cases := map[string]struct {
			meta   s3test.Meta
			change func(*object.Listing)
			renews bool
		}{
			"equal":           {s3test.Meta{}, func(*object.Listing) {}, true},
			"without quotes":  {s3test.Meta{}, func(l *object.Listing) { entry(l).ETag = strings.Trim(entry(l).ETag, `"`) }, true},
			"sent long ago":   {s3test.Meta{}, func(l *object.Listing) { l.Sent = l.Sent.Add(-31 * time.Minute) }, false},
			"another ETag":    {s3test.Meta{}, func(l *object.Listing) { entry(l).ETag = `"never right"` }, false},
			"another time":    {s3test.Meta{}, func(l *object.Listing) { entry(l).LastModified = s3test.LastModified.Add(time.Second) }, false},
			"no ETag":         {s3test.Meta{}, func(l *object.Listing) { entry(l).ETag = "" }, false},
			"another replica": {s3test.Meta{}, func(l *object.Listing) { l.Replica = true }, false},
			"a node's own":    {s3test.Meta{}, func(l *object.Listing) { l.IsOwn = true }, false},
			"another origin":  {s3test.Meta{}, func(l *object.Listing) { l.OriginID = 1 }, false},
			"a tag count":     {header("X-Amz-Tagging-Count", "1"), func(*object.Listing) {}, false},
			"an equal class":  {header("X-Amz-Storage-Class", "GLACIER_IR"), func(l *object.Listing) { entry(l).Class = "GLACIER_IR" }, true},
			"a named default": {header("X-Amz-Storage-Class", "STANDARD"), func(*object.Listing) {}, true},
			"no listed class": {header("X-Amz-Storage-Class", "STANDARD_IA"), func(*object.Listing) {}, false},
			"a new class":     {s3test.Meta{}, func(l *object.Listing) { entry(l).Class = "GLACIER" }, false},
			"a late expiry":   {header("X-Amz-Expiration", `expiry-date="Fri, 01 Jan 2100 00:00:00 GMT"`), func(*object.Listing) {}, true},
			"an odd expiry":   {header("X-Amz-Expiration", "soon"), func(*object.Listing) {}, false},
			"a restore":       {header("X-Amz-Restore", `ongoing-request="false"`), func(*object.Listing) {}, false},
			"soft purge":      {s3test.Meta{}, func(l *object.Listing) { c.soft(objectScope(entry(l).Name)) }, false},
			"hard purge":      {s3test.Meta{}, func(l *object.Listing) { c.purge(objectScope(entry(l).Name)) }, false},
		}
		c = newWatching(t, func(c *testCluster) { c.fresh.StaleWhileRevalidate, c.writes.IsExclusive = 0, true })
		for name, s := range cases {
			o := c.put(name, "1", 1000, s.meta)
			c.copyEverywhere(t, get(name), o)
			c.clock.pass(50 * time.Minute)
			c.list(entryOf(o), s.change)
			c.clock.pass(30 * time.Minute)
			res := c.nodes[three[0]].read(t, get(name), o)
			if renewed := len(c.s3.Requests()) == 0; renewed != s.renews || renewed && res.TTL != 30*time.Minute {
				t.Errorf("%s: fresh for %v after %v", name, res.TTL, c.s3.Requests())
			}
			c.settle(t)
		}
		c.expectPurges(t, 0)
	})
}

func TestVariantsEndWithTheSourceThatAListReplaces(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, func(kit *testCluster) { kit.hasVariants = true })
		d, old := c.deriving(), c.put("k", "1", 1000, s3test.Meta{})
		c.readOnAll(variant("k", 100), d.of(old, 100))
		c.list(entryOf(old))
		c.awaitLists(t)
		c.expectPurges(t, 0)

		c.clock.pass(time.Second)
		now := c.put("k", "2", 1000, s3test.Meta{})
		c.list(entryOf(now))
		c.awaitLists(t)
		c.settle(t)
		c.readOnAll(variant("k", 100), d.of(now, 100))
		c.expectPurges(t, 1)
	})
}
