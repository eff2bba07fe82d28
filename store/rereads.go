package store

import (
	"encoding/binary"
	"sync/atomic"

	"rookery/internal/object"
)

const (
	// soonShare defines when an object's second read counts as soon after the first: the bytes that were read from the
	// disk in between must add up to at most 1/soonShare of the hot set's size.
	soonShare = 2
	// rereadUnit is the unit of rereads.clock in bytes. The unit is fine enough, because no object in the hot set takes
	// much less memory than this.
	rereadUnit = 1 << 10
)

// rereads detects the small objects that are read from the disk twice within a short time. Only these objects are worth
// copying into a full hot set, because the hot set would evict most other objects before their next read. Different
// keys may share a cell of the table, so some reads are forgotten. It is safe for concurrent use.
type rereads struct {
	// Each cell describes the last read of one key. The high 32 bits hold a part of the key's hash, and the low 32 bits
	// hold the value of the field clock at that read.
	cells []atomic.Uint64
	clock atomic.Uint32 // total size of all objects read so far, in rereadUnits; it wraps around
	soon  uint32        // the longest gap between two reads that counts as soon, in rereadUnits
}

func newRereads(hotBytes int64) *rereads {
	soon := min(hotBytes/soonShare/rereadUnit, 1<<30)
	return &rereads{cells: make([]atomic.Uint64, soon/2+1), soon: uint32(soon)}
}

// isSoon records a read of an object that takes weight bytes of memory, and reports whether the object's previous read
// was recent (see soonShare).
func (r *rereads) isSoon(hash object.Hash, weight int64) bool {
	now := r.clock.Add(uint32((weight + rereadUnit - 1) / rereadUnit))
	tag := uint64(binary.LittleEndian.Uint32(hash[8:]) | 1)
	last := r.cells[binary.LittleEndian.Uint64(hash[:])%uint64(len(r.cells))].Swap(tag<<32 | uint64(now))
	return last>>32 == tag && now-uint32(last) <= r.soon
}
