package node

import (
	"context"

	"rookery/internal/object"
)

// Deriver makes variants. Safe for concurrent use.
type Deriver interface {
	// Derive makes the variant that key.Variant describes. Several readers may wait for it, so ctx is none of theirs:
	// Derive limits its own time, memory and concurrency. Errors are *object.DeriveError, object.ErrCannotDerive,
	// object.ErrBusy, or those of source.Open and its bodies. Clients get any other as a 500.
	Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error)
}

// UseDeriver replaces Options.Deriver for new jobs. d may be nil.
func (n *Node) UseDeriver(d Deriver) { n.deriver.Store(&d) }
