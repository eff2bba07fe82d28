package node_test

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

func cacheControl(value string) s3test.Meta {
	return s3test.Meta{Header: http.Header{"Cache-Control": {value}}}
}

// awaitReaders waits until a number of readers, on all nodes, wait for S3's answer about the key
// "k".
func (c *testCluster) awaitReaders(t *testing.T, readers int) {
	t.Helper()
	expectAtRest(t, "all readers wait", func() bool {
		sum := 0
		for _, n := range c.nodes {
			sum += n.AllInfoFetchReaders(get("k").Key)
		}
		return sum == readers
	})
}

// putNoCache puts an object that must be revalidated for each read, and reads it once.
func putNoCache(t *testing.T, c *testCluster, n *testNode, size int64) (read func() *object.Result) {
	t.Helper()
	o := c.put("k", "1", size, cacheControl("no-cache"))
	n.read(t, get("k"), o)
	c.settle(t)
	c.s3.Forget()
	return func() *object.Result { return n.read(t, get("k"), o) }
}

func TestNoCacheRevalidatesEachTime(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		_, others := c.owner("k")
		read := putNoCache(t, c, others[0], 2*mib)
		for i := range 3 {
			if res := read(); res.Outcome != object.Revalidated || res.ForwardStatus != 200 {
				t.Errorf("read %d: %v, S3 answered %d", i, res.Outcome, res.ForwardStatus)
			}
		}
		c.expectRequests("k", 3, 0)
		if promised, _ := c.s3.Bytes(bucket, "k"); promised != 0 {
			t.Errorf("%d bytes were fetched again", promised)
		}
	})
}

// Readers that arrived before a revalidation was sent share it. Those that arrive while it
// is in progress share the next one.
func TestNoCacheReadersShareRequests(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const later = 50
		c := newCluster(t, three)
		_, others := c.owner("k")
		read := putNoCache(t, c, others[0], 1000)
		gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		var readers sync.WaitGroup
		readers.Go(func() { read() })
		<-gate.Reached()
		for range later {
			readers.Go(func() {
				if res := read(); res.Outcome != object.Revalidated {
					t.Errorf("%v, want a revalidated answer", res.Outcome)
				}
			})
		}
		c.awaitReaders(t, later+1)
		gate.Open()
		readers.Wait()
		c.expectRequests("k", 2, 0)
		if n := c.s3.Count("", bucket, "k"); n != 2 {
			t.Errorf("%d requests", n)
		}
	})
}

// If each read must ask S3, a reader does not use an answer to a request from before its arrival.
func TestNoCacheMissIsNotSharedWithLaterReaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const later = 20
		c := newCluster(t, []string{"alone"})
		n := c.nodes["alone"]
		o := c.put("k", "1", 1000, cacheControl("max-age=0, must-revalidate"))
		gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		var readers sync.WaitGroup
		readers.Go(func() { n.read(t, get("k"), o) })
		<-gate.Reached()
		for range later {
			readers.Go(func() { n.read(t, get("k"), o) })
		}
		c.awaitReaders(t, later+1)
		next := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		gate.Open()
		expectAtRest(t, "the next request is sent", func() bool { return len(next.Reached()) > 0 })
		c.awaitReaders(t, later)
		next.Open()
		readers.Wait()
		c.settle(t)
		c.expectRequests("k", 1, 1)
		if promised, _ := c.s3.Bytes(bucket, "k"); promised != 1000 {
			t.Errorf("%d bytes were announced, want them once", promised)
		}
	})
}

// Readers that waited while an object was revalidated do not revalidate it again, if it is fresh
// now.
func TestFreshAnswerServesLaterReaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		n := c.nodes["alone"]
		o := c.put("k", "1", 1000, cacheControl("max-age=60, must-revalidate"))
		n.read(t, get("k"), o)
		c.settle(t)
		c.clock.pass(time.Minute)
		c.s3.Forget()
		gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		var readers sync.WaitGroup
		readers.Go(func() { n.read(t, get("k"), o) })
		<-gate.Reached()
		for range 20 {
			readers.Go(func() { n.read(t, get("k"), o) })
		}
		c.awaitReaders(t, 21)
		gate.Open()
		readers.Wait()
		c.expectRequests("k", 1, 0)
	})
}

// Readers that arrive during a failing fetch share one further fetch, and its error.
func TestErrorIsSharedWithLaterReaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		n := c.nodes["alone"]
		putNoCache(t, c, n, 1000)
		c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
		gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		var readers sync.WaitGroup
		fail := func() {
			_, err := n.Open(context.Background(), get("k"))
			var refused *object.OriginError
			if !errors.As(err, &refused) || refused.Status != 500 {
				t.Errorf("got %v, want S3's 500", err)
			}
		}
		readers.Go(fail)
		<-gate.Reached()
		for range 20 {
			readers.Go(fail)
		}
		c.awaitReaders(t, 21)
		elapse(100 * time.Millisecond)
		gate.Open()
		readers.Wait()
		c.expectRequests("k", 4, 2) // two fetches with three attempts each
	})
}

// Parts and very large objects are revalidated by a HEAD too. If the object has changed, the new bytes are fetched once.
func TestPartIsRevalidatedByHead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		n := c.nodes["alone"]
		o := c.put("k", "1", 3*mib, cacheControl("no-cache"))
		huge := c.put("huge", "1", 70*mib, cacheControl("no-cache"))
		n.read(t, get("k"), o)
		n.read(t, get("huge"), huge)
		c.settle(t)
		c.s3.Forget()
		if res := n.read(t, getRange("k", mib, 2*mib-1), o); res.Outcome != object.Revalidated || res.ForwardStatus != 200 {
			t.Errorf("%v, S3 answered %d", res.Outcome, res.ForwardStatus)
		}
		n.read(t, head("k"), o)
		n.read(t, get("huge"), huge)
		c.expectRequests("k", 2, 0)
		c.expectRequests("huge", 1, 0)

		now := c.put("k", "2", 3*mib, cacheControl("no-cache"))
		if res := n.read(t, getRange("k", mib, 2*mib-1), now); res.Outcome != object.Miss || !res.Changed {
			t.Errorf("%v, changed: %t", res.Outcome, res.Changed)
		}
		c.settle(t)
		c.expectRequests("k", 3, 1)
	})
}

// revalidatingByGet makes a cluster's bucket send conditional GETs, as a mirror's does.
func revalidatingByGet(c *testCluster) {
	c.adjustNode = withBucket(func(b *node.Bucket) { b.RevalidatesByGet = true })
}

// A 304 with other validators than the stored ones does not renew the object.
func TestNotModifiedWithOtherValidators(t *testing.T) {
	for name, header := range map[string]http.Header{
		"another ETag": {"Etag": {`"x"`}},
		"another date": {"Last-Modified": {"Fri, 02 Jan 2026 03:04:06 GMT"}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, []string{"alone"}, revalidatingByGet)
			read := putNoCache(t, c, c.nodes["alone"], 1000)
			c.s3.Script(bucket, "k", s3test.Stub{Method: "GET", Status: 304, Header: header})
			if res := read(); res.Outcome != object.Revalidated || res.ForwardStatus != 200 {
				t.Errorf("%v, S3 answered %d, want 200 from a second GET", res.Outcome, res.ForwardStatus)
			}
			c.expectRequests("k", 0, 2)
		})
	}
}

// Some S3 servers send a 304 without validators. It confirms the version in the request's condition.
func TestNotModifiedWithoutValidators(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"}, revalidatingByGet)
		read := putNoCache(t, c, c.nodes["alone"], 1000)
		c.s3.Script(bucket, "k", s3test.Stub{Method: "GET", Status: 304, Header: http.Header{"Etag": nil, "Last-Modified": nil}})
		if res := read(); res.Outcome != object.Revalidated || res.ForwardStatus != 304 {
			t.Errorf("%v, S3 answered %d, want 304", res.Outcome, res.ForwardStatus)
		}
		c.expectRequests("k", 0, 1)
	})
}

// An origin whose HEADs fail sends the bytes three more times, and then gets conditional GETs for a while.
func TestAnOriginThatRefusesHeadsGetsConditionalGets(t *testing.T) {
	for name, head := range map[string]s3test.Stub{
		"302": {Status: 302}, "204": {Status: 204}, "404": {Status: 404}, "405": {Status: 405}, "500": {Status: 500},
		"501": {Status: 501}, "no type": {Header: http.Header{"Content-Type": nil}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, []string{"alone"})
			read := putNoCache(t, c, c.nodes["alone"], 1000)
			head.Method = http.MethodHead
			c.s3.Everything(&head)
			for i, want := range []int{200, 200, 200, 304, 304} {
				if res := read(); res.Outcome != object.Revalidated || res.ForwardStatus != want {
					t.Errorf("read %d: got %v by a %d, want a revalidation by a %d", i, res.Outcome, res.ForwardStatus, want)
				}
			}
			c.s3.Everything(nil)
			c.s3.Forget()
			c.clock.pass(time.Minute)
			read()
			c.expectRequests("k", 1, 0)
		})
	}
}

func TestOccasionalRefusalsDoNotReplaceHeads(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		read := putNoCache(t, c, c.nodes["alone"], 1000)
		for range 5 {
			c.s3.Script(bucket, "k", s3test.Stub{Method: http.MethodHead, Status: http.StatusMethodNotAllowed})
			read()
			read()
		}
		c.expectRequests("k", 10, 5)
	})
}

// A proxy may respond to all HEADs with 404. Once a HEAD has succeeded, a 404 needs no second request.
func TestADeletionCostsOneRequestOnceHeadsHaveWorked(t *testing.T) {
	for name, hasWorked := range map[string]bool{"at first": false, "after a revalidation": true} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, []string{"alone"})
			n, gets := c.nodes["alone"], 1
			if read := putNoCache(t, c, n, 1000); hasWorked {
				read()
				gets = 0
			}
			c.s3.Forget()
			c.s3.Delete(bucket, "k")
			n.expectStatus(t, get("k"), http.StatusNotFound)
			c.expectRequests("k", 1, gets)
		})
	}
}

// The caching headers of a 304 replace the stored ones.
func TestNotModifiedUpdatesFreshness(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"}, revalidatingByGet)
		n := c.nodes["alone"]
		o := c.put("k", "1", 1000, cacheControl("max-age=1"))
		n.read(t, get("k"), o)
		c.settle(t)
		c.clock.pass(2 * time.Minute)
		c.s3.Script(bucket, "k", s3test.Stub{Status: 304, Header: http.Header{
			"Etag": {s3test.ETag(o)}, "Last-Modified": {s3test.LastModified.Format(http.TimeFormat)},
			"Cache-Control": {"max-age=100"}, "Age": {"40"},
		}})
		if res := n.read(t, get("k"), o); res.TTL != time.Minute || res.Info.Get("Cache-Control") != "max-age=100" {
			t.Errorf("fresh for %v by %q", res.TTL, res.Info.Header)
		}
		c.clock.pass(59 * time.Second)
		if res := n.read(t, get("k"), o); res.Outcome != object.Hit {
			t.Errorf("%v, want a hit", res.Outcome)
		}
		c.expectRequests("k", 0, 2)
	})
}

// The Age of S3's answer reduces its remaining freshness.
func TestAgeReducesFreshness(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		_, others := c.owner("k")
		o := c.put("k", "1", 1000, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=100, must-revalidate"}, "Age": {"70"}}})
		if res := others[0].read(t, get("k"), o); res.TTL != 30*time.Second {
			t.Errorf("fresh for %v, want 30 s", res.TTL)
		}
		c.settle(t)
		c.clock.pass(29 * time.Second)
		if res := others[1].read(t, get("k"), o); res.Outcome != object.Hit || res.TTL != time.Second {
			t.Errorf("%v, fresh for %v", res.Outcome, res.TTL)
		}
		c.clock.pass(time.Second)
		if res := others[1].read(t, get("k"), o); res.Outcome != object.Revalidated {
			t.Errorf("%v, want a revalidated answer", res.Outcome)
		}
	})
}

// A stale object is revalidated once for the whole cluster, and no client waits for it.
func TestStaleWhileRevalidateAsksOncePerCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 1000, s3test.Meta{})
		for _, name := range three { // hot copies everywhere
			for range 4 {
				c.nodes[name].read(t, get("k"), o)
			}
		}
		c.settle(t)
		c.s3.Forget()
		c.clock.pass(time.Hour + time.Second)
		gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		for range 5 {
			for _, name := range three {
				if res := c.nodes[name].read(t, get("k"), o); res.Outcome != object.Stale {
					t.Errorf("%s: %v, want STALE", name, res.Outcome)
				}
			}
		}
		<-gate.Reached()
		gate.Open()
		c.settle(t)
		for _, name := range three {
			if res := c.nodes[name].read(t, get("k"), o); res.Outcome != object.Hit {
				t.Errorf("%s: %v, want HIT", name, res.Outcome)
			}
		}
		c.expectRequests("k", 1, 0)
	})
}

// stale-if-error applies to each kind of error, until its limit.
func TestStaleIfErrorForEachError(t *testing.T) {
	for name, failure := range map[string]struct {
		stub     s3test.Stub
		status   int
		attempts int
	}{
		"500":     {s3test.Stub{Status: 500}, 500, 3},
		"503":     {s3test.Stub{Status: 503, Code: "SlowDown"}, 503, 12}, // S3 has just served a request
		"silence": {s3test.Stub{Silent: true}, 504, 3},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, []string{"alone"}, func(c *testCluster) { c.timeout = 100 * time.Millisecond })
			n := c.nodes["alone"]
			o := c.put("k", "1", 1000, cacheControl("max-age=60, stale-if-error=600"))
			n.read(t, get("k"), o)
			c.settle(t)
			c.s3.Forget()
			c.s3.Everything(&failure.stub)
			c.clock.pass(5 * time.Minute)
			if res := n.read(t, get("k"), o); res.Outcome != object.Stale ||
				res.ForwardStatus != failure.status || res.TTL != -4*time.Minute {
				t.Errorf("%v, S3 answered %d, fresh for %v", res.Outcome, res.ForwardStatus, res.TTL)
			}
			c.expectRequests("k", 2, failure.attempts-2) // a GET replaces a HEAD that fails twice
			c.clock.pass(7 * time.Minute)
			if _, err := n.Open(context.Background(), get("k")); err == nil {
				t.Error("served after the limit of stale-if-error")
			}
		})
	}
}

// 404s and 403s are cached for different times.
func TestCachedAbsencesExpire(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"}, func(c *testCluster) {
			c.fresh.NotFound, c.fresh.Forbidden = 10*time.Second, 2*time.Second
		})
		n := c.nodes["alone"]
		c.put("other", "1", 1, s3test.Meta{})
		req := func(key string, status int, remembered time.Duration) {
			t.Helper()
			_, err := n.Open(context.Background(), get(key))
			var refused *object.OriginError
			if !errors.As(err, &refused) || refused.Status != status || refused.Remembered != remembered {
				t.Errorf("%s: %+v, want %d, remembered for %v", key, err, status, remembered)
			}
		}
		c.s3.Script(bucket, "secret", s3test.Stub{Status: 403, Code: "AccessDenied"}, s3test.Stub{Status: 403, Code: "AccessDenied"})
		req("absent", 404, 0)
		req("secret", 403, 0)
		c.clock.pass(1500 * time.Millisecond)
		req("absent", 404, 8500*time.Millisecond)
		req("secret", 403, 500*time.Millisecond)
		c.clock.pass(500 * time.Millisecond)
		req("absent", 404, 8*time.Second)
		req("secret", 403, 0)
		c.clock.pass(8 * time.Second)
		req("absent", 404, 0)
		c.expectRequests("absent", 0, 2)
		c.expectRequests("secret", 0, 2)
	})
}

// A GET would store the whole object's info under the key of the part.
func TestStalePartIsRevalidatedWithAHead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		c.put("k", "1", 2*mib+100, s3test.Meta{Parts: []int64{mib, mib, 100}})
		n := c.nodes["alone"]
		for part, size := range map[int]int64{1: mib, 3: 100} {
			for _, want := range []object.Outcome{object.Miss, object.Stale, object.Hit} {
				if want == object.Stale {
					c.clock.pass(time.Hour + time.Second)
				}
				req := head("k")
				req.Key.Part = part
				res, err := n.Open(t.Context(), req)
				if err != nil || res.Outcome != want || res.Info.Size != size {
					t.Fatalf("part %d: %+v, %v; want %v and %d bytes", part, res, err, want, size)
				}
				synctest.Wait()
			}
		}
		c.expectRequests("k", 4, 0)
	})
}
