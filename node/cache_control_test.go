package node_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// withCacheControl adds a client's cache directives to a request.
func withCacheControl(req *object.ReadRequest, change func(*object.CacheControl)) *object.ReadRequest {
	req.CacheControl = &object.CacheControl{MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	change(req.CacheControl)
	return req
}

var (
	wantsNoCache = func(cc *object.CacheControl) { cc.NoCache = true }
	wantsNoStore = func(cc *object.CacheControl) { cc.NoStore = true }
	wantsCached  = func(cc *object.CacheControl) { cc.OnlyIfCached = true }
)

// A client's limits apply on every node and to hot copies. If they refuse a fresh object, it is
// revalidated.
func TestClientCacheLimits(t *testing.T) {
	for name, c := range map[string]struct {
		control string
		client  func(*object.CacheControl)
		want    object.Outcome
	}{
		"no-cache":               {"max-age=600", wantsNoCache, object.Revalidated},
		"no-cache, immutable":    {"max-age=600, immutable", wantsNoCache, object.Revalidated},
		"max-age":                {"max-age=600", func(cc *object.CacheControl) { cc.MaxAge = 59 * time.Second }, object.Revalidated},
		"max-age, old enough":    {"max-age=600", func(cc *object.CacheControl) { cc.MaxAge = time.Minute }, object.Hit},
		"max-age, immutable":     {"max-age=600, immutable", func(cc *object.CacheControl) { cc.MaxAge = 0 }, object.Hit},
		"min-fresh":              {"max-age=600", func(cc *object.CacheControl) { cc.MinFresh = 541 * time.Second }, object.Revalidated},
		"min-fresh, long enough": {"max-age=600", func(cc *object.CacheControl) { cc.MinFresh = 540 * time.Second }, object.Hit},
		"max-stale": {
			"max-age=30, stale-while-revalidate=0", func(cc *object.CacheControl) { cc.MaxStale = 30 * time.Second }, object.Stale,
		},
		"max-stale, too little": {
			"max-age=30, stale-while-revalidate=0", func(cc *object.CacheControl) { cc.MaxStale = 29 * time.Second }, object.Revalidated,
		},
		"max-stale, forbidden": {
			"max-age=30, must-revalidate", func(cc *object.CacheControl) { cc.MaxStale = time.Hour }, object.Revalidated,
		},
	} {
		runInBubble(t, name, func(t *testing.T) {
			nodes := newCluster(t, three)
			o := nodes.put("k", "1", 1000, cacheControl(c.control))
			for range 3 {
				for _, n := range nodes.nodes {
					n.read(t, get("k"), o)
				}
			}
			nodes.settle(t)
			nodes.clock.pass(time.Minute)
			nodes.s3.Forget()
			_, others := nodes.owner("k")
			res := others[0].read(t, withCacheControl(get("k"), c.client), o)
			fresh := c.control[:len("max-age=600")] == "max-age=600"
			if res.Outcome != c.want || res.Requested != (fresh && c.want == object.Revalidated) {
				t.Errorf("%v, requested: %t", res.Outcome, res.Requested)
			}
			if c.want == object.Revalidated {
				nodes.expectRequests("k", 1, 0)
			} else {
				nodes.expectRequests("k", 0, 0)
			}
		})
	}
}

// no-cache asks S3 each time, even if the object was revalidated a moment ago.
func TestClientNoCache(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		n := c.nodes["alone"]
		o := c.put("k", "1", 1000, cacheControl("max-age=600"))
		n.read(t, get("k"), o)
		c.settle(t)
		for range 3 {
			n.read(t, withCacheControl(get("k"), wantsNoCache), o)
		}
		c.expectRequests("k", 3, 1)
		c.s3.Everything(&s3test.Stub{Status: 500})
		if _, err := n.Open(context.Background(), withCacheControl(get("k"), wantsNoCache)); err == nil {
			t.Error("a client that sent no-cache got a stale object")
		}
		if res := n.read(t, get("k"), o); res.Outcome != object.Hit {
			t.Errorf("%v without directives", res.Outcome)
		}
	})
}

// only-if-cached sends no request to S3. The answer has all requested bytes, or is an error.
func TestOnlyIfCached(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		_, others := c.owner("k")
		n := others[0]
		refused := func(req *object.ReadRequest) {
			t.Helper()
			if _, err := n.Open(context.Background(), withCacheControl(req, wantsCached)); !errors.Is(err, object.ErrNotHeld) {
				t.Errorf("got %v, want ErrNotHeld", err)
			}
		}
		refused(get("k"))
		refused(head("k"))
		o := c.put("k", "1", 3*mib, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=60, must-revalidate"}}})
		n.read(t, getRange("k", 0, 99), o)
		c.settle(t)
		c.s3.Forget()
		n.read(t, withCacheControl(getRange("k", 0, object.BlockBytes-1), wantsCached), o)
		n.read(t, withCacheControl(head("k"), wantsCached), o)
		refused(get("k"))
		refused(getRange("k", object.BlockBytes-1, object.BlockBytes))
		c.clock.pass(time.Minute)
		refused(getRange("k", 0, 99))
		c.expectRequests("k", 0, 0)
	})
}

// With no-store, nothing new is stored. Stored objects are still served.
func TestClientNoStore(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		_, others := c.owner("k")
		n := others[0]
		o := c.put("k", "1", 2*mib, s3test.Meta{})
		for i := range 2 {
			if res := n.read(t, withCacheControl(get("k"), wantsNoStore), o); res.Outcome != object.Bypass || res.Stored {
				t.Errorf("%v, stored: %t", res.Outcome, res.Stored)
			}
			c.expectRequests("k", 0, i+1)
		}
		n.read(t, withCacheControl(getRange("k", 5, mib), wantsNoStore), o)
		n.read(t, withCacheControl(head("k"), wantsNoStore), o)
		c.expectRequests("k", 2, 3)
		n.read(t, get("k"), o)
		c.expectRequests("k", 2, 4)
		c.settle(t)
		if res := n.read(t, withCacheControl(get("k"), wantsNoStore), o); res.Outcome != object.Hit {
			t.Errorf("%v, want a hit", res.Outcome)
		}
		c.expectRequests("k", 2, 4)
	})
}

// A cached 404 does not answer a client that sent no-cache.
func TestClientNoCacheIgnoresCachedAbsence(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		n := c.nodes["alone"]
		c.put("other", "1", 1, s3test.Meta{})
		for range 2 {
			if _, err := n.Open(context.Background(), get("k")); err == nil {
				t.Fatal("the object exists")
			}
		}
		c.expectRequests("k", 0, 1)
		o := c.put("k", "1", 1000, s3test.Meta{})
		n.read(t, withCacheControl(get("k"), wantsNoCache), o)
		n.read(t, get("k"), o)
		c.expectRequests("k", 0, 2)
	})
}

// The infos of an object's parts have keys of their own. The bytes are stored under the object's
// key.
func TestPartNumberInfos(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		_, others := c.owner("k")
		o := c.put("k", "1", 2*mib, s3test.Meta{Parts: []int64{mib, mib}})
		for range 2 {
			for part, originID := range map[int]string{1: "bytes 0-1048575/2097152", 2: "bytes 1048576-2097151/2097152"} {
				req := head("k")
				req.Key.Part = part
				res, err := others[0].Open(context.Background(), req)
				if err != nil || res.Info.Get("Content-Range") != originID || res.Info.Size != mib || res.Info.ETag != s3test.ETag(o) {
					t.Errorf("part %d: %v, %+v", part, err, res)
				}
			}
		}
		c.expectRequests("k", 2, 0)
		others[0].read(t, get("k"), o)
		c.expectRequests("k", 2, 1)
	})
}
