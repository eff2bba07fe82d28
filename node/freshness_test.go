package node_test

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func TestNoStrongETagNeedsOneGet(t *testing.T) {
	for name, meta := range map[string]s3test.Meta{"weak": {ETag: `W/"1"`}, "none": {NoETag: true}} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, three)
			o := c.put("k", "1", lessUnderRace[int64](66, 3)*mib+5, meta)
			_, others := c.owner("k")
			for _, n := range append(others, others...) {
				n.read(t, get("k"), o)
			}
			others[0].read(t, getRange("k", o.Size-mib-5, o.Size-mib+4), o)
			others[1].read(t, head("k"), o)
			c.expectRequests("k", 0, 1)
			c.expectFetchedOnce(o)
		})
	}
}

// A HEAD does not identify the bytes of a version without a strong ETag, so a read does not wait
// for a HEAD in progress. The later answer to this HEAD does not replace the info from the GET.
func TestNoStrongETagDoesNotJoinHead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 2 * mib}
		var gets atomic.Int64
		asked, answer := make(chan struct{}), make(chan struct{})
		n := newSingleNode(t, &fakeOrigin{
			head: func(context.Context, object.Key) (*object.Info, error) {
				close(asked)
				<-answer
				return infoOf(o, ""), nil
			},
			get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
				info := infoOf(o, "")
				if gets.Add(1) == 1 {
					info.Validated = info.Validated.Add(-2 * time.Hour) // stale at once
				}
				return fetched(o, info, f), nil
			},
		})
		n.read(t, get("k"), o)
		n.settle(t)
		headDone := make(chan error)
		go func() {
			_, err := n.Open(context.Background(), head("k"))
			headDone <- err
		}()
		<-asked
		n.read(t, get("k"), o)
		n.settle(t)
		close(answer)
		if err := <-headDone; err != nil {
			t.Error(err)
		}
		n.read(t, get("k"), o)
		if got := gets.Load(); got != 2 {
			t.Errorf("%d GETs, want one for the stale version and one for the new version", got)
		}
	})
}

func TestNoStrongETagBrokenGetStoresNothing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 3*mib, s3test.Meta{NoETag: true})
		c.s3.Script(bucket, "k", s3test.Stub{End: &s3test.End{After: 2*mib + 10, How: s3test.Cut}})
		n := c.nodes["alone"]
		a, err := n.Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		if err := check(a, o); err == nil {
			t.Error("a broken body ended without an error")
		}
		n.settle(t)
		n.read(t, get("k"), o)
		c.expectRequests("k", 0, 2)
	})
}

func TestNoStoreIsBypassed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, control := range []string{"no-store", "private, max-age=60"} {
			c := newCluster(t, three)
			o := c.put("k", "1", 2*mib, s3test.Meta{Header: http.Header{"Cache-Control": {control}}})
			owner, others := c.owner("k")
			for i, n := range []*testNode{owner, others[0], others[1]} {
				res := n.read(t, get("k"), o)
				if res.Outcome != object.Bypass {
					t.Errorf("%s: outcome %v, want BYPASS", control, res.Outcome)
				}
				c.expectRequests("k", 0, i+1)
			}
			owner.read(t, getRange("k", mib, mib+10), o)
		}
	})
}

func TestStaleObjectIsRevalidatedOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 300_000, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=60, must-revalidate"}}})
		owner, others := c.owner("k")
		owner.read(t, get("k"), o)
		owner.settle(t) // until then a reader gets the bytes from the chunk fetch
		c.clock.pass(61 * time.Second)
		if res := others[0].read(t, get("k"), o); res.Outcome != object.Revalidated {
			t.Errorf("outcome %v, want REVALIDATED", res.Outcome)
		}
		if res := others[0].read(t, get("k"), o); res.Outcome != object.Hit {
			t.Errorf("outcome %v, want HIT", res.Outcome)
		}
		c.expectRequests("k", 1, 1)
		now := c.put("k", "2", 200_000, s3test.Meta{})
		c.clock.pass(61 * time.Second)
		if res := others[1].read(t, get("k"), now); res.Outcome != object.Miss || !res.Changed || res.ForwardStatus != 200 {
			t.Errorf("%+v, want Changed", res)
		}
		c.expectRequests("k", 2, 2)
	})
}

// A copy of an object onto itself changes headers and date, but not the ETag.
func TestNewHeadersWithSameETag(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 100, s3test.Meta{Header: http.Header{"X-Amz-Meta-A": {"1"}}})
		n := c.nodes["alone"]
		n.read(t, get("k"), o)
		n.settle(t)
		c.put("k", "1", 100, s3test.Meta{Header: http.Header{"X-Amz-Meta-A": {"2"}}, LastModified: s3test.LastModified.Add(time.Second)})
		c.clock.pass(2 * time.Hour)
		if res := n.read(t, get("k"), o); res.Info.Get("X-Amz-Meta-A") != "2" {
			t.Errorf("headers %v are the old ones", res.Info.Header)
		}
		if res := n.read(t, get("k"), o); res.Info.Get("X-Amz-Meta-A") != "2" || res.Source != object.SourceHot {
			t.Errorf("%v: headers %v", res.Source, res.Info.Header)
		}
		c.expectRequests("k", 1, 1)
	})
}

// Tags, replication and locks change an object's headers, but neither ETag nor Last-Modified. One
// request finds the new headers when the object is revalidated.
func TestNewHeadersWithSameLastModified(t *testing.T) {
	for name, c := range map[string]struct{ field, before, after string }{
		"replicated":       {"X-Amz-Replication-Status", "PENDING", "COMPLETED"},
		"another tag":      {"X-Amz-Tagging-Count", "1", "2"},
		"no tag any more":  {"X-Amz-Tagging-Count", "1", ""},
		"a first tag":      {"X-Amz-Tagging-Count", "", "1"},
		"new metadata":     {"X-Amz-Meta-Owner", "a", "b"},
		"a first lock":     {"X-Amz-Object-Lock-Mode", "", "GOVERNANCE"},
		"a new version id": {"X-Amz-Version-Id", "v1", "v2"},
		"locked":           {"X-Amz-Object-Lock-Legal-Hold", "OFF", "ON"},
	} {
		runInBubble(t, name, func(t *testing.T) {
			cluster := newCluster(t, []string{"alone"})
			n := cluster.nodes["alone"]
			put := func(value string) pattern.Object {
				meta := s3test.Meta{Header: http.Header{"Content-Type": {"text/plain"}}}
				if value != "" {
					meta.Header.Set(c.field, value)
				}
				return cluster.put("k", "1", 100, meta)
			}
			o := put(c.before)
			n.read(t, get("k"), o)
			n.settle(t)
			put(c.after)
			cluster.clock.pass(2 * time.Hour)
			for range 2 {
				if res := n.read(t, get("k"), o); res.Info.Get(c.field) != c.after || res.Info.Get("Content-Type") != "text/plain" {
					t.Errorf("%v: %v", res.Outcome, res.Info.Header)
				}
			}
			if all := cluster.s3.Count("", bucket, "k"); all != 2 {
				t.Errorf("%d requests, want 2: the first read and a revalidation", all)
			}
		})
	}
}

func TestStaleWhileRevalidate(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		old := c.put("k", "1", 100, s3test.Meta{})
		n := c.nodes["alone"]
		n.read(t, get("k"), old)
		now := c.put("k", "2", 100, s3test.Meta{})
		c.clock.pass(time.Hour + time.Second)
		gate := c.s3.Hold(bucket, "k", s3test.BeforeHeaders)
		for range 5 {
			if res := n.read(t, get("k"), old); res.Outcome != object.Stale {
				t.Errorf("outcome %v, want STALE", res.Outcome)
			}
		}
		<-gate.Reached()
		gate.Open()
		n.settle(t)
		n.read(t, get("k"), now)
		c.expectRequests("k", 1, 2) // the revalidation has fetched the new bytes
	})
}

func TestDeletedObjectIsNotFoundWhenStale(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 100, s3test.Meta{})
		n := c.nodes["alone"]
		n.read(t, get("k"), o)
		c.s3.Delete(bucket, "k")
		c.clock.pass(2 * time.Hour)
		for range 2 {
			_, err := n.Open(context.Background(), get("k"))
			var refused *object.OriginError
			if !errors.As(err, &refused) || refused.Status != 404 {
				t.Errorf("got %v, want 404", err)
			}
		}
	})
}

func TestOnlyIfHaveDoesNotAskS3(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 5*mib, s3test.Meta{})
		n := c.nodes["alone"]
		only := get("k")
		only.OnlyIfHave = true
		if _, err := n.OpenLocal(context.Background(), only); !errors.Is(err, object.ErrNotHeld) {
			t.Errorf("nothing stored: got %v", err)
		}
		n.read(t, getRange("k", 0, 2*mib-1), o)
		n.settle(t)
		c.s3.Forget()
		pin := object.Pin{Version: object.VersionOf(s3test.ETag(o), o.Size), Size: o.Size, ETag: s3test.ETag(o)}
		req := getRange("k", mib, 5*mib-1)
		req.Pin, req.OnlyIfHave = &pin, true
		res, err := n.OpenLocal(context.Background(), req)
		if err != nil {
			t.Fatal(err)
		}
		if res.Length != mib {
			t.Errorf("%d bytes, want the one chunk that is stored", res.Length)
		}
		if err := check(res, o); err != nil {
			t.Error(err)
		}
		if got := c.s3.Requests(); len(got) != 0 {
			t.Errorf("S3 was asked: %v", got)
		}
	})
}

// TestRulesByName reads objects whose names match a rule, and one that matches none, through every node.
func TestRulesByName(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three, func(c *testCluster) {
			c.rules = object.FreshnessRules{
				{Match: "*.m3u8", Freshness: object.Freshness{Default: time.Second}},
				{Match: "tmp/*", Freshness: object.Freshness{Unstored: true}},
			}
		})
		for _, o := range []struct {
			key     string
			then    object.Outcome // of each second read
			later   object.Outcome // after a minute
			atFirst int            // requests for the first two reads of each node
		}{
			{"a", object.Hit, object.Hit, 1}, {"live/a.m3u8", object.Hit, object.Revalidated, 1}, {"tmp/a", object.Bypass, object.Bypass, 6},
		} {
			held := c.put(o.key, "1", 300_000, s3test.Meta{})
			for _, n := range c.nodes {
				n.read(t, get(o.key), held)
				c.settle(t) // until then a reader gets the bytes from the chunk fetch
				if res := n.read(t, get(o.key), held); res.Outcome != o.then {
					t.Errorf("%s: %v, want %v", o.key, res.Outcome, o.then)
				}
			}
			c.expectRequests(o.key, 0, o.atFirst)
			c.clock.pass(time.Minute)
			owner, _ := c.owner(o.key)
			if res := owner.read(t, get(o.key), held); res.Outcome != o.later {
				t.Errorf("%s after a minute: %v, want %v", o.key, res.Outcome, o.later)
			}
		}
	})
}
