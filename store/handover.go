package store

import (
	"sync"
	"time"

	"rookery/internal/object"
)

const (
	// handOverGap is the time without a record after which a hand-over has ended.
	handOverGap = 5 * time.Second
	// unknownFor is how long the segments of an earlier process count as read. Their read marks are lost.
	unknownFor = 10 * time.Minute
	// That ends sooner for a segment without any read, once the store has had readsToKnow requests for each segment.
	readsToKnow = 8
	// leastUnread is how many unread segments a full store needs to accept a record. Accepted records may still be on
	// their way.
	leastUnread = 2
)

// AdmitsHandOver reports whether the store has room for a chunk of a leaving node, or can evict records that were not
// read lately. If so, the next evictions take such records first. A chunk with a reserve is always admitted. size is
// that of the object, and an info counts as chunk 0.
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

// handOver keeps the records of a leaving node from evicting those that are in use. That node usually returns with its
// disk. Safe for concurrent use.
type handOver struct {
	popularity *popularity
	now        func() time.Time
	opened     time.Time // the store

	mu    sync.Mutex
	last  time.Time // of the latest record
	began int64     // on the clock of requests
}

// extend begins a hand-over, or continues one.
func (h *handOver) extend() {
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.last) > handOverGap {
		h.began = h.popularity.now()
	}
	h.last = now
}

// replaceable returns the test for the segments that a hand-over may evict. Its own are not among them, because the
// most useful records come first. No segment passes it outside of a hand-over.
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

// victim returns the oldest of some segments that a hand-over may evict, or nil.
func (h *handOver) victim(all []*segment) (oldest *segment) {
	isReplaceable := h.replaceable()
	for _, seg := range all {
		if isReplaceable(seg) && (oldest == nil || seg.use.LastWrite() < oldest.use.LastWrite()) {
			oldest = seg
		}
	}
	return oldest
}
