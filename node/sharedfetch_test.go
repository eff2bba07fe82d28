package node_test

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// After a change of the ring, a node has stored a part of an extent that it no longer owns. It
// serves that part and reads the rest from the owner, not from S3.
func TestPartOfOtherNodesExtentIsUsed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		key, first, second := c.splitKey(t)
		o := c.put(key, "1", 80*mib, s3test.Meta{})
		second.read(t, get(key), o)
		for _, name := range three {
			c.nodes[name].settle(t)
		}
		// The key's owner was alone for a while and has stored a little of the second extent.
		whole := c.ring.Load()
		c.ring.Store(ringOf([]string{first.name(c)}))
		first.read(t, getRange(key, 64*mib, 65*mib), o)
		first.settle(t)
		c.ring.Store(whole)
		c.s3.Forget()
		first.read(t, getRange(key, 60*mib, 80*mib-1), o)
		if got := c.s3.Requests(); len(got) != 0 {
			t.Errorf("S3 was asked for bytes that the owner has: %v", got)
		}
	})
}

// Several readers ask for the same bytes at the same moment, many times. Each may look before,
// during or after the fetch.
func TestSimultaneousReadersShareOneGet(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var gets atomic.Int64
		o := pattern.Object{Bucket: bucket, Version: "1", Size: 3000}
		n := newSingleNode(t, &fakeOrigin{
			head: func(context.Context, object.Key) (*object.Info, error) { return infoOf(o, `"x"`), nil },
			get: func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
				gets.Add(1)
				named := o
				named.Key = f.Key.Name
				return fetched(named, infoOf(o, `"x"`), f), nil
			},
		})
		for round := range lessUnderRace(400, 100) {
			named := o
			named.Key = strconv.Itoa(round)
			n.read(t, head(named.Key), named)
			gets.Store(0)
			var readers sync.WaitGroup
			for range 6 {
				readers.Go(func() {
					a, err := n.Open(context.Background(), getRange(named.Key, 0, 2999))
					if err == nil {
						err = check(a, named)
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
			readers.Wait()
			if got := gets.Load(); got != 1 {
				t.Fatalf("round %d: %d GETs", round, got)
			}
		}
	})
}

// Read with an empty buffer returns at once.
func TestReadWithEmptyBuffer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 2*mib, s3test.Meta{})
		owner, others := c.owner("k")
		for _, n := range []*testNode{owner, others[0]} {
			res, err := n.Open(testkit.Context(t), get("k"))
			if err != nil {
				t.Fatal(err)
			}
			if n, err := res.Body.Read(nil); n != 0 || err != nil {
				t.Errorf("read %d bytes, %v", n, err)
			}
			if err := check(res, o); err != nil {
				t.Error(err)
			}
		}
	})
}

// A GET in progress takes so long that its info becomes stale. Later readers do not use it.
func TestAnswerInProgressBecomesStale(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		n := c.nodes["alone"]
		old := c.put("k", "1", 8*mib, s3test.Meta{NoETag: true})
		gate := c.s3.Hold(bucket, "k", 5*mib)
		first, err := n.Open(context.Background(), get("k"))
		if err != nil {
			t.Fatal(err)
		}
		<-gate.Reached()
		gate.Open()
		c.clock.pass(2 * time.Hour)
		now := c.put("k", "2", 3*mib, s3test.Meta{NoETag: true})
		n.read(t, head("k"), now)
		n.read(t, get("k"), now)
		if err := check(first, old); err != nil {
			t.Error(err)
		}
	})
}
