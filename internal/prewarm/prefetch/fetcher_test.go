package prefetch

import (
	"context"
	"testing"

	"rookery/internal/object"
)

// kindNode is a Node that records the kind of its last read, and has every object cached.
type kindNode struct {
	Node
	kind object.RequestKind
}

func (n *kindNode) Open(_ context.Context, req *object.ReadRequest) (*object.Result, error) {
	n.kind = req.Priority.Kind()
	return &object.Result{Outcome: object.Hit}, nil
}

func TestAGuessYieldsToClients(t *testing.T) {
	node := new(kindNode)
	f := fetcher{node: node}
	if _, err := f.read(t.Context(), span{}); err != nil || node.kind != object.KindBackground {
		t.Errorf("got the kind %d and %v, want a background read", node.kind, err)
	}
}
