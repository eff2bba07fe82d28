package node_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// If a body is cut because S3 has replaced the version, the key's owner is told. So the next
// reader gets the new version, although the old info is fresh.
func TestOwnerLearnsThatVersionIsGone(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		key, owner, far := c.splitKey(t)
		old := c.put(key, "1", 70*mib, s3test.Meta{})
		owner.read(t, getRange(key, 0, 64*mib-1), old)
		owner.settle(t)
		now := c.put(key, "2", 70*mib, s3test.Meta{})
		a, err := far.Open(context.Background(), getRange(key, 0, math.MaxInt64)) // it begins at once
		if err != nil {
			t.Fatal(err)
		}
		if err := check(a, old); !errors.Is(err, object.ErrGone) {
			t.Errorf("got %v, want a body cut short", err)
		}
		// A HEAD has no gap to confirm, so it gets the new version only if the owner was told.
		if res := owner.read(t, head(key), now); res.Info.ETag != s3test.ETag(now) {
			t.Errorf("the owner still has the version %s", res.Info.ETag)
		}
		for _, name := range three {
			c.nodes[name].read(t, get(key), now)
		}
	})
}

// splitKey returns a key whose first two extents have different owners, and these owners.
func (c *testCluster) splitKey(t *testing.T) (key string, first, second *testNode) {
	t.Helper()
	for i := range 100 {
		key = fmt.Sprintf("k%d", i)
		k := object.Key{Bucket: bucket, Name: key}
		a, b := c.ring.Load().Owners(k, 0)[0], c.ring.Load().Owners(k, 1)[0]
		if a != b {
			return key, c.nodes[a], c.nodes[b]
		}
	}
	t.Fatal("every key has one owner")
	return "", nil, nil
}

// If a read of missing bytes finds that S3 has deleted the object, all later reads get a 404.
func TestDeletedObjectIsNotFoundByAllReads(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 4*mib, s3test.Meta{})
		n := c.nodes["alone"]
		n.read(t, getRange("k", 0, 99), o)
		n.settle(t)
		c.put("other", "1", 1, s3test.Meta{}) // S3 deletes empty buckets
		c.s3.Delete(bucket, "k")
		for i, req := range []*object.ReadRequest{getRange("k", 3*mib, 3*mib+9), get("k"), head("k")} {
			_, err := n.Open(context.Background(), req)
			var refused *object.OriginError
			if !errors.As(err, &refused) || refused.Status != 404 {
				t.Errorf("request %d: got %v, want 404", i, err)
			}
		}
	})
}

// A small object arrives after the node has learned of a newer version. It does not stay in the
// hot set.
func TestLateOldVersionIsNotKeptHot(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		old := pattern.Object{Bucket: bucket, Key: "k", Version: "1", Size: 1000}
		now := pattern.Object{Bucket: bucket, Key: "k", Version: "2", Size: 2000}
		gone, late := make(chan struct{}), make(chan struct{})
		var gets atomic.Int64
		n := newSingleNode(t, &fakeOrigin{
			head: func(context.Context, object.Key) (*object.Info, error) { return infoOf(now, `"2"`), nil },
			get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
				if gets.Add(1) > 1 {
					return fetched(now, infoOf(now, `"2"`), f), nil
				}
				answer := fetched(old, infoOf(old, `"1"`), f)
				answer.Body = &lateBody{answer.Body, late}
				return answer, nil
			},
		})
		go func() {
			a, err := n.Open(context.Background(), get("k"))
			if err == nil {
				err = check(a, old)
			}
			if err != nil {
				t.Error(err)
			}
			close(gone)
		}()
		expectAtRest(t, "the old version is being fetched", func() bool { count, _ := n.Flights(); return count == 1 })
		suspicious := get("k")
		suspicious.Suspect = object.VersionOf(`"1"`, old.Size)
		n.read(t, suspicious, now)
		close(late)
		<-gone
		n.settle(t)
		n.read(t, get("k"), now)
	})
}

// lateBody returns nothing until time is closed.
type lateBody struct {
	io.ReadCloser
	time chan struct{}
}

func (b *lateBody) Read(p []byte) (int, error) {
	<-b.time
	return b.ReadCloser.Read(p)
}

// The same ETag with another size is another version.
func TestSameETagWithOtherSize(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		meta := s3test.Meta{ETag: `"same"`}
		old := c.put("k", "1", 4*mib, meta)
		n := c.nodes["alone"]
		n.read(t, getRange("k", 0, 99), old)
		n.settle(t)
		now := c.put("k", "2", 5*mib, meta)
		n.read(t, getRange("k", 3*mib, 3*mib+9), now)
		n.read(t, get("k"), now)
	})
}

func TestPartOfOtherSizeIsNotStored(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 3*mib, s3test.Meta{})
		n := c.nodes["alone"]
		n.read(t, head("k"), o)
		stub := s3test.Stub{Method: "GET", Header: http.Header{"Content-Range": {"bytes 0-1048575/4000000"}}}
		c.s3.Script(bucket, "k", stub, stub, stub)
		if res, err := n.Open(context.Background(), getRange("k", 0, 99)); err == nil {
			res.Body.Close()
			t.Error("an answer with another size than the info was used")
		}
		n.settle(t)
		if n.store.Has(object.Key{Bucket: bucket, Name: "k"}, object.VersionOf(s3test.ETag(o), o.Size), 0) {
			t.Error("a chunk of it was stored")
		}
	})
}

// An inconsistent answer counts as an error of S3, so stale-if-error applies.
func TestStaleIfAnswerIsInconsistent(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 100, s3test.Meta{})
		n := c.nodes["alone"]
		n.read(t, get("k"), o)
		c.clock.pass(20 * time.Hour)
		c.s3.Everything(&s3test.Stub{Status: http.StatusNoContent})
		if res := n.read(t, get("k"), o); res.Outcome != object.Stale {
			t.Errorf("outcome %v, want STALE", res.Outcome)
		}
	})
}
