package flight

import (
	"context"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// Nothing in this module uses the names in this file. They remain because a release has exported them, so other modules
// may use them.

// Run is the name that ChunkFetch had in release 0.2.0.
type Run = ChunkFetch

// Pause waits for d. It returns ctx's error if ctx ends first.
//
// Deprecated: it has nothing to do with fetches.
func Pause(ctx context.Context, d time.Duration) error { return pause.For(ctx, d) }

// HoldBody reserves memory for the body of a request. It waits for the memory, and returns ctx's error if ctx ends
// first. Bodies of up to 64 KiB are not counted. Bodies of up to a chunk have their own share of the memory, and never
// wait behind larger bodies. A body that is larger than the share for its size class reserves that whole share.
//
// Deprecated: the gateway has its own memory for bodies.
func (t *Table) HoldBody(ctx context.Context, bytes int64) (free func(), err error) {
	if bytes <= 64<<10 {
		return func() {}, nil
	}
	own := &t.largeBodies
	if bytes <= object.ChunkBytes {
		own = &t.smallBodies
	}
	if free = own.hold(ctx, min(bytes, own.max)); free == nil {
		return nil, ctx.Err()
	}
	return free, nil
}

// Fetched returns the bytes [from, to) that have arrived so far.
//
// Deprecated: use Covered after Wait.
func (f *ChunkFetch) Fetched() (from, to int64) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.first, f.next
}
