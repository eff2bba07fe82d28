package node_test

import (
	"net/http"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// unnamedRange returns a client's range that names no version, of an object with a TTL.
func unnamedRange(key string, from, to int64) *object.ReadRequest {
	return withPurpose(readOf(key, from, to), object.ToOpen)
}

func TestWhichRangesAreRevalidated(t *testing.T) {
	immutable := s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=3600, immutable"}}}
	for name, s := range map[string]struct {
		size, cached, end int64
		meta              s3test.Meta
		after             time.Duration
		heads             int
	}{
		"partly cached":           {size: 2 * mib, cached: mib, end: 10, after: time.Second, heads: 1},
		"just confirmed":          {size: 2 * mib, cached: mib, end: 10, after: time.Second - 1},
		"immutable":               {size: 2 * mib, cached: mib, end: 10, after: time.Minute, meta: immutable},
		"whole, small":            {size: 1000, cached: 1000, end: 10, after: time.Minute},
		"whole, large":            {size: 2 * mib, cached: 2 * mib, end: 10, after: time.Minute},
		"about to expire":         {size: 1000, cached: 1000, end: 10, after: 59 * time.Minute, heads: 1},
		"all bytes, expires soon": {size: 1000, cached: 1000, end: 5000, after: 59 * time.Minute},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newWatching(t)
			o := c.put("k", "1", s.size, s.meta)
			for range 4 { // fills the hot sets and the copies
				c.readThroughAll(t, readOf("k", 0, s.cached), o)
			}
			c.clock.pass(s.after)
			c.s3.Forget()
			c.readThroughAll(t, unnamedRange("k", 0, s.end), o)
			c.expectRequests("k", s.heads, 0)
		})
	}
}

func TestRangesAreRevalidatedOnceASecond(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, func(c *testCluster) { c.fresh.StaleWhileRevalidate = 0 })
		o := c.put("k", "1", 2*mib, s3test.Meta{})
		c.readThroughAll(t, readOf("k", 0, mib), o)
		c.s3.Forget()
		for range 50 {
			c.clock.pass(100 * time.Millisecond)
			c.readThroughAll(t, unnamedRange("k", 0, 10), o)
		}
		c.expectRequests("k", 5, 0)

		newer := c.put("k", "2", 2*mib, s3test.Meta{})
		c.clock.pass(time.Second)
		c.readThroughAll(t, unnamedRange("k", 0, 10), newer)
	})
}

func TestTheCacheAnswersARangeThatS3CannotConfirm(t *testing.T) {
	for name, c := range map[string]struct {
		s3          connection
		least, most time.Duration
	}{
		"S3 fails": {connection{err: &object.OriginError{Status: http.StatusInternalServerError}}, roundTrip, time.Second},
		"S3 hangs": {connection{delay: forever}, 3 * time.Second, 3 * time.Second},
	} {
		runInBubble(t, name, func(t *testing.T) {
			n, s3 := startTimedNode(t)
			o := s3.put("k", "1", 2*mib)
			n.read(t, readOf("k", 0, mib), o)
			elapse(time.Minute)
			s3.serve(c.s3)
			if took := n.startRead(t, unnamedRange("k", 0, 10), o)(); took < c.least || took > c.most {
				t.Errorf("the range took %v, want from %v to %v", took, c.least, c.most)
			}
			if took := n.startRead(t, unnamedRange("k", 10, 20), o)(); took > 0 {
				t.Errorf("the next range took %v, want no wait", took)
			}
			elapse(10 * time.Second)
			if took := n.startRead(t, unnamedRange("k", 20, 30), o)(); took == 0 {
				t.Error("a range after ten seconds took no time, want a new confirmation")
			}
		})
	}
}

func TestAConfirmedRangeWithoutAStrongETagFetchesOnlyItself(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t)
		weak := s3test.Meta{ETag: `W/"1"`}
		c.readThroughAll(t, get("k"), c.put("k", "1", 3*mib, weak))
		newer := c.put("k", "2", 3*mib, weak)
		c.s3.Forget()
		c.readThroughAll(t, confirmed(readOf("k", 2*mib, 2*mib+10)), newer)
		c.expectRequests("k", 0, len(c.nodes))
		for _, r := range c.s3.Requests() {
			if got, want := r.Header.Get("Range"), "bytes=2097152-2097161"; got != want {
				t.Errorf("S3 got the range %q, want %q", got, want)
			}
		}
	})
}
