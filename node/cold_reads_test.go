package node_test

import (
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

var three = []string{"rook-0", "rook-1", "rook-2"}

const mib = 1 << 20

func TestParallelColdReadsFetchEachByteOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("cold", "1", lessUnderRace[int64](16, 4)*mib, s3test.Meta{})
		var clients sync.WaitGroup
		for i := range 64 {
			clients.Go(func() {
				a, err := c.nodes[three[i%3]].Open(context.Background(), get("cold"))
				if err == nil {
					err = check(a, o)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		clients.Wait()
		c.expectFetchedOnce(o)
		c.expectRequests("cold", 0, 1)
	})
}

func TestColdReadOfOneByteFetchesOneBlock(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("large", "1", 256*mib, s3test.Meta{})
		at := int64(200*mib + 12345)
		c.nodes["rook-1"].read(t, getRange("large", at, at), o)
		if got := c.cost("large"); got != (cost{1, 1, object.BlockBytes}) { // this reader accepts no partial info
			t.Errorf("one byte has cost %+v", got)
		}
	})
}

func TestExtentsAreStoredByTheirOwners(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("large", "1", 2*object.ExtentBytes+1, s3test.Meta{})
		for _, name := range three {
			c.nodes[name].read(t, get("large"), o)
		}
		c.settle(t)
		key := object.Key{Bucket: bucket, Name: "large"}
		v := object.VersionOf(s3test.ETag(o), o.Size)
		for n := range object.Chunks(o.Size) {
			owner := c.ring.Load().Owners(key, n/object.ExtentChunks)[0]
			for _, name := range three {
				if has := c.nodes[name].store.Has(key, v, n); has != (name == owner) {
					t.Errorf("chunk %d: stored on %s: %t; its owner is %s", n, name, has, owner)
				}
			}
		}
		c.expectRequests("large", 0, 3) // the GET of the whole object is closed after the first extent
	})
}

func TestReaderJoinsFetchInProgress(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("cold", "1", 4*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "cold", 2*mib+100)
		owner, others := c.owner("cold")
		first, err := others[0].Open(context.Background(), get("cold"))
		if err != nil {
			t.Fatal(err)
		}
		consume(t, first, o, 0, 2*mib+100)
		// The second reader wants bytes that have arrived, bytes that are arriving, and later ones.
		second, err := owner.Open(context.Background(), getRange("cold", mib+5, 3*mib+5))
		if err != nil {
			t.Fatal(err)
		}
		if res, err := others[1].Open(context.Background(), head("cold")); err != nil || res.Info.Size != o.Size {
			t.Fatalf("HEAD in the middle: %v", err)
		}
		gate.Open()
		if err := check(second, o); err != nil {
			t.Error(err)
		}
		first.Offset, first.Length = 2*mib+100, 2*mib-100
		if err := check(first, o); err != nil {
			t.Error(err)
		}
		c.expectFetchedOnce(o)
		c.expectRequests("cold", 0, 1)
	})
}

func TestFirstByteIsSentAtOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("slow", "1", 4*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "slow", 10)
		_, others := c.owner("slow")
		res, err := others[0].Open(context.Background(), get("slow"))
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		first := make([]byte, 10)
		if _, err := io.ReadFull(res.Body, first); err != nil { // S3 has not sent the rest
			t.Fatal(err)
		}
		if err := o.Check(first, 0); err != nil {
			t.Error(err)
		}
		gate.Open()
		if _, err := o.CheckReader(res.Body, 10, o.Size); err != nil {
			t.Error(err)
		}
	})
}

func TestCollapsedMarksOnlyJoinedReads(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("slow", "1", 4*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "slow", 10)
		owner, _ := c.owner("slow")
		for _, collapsed := range []bool{false, true} {
			res, err := owner.Open(context.Background(), get("slow"))
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			if res.Source != object.SourceOrigin || res.Collapsed != collapsed {
				t.Errorf("from %s, collapsed: %t, want %t from the origin", res.Source, res.Collapsed, collapsed)
			}
		}
		gate.Open()
		c.nodes[three[0]].read(t, get("slow"), o)
	})
}

func TestFirstClientLeavesDuringBody(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("cold", "1", 3*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "cold", mib/2)
		owner, _ := c.owner("cold")
		ctx, leave := context.WithCancel(context.Background())
		first, err := owner.Open(ctx, get("cold"))
		if err != nil {
			t.Fatal(err)
		}
		second, err := owner.Open(context.Background(), get("cold"))
		if err != nil {
			t.Fatal(err)
		}
		leave()
		first.Body.Close()
		gate.Open()
		if err := check(second, o); err != nil {
			t.Error(err)
		}
		c.expectRequests("cold", 0, 1)
	})
}

func TestFirstClientLeavesBeforeHeaders(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("cold", "1", 3*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "cold", s3test.BeforeHeaders)
		owner, _ := c.owner("cold")
		ctx, leave := context.WithCancel(context.Background())
		left := make(chan error)
		go func() {
			_, err := owner.Open(ctx, get("cold"))
			left <- err
		}()
		<-gate.Reached()
		done := make(chan error)
		go func() {
			a, err := owner.Open(context.Background(), get("cold"))
			if err == nil {
				err = check(a, o)
			}
			done <- err
		}()
		synctest.Wait() // the second client has joined
		leave()
		if err := <-left; !errors.Is(err, context.Canceled) {
			t.Errorf("the client that left got %v", err)
		}
		gate.Open()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func TestRestartKeepsObjects(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		objects := map[string]int64{"empty": 0, "tiny": 1, "small": 200_000, "chunk": mib, "odd": 5*mib + 3, "two extents": 65 * mib}
		if testkit.RaceEnabled {
			delete(objects, "two extents")
		}
		readAll := func() {
			for key, size := range objects {
				o := c.put(key, "1", size, s3test.Meta{})
				for _, name := range three {
					c.nodes[name].read(t, get(key), o)
				}
			}
		}
		readAll()
		c.restart()
		c.s3.Forget()
		readAll()
		if got := c.s3.Requests(); len(got) != 0 {
			t.Errorf("S3 was asked again: %v", got)
		}
		c.clock.pass(2 * time.Hour) // after freshness and stale-while-revalidate
		readAll()
		for key := range objects {
			c.expectRequests(key, 1, 0)
		}
	})
}

// An answer has the same source and outcome whether or not the chunk is stored before the reader
// looks.
func TestFastAnswerIsStillAMiss(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		o := c.put("k", "1", 50*mib, s3test.Meta{})
		for at := range int64(50) {
			res := c.nodes["alone"].read(t, getRange("k", at*mib, at*mib+9), o)
			if res.Source != object.SourceOrigin || res.Outcome != object.Miss || !res.Stored || res.Collapsed {
				t.Fatalf("chunk %d: source %v, %v, stored %t, collapsed %t", at, res.Source, res.Outcome, res.Stored, res.Collapsed)
			}
		}
	})
}

// A read counts as a miss if some of its bytes are not stored, even if the first ones are.
func TestPartlyStoredObjectIsAMiss(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for at, held := range map[string][2]int64{"first": {0, mib - 1}, "all but the last": {0, 5*mib - 1}, "all but one": {0, 3*mib - 1}} {
			c := newCluster(t, three)
			o := c.put("k", "1", 5*mib+9, s3test.Meta{})
			owner, others := c.owner("k")
			for _, n := range []*testNode{owner, others[0]} {
				n.read(t, getRange("k", held[0], held[1]), o)
				if at == "all but one" {
					n.read(t, getRange("k", 4*mib, 5*mib+8), o)
				}
				c.settle(t)
				if res := n.read(t, getRange("k", held[0], held[1]), o); res.Outcome != object.Hit || res.Stored {
					t.Errorf("%s, stored part: %v, stored %t", at, res.Outcome, res.Stored)
				}
				if n == owner {
					continue
				}
				counted, asked := owner.Reads()[bucket], n.Reads()[bucket]
				res := n.read(t, get("k"), o)
				if now := owner.Reads()[bucket]; now.Misses != counted.Misses+1 || now.Disk != counted.Disk ||
					n.Reads()[bucket].PeerMisses != asked.PeerMisses+1 {
					t.Errorf("%s: the owner's counts are %+v, and were %+v", at, now, counted)
				}
				if res.Outcome != object.Miss || res.OwnerSource != object.SourceDisk || !res.Stored || res.Collapsed {
					t.Errorf("%s: %v, first from %v, stored %t, collapsed %t", at, res.Outcome, res.OwnerSource, res.Stored, res.Collapsed)
				}
				c.settle(t)
			}
			if res := owner.read(t, get("k"), o); res.Outcome != object.Hit {
				t.Errorf("%s, and then all: %v", at, res.Outcome)
			}
		}
	})
}

func TestHeadFetchesNoBytes(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("o", "1", 10*mib, s3test.Meta{})
		for range 3 {
			for _, name := range three {
				c.nodes[name].read(t, head("o"), o)
			}
		}
		c.expectRequests("o", 1, 0)
		c.nodes["rook-0"].read(t, get("o"), o)
		c.expectRequests("o", 1, 1)
		c.expectFetchedOnce(o)
	})
}

func TestRunWithoutReadersEndsWithItsChunk(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, []string{"alone"})
		c.put("cold", "1", 60*mib, s3test.Meta{})
		gate := c.s3.Hold(bucket, "cold", mib/2)
		n := c.nodes["alone"]
		res, err := n.Open(context.Background(), get("cold"))
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		gate.Open()
		v := object.VersionOf(s3test.ETag(c.put("cold", "1", 60*mib, s3test.Meta{})), 60*mib)
		n.settle(t)
		key := object.Key{Bucket: bucket, Name: "cold"}
		if !n.store.Has(key, v, 0) {
			t.Error("the chunk fetch did not finish its chunk")
		}
		if n.store.Has(key, v, 1) {
			t.Error("the chunk fetch continued without readers")
		}
	})
}
