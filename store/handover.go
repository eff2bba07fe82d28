package store

import (
	"sync"
	"time"

	"rookery/internal/object"
)

const (
	// handOverGap is the pause without new records after which a hand-over (a leaving node's transfer of its records to
	// this node) counts as finished.
	handOverGap = 5 * time.Second
	// unknownFor is how long after Open the records from a leaving node may not evict the segments that an earlier
	// process wrote. The store cannot tell yet which of those segments are in use, because their read marks
	// (segment.marks) were lost with that process.
	unknownFor = 10 * time.Minute
	// readsToKnow ends the period unknownFor early for a segment that has had no read since Open. Such a segment counts
	// as unread once the store has served readsToKnow requests for each segment that an earlier process wrote.
	readsToKnow = 8
	// leastUnread is how many unread segments a full store needs to accept a record from a leaving node. It leaves a
	// margin for records that were accepted but have not arrived yet.
	leastUnread = 2
)

// AdmitsHandOver reports whether the store accepts a chunk from a leaving node. The store accepts the chunk if it has
// room, or if it can evict records that were not read recently; the next evictions then take those records first. A
// chunk that belongs to a reserve is always accepted. size is the size of the whole object. For an info, pass chunk 0.
func (s *Store) AdmitsHandOver(key object.Key, chunk, size int64) bool {
	plan := s.reclaimer.reserves.plan.Load()
	isReserved := plan != nil && (*plan.of.Load())(key, chunk, size) >= 0
	if isReserved || s.tiers.isOffDisk(key) {
		return true
	}
	h := s.reclaimer.handOver
	h.extend()
	return s.Filling() || s.segments.hasAtLeast(leastUnread, h.replaceable())
}

// handOver limits what the store evicts for the records that a leaving node sends to it (a hand-over). Records that are
// in use on this node are not evicted for them, because the leaving node usually returns with its disk. It is safe for
// concurrent use.
type handOver struct {
	popularity *popularity
	now        func() time.Time
	opened     time.Time // when the store was opened

	mu    sync.Mutex
	last  time.Time // when the latest record was offered
	began int64     // when the hand-over began, as a value of popularity.clock
}

// extend records that a leaving node has offered a record. After a pause of more than handOverGap, the offer begins a
// new hand-over.
func (h *handOver) extend() {
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.last) > handOverGap {
		h.began = h.popularity.now()
	}
	h.last = now
}

// replaceable returns a function that reports whether the hand-over may evict a segment. The function rejects the
// segments that the hand-over itself has filled, because the leaving node sends its most useful records first. It
// rejects all segments if no hand-over is in progress.
func (h *handOver) replaceable() func(*segment) bool {
	now := h.now()
	h.mu.Lock()
	isUnderWay, began := now.Sub(h.last) <= handOverGap, h.began
	h.mu.Unlock()
	hasJustOpened := now.Sub(h.opened) < unknownFor
	hasFewReads := h.popularity.now() < readsToKnow*h.popularity.inherited.Load()
	return func(seg *segment) bool {
		isUnknown := seg.isInherited && hasJustOpened && (hasFewReads || seg.isRead.Load())
		return isUnderWay && !isUnknown && !seg.isOpen.Load() && !seg.isReserved.Load() &&
			h.popularity.policy.IsUnread(&seg.use, began)
	}
}

// victim returns the oldest segment in all that a hand-over may evict, or nil.
func (h *handOver) victim(all []*segment) (oldest *segment) {
	isReplaceable := h.replaceable()
	for _, seg := range all {
		if isReplaceable(seg) && (oldest == nil || seg.use.LastWrite() < oldest.use.LastWrite()) {
			oldest = seg
		}
	}
	return oldest
}
