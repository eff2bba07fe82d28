package node_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func TestAGetDecidesIfAHeadDoesNotConfirm(t *testing.T) {
	for name, stub := range map[string]s3test.Stub{
		"the length 0": {Header: http.Header{"Content-Length": {"0"}}},
		"another ETag": {Header: http.Header{"Etag": {`"other"`}}},
		"403":          {Status: http.StatusForbidden},
		"405":          {Status: http.StatusMethodNotAllowed},
		"501":          {Status: http.StatusNotImplemented},
		"503":          {Status: http.StatusServiceUnavailable},
	} {
		for _, req := range []*object.ReadRequest{partial(get("k")), readOf("k", 10, 20), readOf("k", mib, 2*mib)} {
			runInBubble(t, fmt.Sprint(name, req.Range), func(t *testing.T) {
				c := newCluster(t, []string{"alone"})
				n := c.nodes["alone"]
				o := c.put("k", "1", 2*mib, s3test.Meta{Header: http.Header{"X-Amz-Storage-Class": {"STANDARD_IA"}}})
				n.read(t, get("k"), o)
				c.settle(t)
				stub.Method = http.MethodHead
				c.s3.Everything(&stub)
				if res := n.read(t, withCacheControl(new(*req), wantsNoCache), o); res.Info.Size != o.Size {
					t.Errorf("got the size %d, want %d", res.Info.Size, o.Size)
				}
				if res := n.read(t, partial(get("k")), o); res.Outcome != object.Hit || res.Length != o.Size {
					t.Errorf("the next read is a %v of %d bytes, want a hit of %d", res.Outcome, res.Length, o.Size)
				}
			})
		}
	}
}

func TestAHeadInTheBackgroundCannotEmptyAnObject(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		n, o := c.nodes["alone"], c.put("k", "1", 2*mib, s3test.Meta{})
		n.read(t, get("k"), o)
		c.s3.Everything(&s3test.Stub{Method: http.MethodHead, Header: http.Header{"Content-Length": {"0"}}})
		c.clock.pass(c.fresh.Default + time.Second)
		for _, want := range []object.Outcome{object.Stale, object.Hit} {
			if res := n.read(t, partial(get("k")), o); res.Outcome != want || res.Length != o.Size {
				t.Errorf("got a %v of %d bytes, want a %v of %d", res.Outcome, res.Length, want, o.Size)
			}
			c.settle(t)
		}
	})
}

func TestALaggingReplicaDoesNotReplaceThePrimarysVersion(t *testing.T) {
	for name, behind := range map[string]time.Duration{"absent": -1, "older": time.Hour, "of the same second": 0} {
		for _, req := range []*object.ReadRequest{get("k"), head("k"), readOf("k", 10, 20)} {
			runInBubble(t, fmt.Sprint(name, req.HeadOnly, req.Range), func(t *testing.T) {
				c := newWatching(t, withSecondS3)
				n, now := c.nodes[three[0]], c.put("k", "2", 1000, s3test.Meta{})
				if behind >= 0 {
					c.replica.Put(c.object("k", "1", 1000), s3test.Meta{LastModified: s3test.LastModified.Add(-behind)})
				} else {
					c.replica.Put(c.object("other", "1", 1), s3test.Meta{})
				}
				n.read(t, get("k"), now)
				c.s3.Everything(&s3test.Stub{Status: http.StatusServiceUnavailable})

				for _, other := range c.nodes { // the replica's list does not end the primary's version either
					entry := object.ListEntry{Name: "k", ETag: `"older"`, LastModified: s3test.LastModified.Add(-max(0, behind))}
					other.ApplyListing(&object.Listing{
						Bucket: bucket, OriginID: other.WithOriginID(req.Key).OriginID, Sent: c.clock.now(), Replica: true,
						Entries: []object.ListEntry{entry},
					})
				}
				// A 404 may be the newer state, but an older version cannot be.
				if noCache := withCacheControl(new(*req), wantsNoCache); behind < 0 {
					n.expectStatus(t, noCache, http.StatusServiceUnavailable)
				} else if res := n.read(t, noCache, now); res.Outcome != object.Stale {
					t.Errorf("with no-cache, got %v, want the cached version as stale", res.Outcome)
				}
				c.clock.pass(c.fresh.Default + c.fresh.StaleWhileRevalidate + time.Second)
				if res := n.read(t, new(*req), now); res.Outcome != object.Stale || res.Info.Replica {
					t.Errorf("got %v, from a replica: %t; want the primary's stale version", res.Outcome, res.Info.Replica)
				}
			})
		}
	}
}

func TestAReplicaWithTheSameVersionIDMayHaveAnotherETag(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newWatching(t, withSecondS3)
		id := http.Header{"X-Amz-Version-Id": {"v1"}}
		n, o := c.nodes[three[0]], c.put("k", "1", 1000, s3test.Meta{Header: id})
		c.replica.Put(o, s3test.Meta{Header: id, ETag: `"encrypted again"`})
		n.read(t, get("k"), o)
		c.s3.Everything(&s3test.Stub{Status: http.StatusServiceUnavailable})
		if res := n.read(t, withCacheControl(get("k"), wantsNoCache), o); !res.Info.Replica {
			t.Errorf("got %v from the primary, want the replica's response", res.Outcome)
		}
	})
}
