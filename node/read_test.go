package node_test

import (
	"context"
	"io"
	"testing"

	"rookery/internal/object"
	"rookery/internal/s3test"
	"rookery/node"
)

// memoryPeers answer with at most the first most bytes, from memory, as package peer does for a body of one frame.
type memoryPeers struct {
	node.Peers
	most int64
}

func (p memoryPeers) Open(ctx context.Context, name string, ask *object.ReadRequest) (*object.Result, error) {
	a, err := p.Peers.Open(ctx, name, ask)
	if err != nil || a.Body == nil {
		return a, err
	}
	body := make([]byte, min(a.Length, p.most))
	_, err = io.ReadFull(a.Body, body)
	a.Body.Close()
	a.SetBytes(a.Offset, body)
	return a, err
}

// Another node's answer is passed on as it is if it has all bytes. Otherwise the rest is read too.
func TestAnswersInMemory(t *testing.T) {
	const most = 1000
	c := newCluster(t, three, func(c *testCluster) {
		c.adjustNode = func(o *node.Options) { o.Peers = memoryPeers{o.Peers, most} }
	})
	o := c.put("k", "1", 3*most, s3test.Meta{})
	owner, others := c.owner("k")
	owner.read(t, get("k"), o)
	c.settle(t)
	if a := others[0].read(t, getRange("k", 5, most+4), o); a.Source != object.SourcePeer || !a.InMemory() {
		t.Errorf("a complete answer from %v has a body of type %T", a.Source, a.Body)
	}
	if a := others[0].read(t, getRange("k", 5, most+5), o); a.Length != most+1 {
		t.Errorf("%d bytes, want %d", a.Length, most+1)
	}
}
