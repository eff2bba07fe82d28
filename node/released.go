package node

import "context"

// HoldBody reserves memory for a request body that the caller reads completely before sending it to S3. HoldBody waits
// for the memory, and returns ctx's error if ctx ends first. The caller calls free when it has dropped the body.
//
// Deprecated: the gateway has its own memory for bodies.
func (n *Node) HoldBody(ctx context.Context, size int64) (free func(), err error) {
	return n.parts.flights.HoldBody(ctx, size)
}
