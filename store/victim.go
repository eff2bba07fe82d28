package store

import (
	"math/bits"

	"rookery/internal/lib/eviction"
	"rookery/internal/object"
)

// This file chooses the segment to evict, and which of its records are copied.

// victim is a segment that is about to be evicted.
type victim struct {
	*segment
	inWindows int64 // the total size of the prefetched records that a Window protects
	// wanted holds the total size of the records that were read, for each sizeClass. It leaves out the records that a
	// Window protects.
	wanted [sizeClasses]int64
}

// sizeClasses is the number of size classes: four for each power of two, up to the largest record.
const sizeClasses = 4 * 22

// sizeClass returns the size class of a record. An eviction copies the smallest classes first: each copied record saves
// one request to S3, so small records save the most requests per copied byte. The info of a small object gets the class
// of the object's chunk, since neither is useful without the other.
func sizeClass(h *header) int {
	bytes := uint64(h.payload)
	if h.kind == kindInfo && h.size <= HotMax {
		bytes = uint64(h.size)
	}
	bytes += 4
	n := bits.Len64(bytes)
	return 4*n + int(bytes>>(n-3)&3)
}

// victim returns the segment to reclaim, or nil if there is none. It takes no reference to the segment,
// because only the caller removes segments.
func (r *reclaimer) victim() *victim {
	all := r.evictable()
	// There is no candidate if the store is tiny, or if a disk has only segments that are still being written. End the
	// open segments of the main and reserve streams, so that they become candidates, and look again.
	if len(all) == 0 {
		r.writer.main.seal()
		r.writer.kept.seal()
		if all = r.evictable(); len(all) == 0 {
			return nil
		}
	}
	var chosen *victim
	seg := r.unreservedVictim(all, func(all []*segment) *segment {
		chosen = r.firstToGo(all)
		return chosen.segment
	})
	switch {
	case seg == nil:
		return nil
	case chosen == nil || chosen.segment != seg:
		return r.survey(seg)
	}
	return chosen
}

// firstToGo chooses which of the given segments to evict. It skips a segment if more than half of the segment holds
// prefetched records that a Window protects. Those records would have to be copied, so the eviction would free too
// little space.
func (r *reclaimer) firstToGo(all []*segment) (v *victim) {
	if seg := r.handOver.victim(all); seg != nil {
		if unread := r.survey(seg); unread.inWindows <= seg.bytes/2 {
			return unread
		}
	}
	policy := r.popularity.policy
	wasInLoop := policy.InLoop()
	for seg := range eviction.Victims(policy, all, r.popularity.now()) {
		if v = r.survey(seg); v.inWindows <= seg.bytes/2 {
			break
		}
	}
	if policy.InLoop() && !wasInLoop {
		r.writer.main.seal()
	}
	return v
}

// survey reads a segment's record headers, and adds up the bytes that an eviction would want to copy.
func (r *reclaimer) survey(seg *segment) *victim {
	v := &victim{segment: seg}
	// Ignore an error here. retireAll walks the segment again, and reports the error.
	_ = seg.walk(0, func(offset int64, h *header) error {
		r.turns.step()
		switch hash := hashOfKey(h); {
		case r.windows.protects(hash, h):
			v.inWindows += h.recordBytes()
		case r.wasRead(seg, uint32(offset), hash, h):
			v.wanted[sizeClass(h)] += h.recordBytes()
		}
		return nil
	})
	return v
}

// wasRead reports whether a record was read from the disk or from memory.
func (r *reclaimer) wasRead(seg *segment, offset uint32, hash object.Hash, h *header) bool {
	return seg.isMarked(offset, h.kind) || r.hot.wasRead(hash, h.kind)
}

// quota is how many bytes of each size class may be copied.
type quota [sizeClasses]int64

// quota divides the bytes that may be copied among the size classes, smallest class first. The parameter most limits
// the total. A second limit ensures that an eviction always frees space: all copies, including those of the records
// that a Window protects, may take at most three quarters of the segment.
func (v *victim) quota(most int64) (q quota) {
	left := min(most, v.bytes/4*3-min(v.inWindows, v.bytes/2))
	for class, bytes := range v.wanted {
		q[class] = min(bytes, left)
		left -= q[class]
	}
	return q
}

// take subtracts a record's size from the quota of its class. It returns false if too little quota is left.
func (q *quota) take(h *header) bool {
	left := &q[sizeClass(h)]
	if *left < h.recordBytes() {
		// Use up the quota. Otherwise later infos of this class, which are small enough to fit, would be copied without
		// their chunks.
		*left = 0
		return false
	}
	*left -= h.recordBytes()
	return true
}
