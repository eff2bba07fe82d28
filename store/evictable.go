package store

import (
	"cmp"
	"slices"
)

// evictable returns the candidates for eviction, oldest first: those of segments.idle whose eviction would free space
// where it is needed. Usually the candidates come from all writable disks. The disks then act as one cache, and a new
// segment goes to the disk on which a segment was evicted. If one particular disk needs space, all candidates come from
// that disk. The caller holds mu.
func (r *reclaimer) evictable() []*segment {
	only := cmp.Or(r.only, r.space.overfull())
	return slices.DeleteFunc(r.segments.idle(), func(seg *segment) bool {
		v := seg.volume
		if !v.isWritable() || seg.isOpen.Load() {
			return true
		}
		if only != nil {
			return v != only
		}
		return r.space.avoids(v)
	})
}
