package store

import (
	"sync"
	"time"

	"rookery/internal/object"
)

const (
	// handOverGap defines the end of a hand-over, in which a node that leaves the cluster sends its records to this
	// node. The hand-over counts as finished once no record has been offered for this long.
	handOverGap = 5 * time.Second
	// unknownFor is how long after Open the segments of an earlier process are protected from being evicted for a
	// leaving node's records. During that time the store cannot tell which of those segments are in use, because the
	// bits that record reads (segment.marks) were lost with the earlier process.
	unknownFor = 10 * time.Minute
	// readsToKnow ends the protection of an earlier process's segments (see unknownFor) early on a busy store. The
	// threshold is readsToKnow requests times the number of those segments. Once the store has served that many
	// requests, a segment that nobody has read since Open counts as unread.
	readsToKnow = 8
	// leastUnread is how many unread segments a full store needs to accept a record from a leaving node. The number
	// includes a margin for records that were accepted but have not arrived yet.
	leastUnread = 2
)

// AdmitsHandOver reports whether the store accepts a chunk from a leaving node. The store accepts the chunk if it has
// room, or if it can make room by evicting records that were not read recently. The next evictions remove those unread
// records first. A chunk that belongs to a reserve is always accepted. size is the size of the whole object. For an
// info, pass chunk 0.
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

// handOver limits what the store evicts during a hand-over, in which a node that leaves the cluster sends its records
// to this node. The store does not evict records that are in use here to make room for the leaving node's records,
// because that node usually returns with its disk. A handOver is safe for concurrent use.
type handOver struct {
	popularity *popularity
	now        func() time.Time
	opened     time.Time // when the store was opened

	mu    sync.Mutex
	last  time.Time // when a leaving node last offered a record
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
// segments that the hand-over itself has filled: the leaving node sends its most useful records first, so its later
// records must not replace the earlier ones. The function rejects all segments if no hand-over is in progress.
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

// victim returns the oldest of the given segments that a hand-over may evict, or nil if it may evict none.
func (h *handOver) victim(all []*segment) (oldest *segment) {
	isReplaceable := h.replaceable()
	for _, seg := range all {
		if isReplaceable(seg) && (oldest == nil || seg.use.LastWrite() < oldest.use.LastWrite()) {
			oldest = seg
		}
	}
	return oldest
}
