package node_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// The circuit breaker is behind the cache. While it is open, fresh objects are served, and stale
// ones if the policy allows that. Only reads that need S3 are refused.
func TestHitsWhileBreakerIsOpen(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"}, func(c *testCluster) { c.protection.Breaker.FailureThreshold = 3 })
		n := c.nodes["alone"]
		fresh := c.put("fresh", "1", 3*mib, s3test.Meta{})
		stale := c.put("stale", "1", 3*mib, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=60"}}})
		strict := c.put("strict", "1", 10, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=60, must-revalidate"}}})
		cold := c.put("cold", "1", 10, s3test.Meta{})
		for _, o := range []pattern.Object{fresh, stale, strict} {
			n.read(t, get(o.Key), o)
		}
		n.settle(t)
		c.clock.pass(10 * time.Minute)
		c.s3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
		c.s3.Forget()
		for _, key := range []string{"cold", "colder", "coldest"} {
			if _, err := n.Open(context.Background(), get(key)); err == nil {
				t.Fatal("the read succeeded")
			}
		}
		c.expectRequests("coldest", 0, 1) // this request opens the breaker
		for range 3 {
			if res := n.read(t, get("fresh"), fresh); res.Outcome != object.Hit {
				t.Errorf("fresh: %v", res.Outcome)
			}
			if res := n.read(t, get("stale"), stale); res.Outcome != object.Stale {
				t.Errorf("stale: %v", res.Outcome)
			}
			for _, key := range []string{"cold", "strict", "never seen"} {
				_, err := n.Open(context.Background(), get(key))
				var refused *object.OriginError
				if !errors.As(err, &refused) || refused.Status != 503 || refused.RetryAfter != 2 {
					t.Errorf("%s: got %v, want 503 with Retry-After 2", key, err)
				}
			}
		}
		if got := c.s3.Count("GET", "", ""); got != 7 { // probes are HEADs
			t.Errorf("S3 was asked through an open breaker: %v", c.s3.Requests())
		}
		c.s3.Everything(nil)
		c.clock.pass(time.Minute)
		n.read(t, get("cold"), cold)
		n.read(t, get("strict"), strict)
		c.expectRequests("cold", 0, 4)
		c.expectRequests("strict", 1, 0)
	})
}

// withReplica returns a node with two S3 replicas. c.put writes to the first one.
func withReplica(t *testing.T, options ...option) (*testCluster, *testNode) {
	c := newCluster(t, []string{"alone"}, append(options, withSecondS3)...)
	return c, c.nodes["alone"]
}

// An answer from the second replica is used for 30 s. Then the first replica is asked.
func TestReplicaAnswersExpireEarly(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, n := withReplica(t)
		now := c.put("k", "2", 3*mib, s3test.Meta{})
		old := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 3 * mib}
		c.replica.Put(old, s3test.Meta{})
		c.s3.Everything(&s3test.Stub{Drop: true})
		res := n.read(t, get("k"), old)
		if !res.Info.Replica || res.TTL > object.ReplicaLifetime {
			t.Errorf("fresh for %v, marked: %t", res.TTL, res.Info.Replica)
		}
		n.settle(t)
		c.s3.Everything(nil)
		c.s3.Forget()
		c.clock.pass(29 * time.Second)
		n.read(t, get("k"), old)
		c.expectRequests("k", 0, 0)
		c.restart() // the mark is also stored on disk
		n = c.nodes["alone"]
		c.clock.pass(2 * time.Second)
		if res = n.read(t, get("k"), now); res.Info.Replica {
			t.Error("the first replica's answer is marked")
		}
		c.expectRequests("k", 1, 1)
	})
}

// If the second replica revalidates an object from the first, the object is fresh for only 30 s.
func TestReplicaRevalidatesForThirtySeconds(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, n := withReplica(t)
		o := c.put("k", "1", 1000, s3test.Meta{})
		c.replica.Put(o, s3test.Meta{})
		n.read(t, get("k"), o)
		n.settle(t)
		c.clock.pass(2 * time.Hour)
		c.s3.Everything(&s3test.Stub{Drop: true})
		if res := n.read(t, get("k"), o); res.Outcome != object.Revalidated || res.TTL > object.ReplicaLifetime {
			t.Errorf("%v, fresh for %v", res.Outcome, res.TTL)
		}
		c.s3.Everything(nil)
		c.s3.Forget()
		c.clock.pass(31 * time.Second)
		if res := n.read(t, get("k"), o); res.Outcome != object.Revalidated || res.TTL != time.Hour {
			t.Errorf("%v, fresh for %v", res.Outcome, res.TTL)
		}
		c.expectRequests("k", 1, 0)
	})
}

// A 404 from the second replica is cached for at most 30 s.
func TestReplicaAbsenceExpiresEarly(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c, n := withReplica(t, func(c *testCluster) { c.fresh.NotFound = time.Hour })
		o := c.put("k", "1", 1000, s3test.Meta{})
		c.s3.Everything(&s3test.Stub{Drop: true})
		_, err := n.Open(context.Background(), get("k"))
		var refused *object.OriginError
		if !errors.As(err, &refused) || refused.Status != 404 {
			t.Fatalf("got %v", err)
		}
		c.s3.Everything(nil)
		c.clock.pass(31 * time.Second)
		n.read(t, get("k"), o)
	})
}

// The first replica fails in the middle of a body. If the second has the same version, the body
// continues there. Otherwise it is cut, and the next read gets the other version.
func TestBodyResumesAtReplica(t *testing.T) {
	for name, behind := range map[string]bool{"same": false, "behind": true} {
		runInBubble(t, name, func(t *testing.T) {
			c, n := withReplica(t)
			o := c.put("k", "2", 3*mib, s3test.Meta{})
			other := o
			if behind {
				other.Version = "1"
			}
			c.replica.Put(other, s3test.Meta{})
			c.s3.Script(bucket, "k", s3test.Stub{End: &s3test.End{After: mib + 10, How: s3test.Cut}})
			gate := c.s3.Hold(bucket, "k", mib+10)
			a, err := n.Open(context.Background(), get("k"))
			if err != nil {
				t.Fatal(err)
			}
			<-gate.Reached()
			c.s3.Everything(&s3test.Stub{Drop: true})
			gate.Open()
			err = check(a, o)
			if behind != errors.Is(err, object.ErrGone) || !behind && err != nil {
				t.Errorf("the body ended with %v", err)
			}
			n.settle(t)
			for _, r := range c.replica.Requests() {
				if r.Header.Get("If-Match") != s3test.ETag(o) {
					t.Errorf("without If-Match: %v", r)
				}
			}
			n.read(t, get("k"), other)
		})
	}
}
