package node_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/s3test"
	"rookery/node"
	"rookery/store"
)

// countRequests reads an object several times and returns how often the node asked another one.
func countRequests(t *testing.T, n *testNode, o pattern.Object, times int) int64 {
	t.Helper()
	before := n.peers.asked.Load()
	for range times {
		n.read(t, get(o.Key), o)
	}
	return n.peers.asked.Load() - before
}

// A popular small object is copied to the hot set of a node that does not own it. The copy is
// fresh for as long as it is at the owner.
func TestPopularObjectIsCopiedToHotSet(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three, smallHotSet)
		o := c.put("k", "1", 64<<10, s3test.Meta{})
		owner, others := c.owner("k")
		owner.read(t, get("k"), o)
		c.settle(t)
		n := others[0]
		c.clock.pass(20 * time.Minute)
		if got := countRequests(t, n, o, 3); got != 3 {
			t.Errorf("the owner was asked %d times by the first three readers", got)
		}
		for range 20 {
			res := n.read(t, get("k"), o)
			if res.Source != object.SourceHot || res.Outcome != object.Hit || res.TTL != 40*time.Minute {
				t.Fatalf("%v from %v, fresh for %v; want a hit from memory, fresh for 40 minutes", res.Outcome, res.Source, res.TTL)
			}
		}
		part := n.read(t, getRange("k", 1000, 1999), o)
		if part.Source != object.SourceHot {
			t.Errorf("a part of the source is %v", part.Source)
		}
		if got := n.read(t, head("k"), o); got.Source != object.SourceHot {
			t.Errorf("its info came from %v", got.Source)
		}

		// When the copy is stale, the owner is asked and has the new version.
		changed := c.put("k", "2", 64<<10, s3test.Meta{})
		c.clock.pass(2 * time.Hour)
		countRequests(t, n, changed, 1)
		c.settle(t)
		if got := countRequests(t, n, changed, 10); got == 0 || got > 2 {
			t.Errorf("the owner was asked %d times for the new version", got)
		}
		c.expectRequests("k", 1, 2)
	})
}

// For objects that are not copied, the owner is asked each time.
func TestObjectsThatAreNotCopied(t *testing.T) {
	for name, o := range map[string]pattern.Object{
		"too large": {Bucket: bucket, Key: "large", Version: "1", Size: 300 << 10},
		"weak":      {Bucket: bucket, Key: "weak", Version: "1", Size: 1000},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newCluster(t, three)
			m := s3test.Meta{}
			if name == "weak" {
				m.ETag = `W/"1"`
			}
			c.s3.Put(o, m)
			_, others := c.owner(o.Key)
			if got := countRequests(t, others[0], o, 10); got < 10 {
				t.Errorf("%d of 10 readers asked the owner", got)
			}
		})
	}
}

// After a single read, an object is copied only if the hot set has room.
func TestCopyAfterOneReadNeedsRoom(t *testing.T) {
	for name, room := range map[string]bool{"crowded": false, "with room": true} {
		runInBubble(t, name, func(t *testing.T) {
			var options []option
			if !room {
				options = append(options, smallHotSet)
			}
			c := newCluster(t, three, options...)
			o := c.put("k", "1", 64<<10, s3test.Meta{})
			owner, others := c.owner("k")
			owner.read(t, get("k"), o)
			c.settle(t)
			others[0].read(t, get("k"), o)
			if _, ok := others[0].store.Hot(object.Key{Bucket: bucket, Name: "k"}); ok != room {
				t.Errorf("a copy after one read: %v, want %v", ok, room)
			}
		})
	}
}

// smallHotSet gives the nodes a hot set that one object of 64 KiB nearly fills.
func smallHotSet(c *testCluster) {
	c.adjust = func(o *store.Options) { o.HotBytes = 80 << 10 }
}

// If the owner is down, a hot copy is served as long as it is fresh.
func TestHotCopyWithoutOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newCluster(t, three)
		o := c.put("k", "1", 1000, s3test.Meta{})
		owner, others := c.owner("k")
		owner.read(t, get("k"), o)
		c.settle(t)
		n := others[0]
		countRequests(t, n, o, 5)
		for _, name := range three {
			n.peers.breakOff(name, 0)
		}
		c.s3.Forget()
		if res := n.read(t, get("k"), o); res.Source != object.SourceHot {
			t.Errorf("the source is %v", res.Source)
		}
		c.expectRequests("k", 0, 0)
	})
}

// latePeers call a function before the first byte of another node's next body.
type latePeers struct {
	node.Peers
	ofCopies bool                   // only for bodies that are copied to the disk
	first    atomic.Pointer[func()] // nil after it was called
}

type latePeerBody struct {
	io.ReadCloser
	peers *latePeers
}

func (p *latePeers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	res, err := p.Peers.Do(ctx, name, op)
	if err == nil && res.Body != nil && (isForStored(op) || !p.ofCopies) {
		res.Body = &latePeerBody{res.Body, p}
	}
	return res, err
}

func (b *latePeerBody) Read(p []byte) (int, error) {
	if f := b.peers.first.Swap(nil); f != nil {
		(*f)()
	}
	return b.ReadCloser.Read(p)
}

// A purge may arrive between another node's answer and its last byte. It covers the hot copy.
func TestPurgeDuringHotCopy(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		late := make(map[string]*latePeers)
		c := newPurged(t, three, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) {
				late[o.Name] = &latePeers{Peers: o.Peers}
				o.Peers = late[o.Name]
			}
		})
		owner, others := c.owner("k")
		old := c.put("k", "1", 1000, withTags("red"))
		owner.read(t, get("k"), old)
		sender := others[0]
		now := c.object("k", "2", 1000)
		purge := func() {
			c.put("k", "2", 1000, withTags("red"))
			c.purge(objectScope("k"))
		}
		late[sender.name(c.testCluster)].first.Store(&purge)
		sender.read(t, get("k"), old) // the read began before the purge
		sender.read(t, get("k"), now)
	})
}
