package store

import (
	"encoding/binary"
	"sync/atomic"

	"rookery/internal/object"
)

const (
	// An object is read again soon if the disk has delivered at most 1/soonShare of the hot set's size meanwhile.
	soonShare = 2
	// rereadUnit is the unit of rereads.clock in bytes. No object in the hot set weighs much less.
	rereadUnit = 1 << 10
)

// rereads finds the small objects that are read from the disk again soon. Only these are worth a copy for a full hot
// set, which would drop most others before their next read. It is safe for concurrent use. Keys share its cells, so it
// forgets some reads.
type rereads struct {
	cells []atomic.Uint64 // a part of a key's hash in the high half, and the clock at its last read in the low half
	clock atomic.Uint32   // weight of all reads so far; it wraps around
	soon  uint32          // in rereadUnits
}

func newRereads(hotBytes int64) *rereads {
	soon := min(hotBytes/soonShare/rereadUnit, 1<<30)
	return &rereads{cells: make([]atomic.Uint64, soon/2+1), soon: uint32(soon)}
}

// isSoon records a read of an object with that weight in bytes, and reports whether it follows the last one soon.
func (r *rereads) isSoon(hash object.Hash, weight int64) bool {
	now := r.clock.Add(uint32((weight + rereadUnit - 1) / rereadUnit))
	tag := uint64(binary.LittleEndian.Uint32(hash[8:]) | 1)
	last := r.cells[binary.LittleEndian.Uint64(hash[:])%uint64(len(r.cells))].Swap(tag<<32 | uint64(now))
	return last>>32 == tag && now-uint32(last) <= r.soon
}
