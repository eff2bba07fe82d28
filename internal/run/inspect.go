package run

import (
	"context"
	"errors"

	"rookery/internal/object"
)

// The methods in this file let the suites in internal/e2e examine and disturb a node. The program does not call them.

// HasChunk reports whether this node has a chunk on its own disk.
func (n *Node) HasChunk(key object.Key, v object.Version, chunk int64) bool {
	return n.disk.Has(n.cache.WithOriginID(key), v, chunk)
}

// Crash closes the node at once, without a notice to the others and without finishing requests.
func (n *Node) Crash() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	errs := []error{n.membership.cluster.Close(), n.clients.server.Close(), n.adminServer.Close()}
	n.purges.council.CloseCouncil() // Close would release the lease
	err := n.Close(ctx)
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(append(errs, err)...)
}

// RingMembers returns the members of this node's ring.
func (n *Node) RingMembers() []string { return n.membership.ring.Load().Members() }

// Announce applies a list on all nodes.
func (n *Node) Announce(l *object.Listing) {
	l.OriginID = n.cache.WithOriginID(object.Key{Bucket: l.Bucket}).OriginID
	n.cache.Announce(l)
}
