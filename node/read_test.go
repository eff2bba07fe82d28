package node_test

import (
	"context"
	"io"
	"testing"

	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/testkit/s3test"
	"rookery/node"
)

// memoryPeers answer with at most the first most bytes, from memory, as package peer does for a body of one frame.
type memoryPeers struct {
	node.Peers
	most int64
}

func (p memoryPeers) Do(ctx context.Context, name string, op peerop.Operation) (*object.Result, error) {
	res, err := p.Peers.Do(ctx, name, op)
	if err != nil || res.Body == nil {
		return res, err
	}
	body := make([]byte, min(res.Length, p.most))
	_, err = io.ReadFull(res.Body, body)
	res.Body.Close()
	res.SetBytes(res.Offset, body)
	return res, err
}

// Another node's answer is passed on as it is if it has all bytes. Otherwise the rest is read too.
func TestAnswersInMemory(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const most = 1000
		c := newCluster(t, three, func(c *testCluster) {
			c.adjustNode = func(o *node.Options) { o.Peers = memoryPeers{o.Peers, most} }
		})
		o := c.put("k", "1", 3*most, s3test.Meta{})
		owner, others := c.owner("k")
		owner.read(t, get("k"), o)
		c.settle(t)
		if res := others[0].read(t, getRange("k", 5, most+4), o); res.Source != object.SourcePeer || !res.InMemory() {
			t.Errorf("a complete answer from %v has a body of type %T", res.Source, res.Body)
		}
		if res := others[0].read(t, getRange("k", 5, most+5), o); res.Length != most+1 {
			t.Errorf("%d bytes, want %d", res.Length, most+1)
		}
	})
}
