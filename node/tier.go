package node

import (
	"context"

	"rookery/internal/object"
)

// Tier is a store outside the cluster that outlives its nodes, such as Redis. It has one opaque record for each key.
// It may lose records, and return older ones than the last: the node checks each against its purges. Both methods
// limit their own time, and fail at once while the store is known to be down. Safe for concurrent use.
type Tier interface {
	// Get returns the key's record, which the caller then owns. The record is empty if there is none.
	Get(ctx context.Context, key object.Key) (record []byte, err error)
	// Put replaces the key's record. It does not keep record.
	Put(ctx context.Context, key object.Key, record []byte) error
	// MaxSize returns the size of the largest object. Its record is up to RecordOverhead bytes longer.
	MaxSize() int64
}

// RecordOverhead is the most that a record in a Tier has beside the object's bytes.
const RecordOverhead = object.MaxInfoBytes + 64
