package node_test

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// absenceCase is a story about the key "k". S3 first responds with 404, and fails a minute later.
type absenceCase struct {
	setUp   option
	key     func(*object.Key)
	between func(*testing.T, *purgedCluster) // runs before S3 fails
	failure *s3test.Stub                     // nil for a 500
	control *object.CacheControl
	isStale bool
}

func (s absenceCase) run(t *testing.T) {
	c := newPurged(t, three, func(c *testCluster) {
		c.fresh.StaleIfError, c.fresh.HasStaleIfError = time.Hour, true
		if s.setUp != nil {
			s.setUp(c)
		}
	})
	c.put("other", "1", 1, s3test.Meta{})
	req := head("k")
	if s.key != nil {
		s.key(&req.Key)
	}
	for _, n := range c.nodes {
		n.expectStatus(t, req, http.StatusNotFound)
	}
	if c.clock.pass(time.Minute); s.between != nil {
		s.between(t, c)
	}
	if s.failure == nil {
		s.failure = &s3test.Stub{Status: http.StatusInternalServerError}
	}
	c.s3.Everything(s.failure)
	req.CacheControl = s.control
	for name, n := range c.nodes {
		_, err := n.Open(t.Context(), req)
		got, ok := errors.AsType[*object.OriginError](err)
		if !ok || (got.Status == http.StatusNotFound) != s.isStale || (got.Remembered < 0) != s.isStale {
			t.Errorf("%s: got %#v, want a stale 404: %t", name, err, s.isStale)
		}
	}
}

func directives(c object.CacheControl) *object.CacheControl {
	c.MaxAge, c.MaxStale = object.NoLimit, object.NoLimit
	return &c
}

func passing(d time.Duration) func(*testing.T, *purgedCluster) {
	return func(_ *testing.T, c *purgedCluster) { c.clock.pass(d) }
}

func TestWhenA404IsServedStale(t *testing.T) {
	strong := directives(object.CacheControl{NoCache: true, IsStrong: true})
	uncached := func(c *testCluster) { c.fresh.NotFound, c.fresh.Forbidden = 0, 0 }
	noTTL := func(c *testCluster) { c.fresh.Basis = object.Unstated }
	const pastTheWindow = 59*time.Minute + 5*time.Second // but within the hour after the 404's TTL
	for name, s := range map[string]absenceCase{
		"a 500":                      {isStale: true},
		"no response":                {failure: &s3test.Stub{Drop: true}, isStale: true},
		"a timeout":                  {failure: &s3test.Stub{Silent: true}, isStale: true},
		"negative_404: 0":            {setUp: uncached, isStale: true},
		"no TTL":                     {setUp: noTTL},
		"a strongly consistent read": {setUp: noTTL, control: strong},
		"an open breaker": {
			setUp: func(c *testCluster) { c.protection.Breaker.FailureThreshold = 1 },
			between: func(t *testing.T, c *purgedCluster) {
				c.s3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
				owner, _ := c.owner("k")
				_, _ = owner.OpenLocal(t.Context(), get("other"))
				_, err := owner.OpenLocal(t.Context(), get("other"))
				if got, ok := errors.AsType[*object.OriginError](err); !ok || !got.Unsent {
					t.Fatalf("got %v, want an open breaker", err)
				}
			},
			isStale: true,
		},
		"near the end":             {between: passing(pastTheWindow), isStale: true},
		"too old":                  {between: passing(time.Hour)},
		"the built-in time":        {setUp: func(c *testCluster) { c.fresh.HasStaleIfError = false }},
		"stale_if_error: 0":        {setUp: func(c *testCluster) { c.fresh.StaleIfError = 0 }},
		"SlowDown":                 {failure: &s3test.Stub{Status: http.StatusServiceUnavailable, Code: "SlowDown"}},
		"a 429":                    {failure: &s3test.Stub{Status: http.StatusTooManyRequests}},
		"a refusal":                {failure: &s3test.Stub{Status: http.StatusForbidden}},
		"no-cache":                 {control: directives(object.CacheControl{NoCache: true})},
		"S3 has shown it a reader": {control: strong.AfterRevalidation()},
		"a part":                   {key: func(k *object.Key) { k.Part = 1 }},
		"a purge":                  {between: func(_ *testing.T, c *purgedCluster) { c.purge(objectScope("k")) }},
		"a soft purge":             {between: func(_ *testing.T, c *purgedCluster) { c.soft(everything) }},
		"no lease":                 {between: func(_ *testing.T, c *purgedCluster) { c.revokeLeases(three...) }},
		"a merged mark": {between: func(_ *testing.T, c *purgedCluster) {
			at := c.purge(purge.Scope{Kind: purge.Prefix, Bucket: bucket, Name: "elsewhere/"})
			for _, state := range c.states {
				state.MergeMarks(at+1, bucket, at)
			}
		}},
		"a list": {between: func(_ *testing.T, c *purgedCluster) {
			for _, n := range c.nodes {
				n.ApplyListing(&object.Listing{Bucket: bucket, Sent: c.clock.now(), Entries: []object.ListEntry{{Name: "k"}}})
			}
		}},
		"a later 403": {setUp: uncached, between: func(t *testing.T, c *purgedCluster) {
			c.s3.Script(bucket, "k", s3test.Stub{Status: http.StatusForbidden})
			c.nodes[three[0]].expectStatus(t, get("k"), http.StatusForbidden)
		}},
		"a later read with no-store": {between: func(t *testing.T, c *purgedCluster) {
			req := get("k")
			req.CacheControl = directives(object.CacheControl{NoStore: true})
			c.nodes[three[0]].read(t, req, c.put("k", "1", 10, s3test.Meta{}))
		}},
	} {
		runInBubble(t, name, s.run)
	}
}

// An outage also ends the subscription, so the window begins with S3's last response.
func TestAFollowedBucketServes404sStaleWithoutTheirTTL(t *testing.T) {
	for name, wait := range map[string]time.Duration{"within stale_if_error": 0, "after it": time.Hour} {
		var hasFallenBack atomic.Bool
		runInBubble(t, name, absenceCase{
			setUp: func(c *testCluster) {
				c.fresh.NotFound = 2 * time.Hour
				c.adjustNode = func(o *node.Options) {
					b := o.Buckets[bucket]
					b.IsFollowed = func() bool { return !hasFallenBack.Load() }
					o.Buckets[bucket] = b
				}
			},
			between: func(_ *testing.T, c *purgedCluster) { hasFallenBack.Store(true); c.clock.pass(wait) },
			isStale: wait == 0,
		}.run)
	}
}

func TestAStandInForgetsIts404WhenTheOwnerHasTheObject(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three[:2], func(c *testCluster) { c.fresh.HasStaleIfError = true })
		c.put("other", "1", 1, s3test.Meta{})
		owner, others := c.owner("k")
		standIn := others[0]
		standIn.peers.refuse(owner.name(c), object.ErrUnreachable)
		standIn.expectStatus(t, head("k"), http.StatusNotFound)
		standIn.peers.mend()
		c.clock.pass(time.Minute)
		standIn.read(t, head("k"), c.put("k", "1", 10, s3test.Meta{Header: http.Header{"Cache-Control": {"no-store"}}}))
		standIn.peers.refuse(owner.name(c), object.ErrUnreachable)
		c.s3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
		standIn.expectStatus(t, head("k"), http.StatusInternalServerError)
	})
}
