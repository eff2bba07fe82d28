package flight

import (
	"context"

	"golang.org/x/sync/semaphore"

	"rookery/internal/object"
)

const (
	// heldAccount counts the bodies in the budget. No bucket can have this name.
	heldAccount = "/bodies"
	// uncounted is the size up to which a body is not counted: the buffers of its connection are as large.
	uncounted = 64 << 10
)

// heldShare is a part of the budget for bodies of similar sizes.
type heldShare struct {
	max  int64
	free *semaphore.Weighted
}

func newHeldShare(size int64) heldShare { return heldShare{size, semaphore.NewWeighted(size)} }

// heldBodies limits the memory for bodies of requests, so that slow clients cannot take the memory of reads. Small
// bodies have a share of their own, and never wait behind large ones.
type heldBodies struct{ small, large heldShare }

func newHeldBodies(budget int64) heldBodies {
	return heldBodies{small: newHeldShare(budget / 8), large: newHeldShare(budget / 2)}
}

// HoldBody reserves memory for the body of a request. It waits for it, and returns ctx's error if ctx ends first. A
// body that is larger than its share takes all of it.
func (t *Table) HoldBody(ctx context.Context, bytes int64) (free func(), err error) {
	if bytes <= uncounted {
		return func() {}, nil
	}
	share := t.bodies.large
	if bytes <= object.ChunkBytes {
		share = t.bodies.small
	}
	bytes = min(bytes, share.max)
	if err := share.free.Acquire(ctx, bytes); err != nil {
		return nil, err
	}
	if err := t.budget.Acquire(ctx, heldAccount, bytes); err != nil {
		share.free.Release(bytes)
		return nil, err
	}
	return func() {
		t.budget.Release(heldAccount, bytes)
		share.free.Release(bytes)
	}, nil
}
