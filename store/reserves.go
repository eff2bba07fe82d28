package store

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/object"
)

// reserves counts how many bytes of each segment belong to each reserve. One reserve's bytes in one segment are called
// a share. While a reserve has room it admits shares: the records of an admitted share are kept from eviction. A
// segment that is nearly full of admitted shares is protected from eviction. When any other segment is evicted, its
// admitted records are copied to segments that hold only admitted records (reservecopies.go).
//
// Reserves add no work to writes and hits. The maintenance loop counts the reserved bytes in each segment. The
// reclaimer also counts them in a segment that it is about to evict, in case the loop has not reached that segment yet.
// Nothing is recorded on the disk. reclaimer.mu guards all fields except plan.
type reserves struct {
	plan atomic.Pointer[reservePlan] // the latest configuration from UseReserves; nil if there are no reserves

	segments *segments
	space    *space
	hot      *hotSet
	liveness liveness
	now      func() time.Time

	counted  *reservePlan // the configuration for which the field tallies was computed
	tallies  map[*segment]*tally
	versions newestVersions
	passes   uint64 // how many times a whole segment has been counted
}

// tally records how many bytes of one segment belong to each reserve.
type tally struct {
	shares []share
	end    int64  // the offset up to which the segment was counted
	pass   uint64 // the value of reserves.passes when the whole segment was last counted
	// lastRead is when a read of the segment was last noticed.
	lastRead time.Time
}

// share is the total size of one reserve's current records in one segment.
type share struct {
	reserve    int
	bytes      int64
	isAdmitted bool
}

// share returns the entry that counts a reserve's bytes in this segment, and adds the entry if it is missing.
func (t *tally) share(reserve int) *share {
	i := slices.IndexFunc(t.shares, func(s share) bool { return s.reserve == reserve })
	if i < 0 {
		i, t.shares = len(t.shares), append(t.shares, share{reserve: reserve})
	}
	return &t.shares[i]
}

// has reports whether the given reserve keeps its records in this segment (share.isAdmitted). t may be nil.
func (t *tally) has(reserve int) bool {
	return t != nil && slices.ContainsFunc(t.shares, func(s share) bool { return s.reserve == reserve && s.isAdmitted })
}

// admitted returns how many bytes of the segment the reserves keep. t may be nil.
func (t *tally) admitted() (bytes int64) {
	for i := 0; t != nil && i < len(t.shares); i++ {
		if t.shares[i].isAdmitted {
			bytes += t.shares[i].bytes
		}
	}
	return bytes
}

// adopt switches to the latest configuration from UseReserves, and discards the segments' counts if the configuration
// has changed. It reports whether there are any reserves.
func (r *reserves) adopt() bool {
	if plan := r.plan.Load(); plan != r.counted {
		for seg := range r.tallies {
			seg.isReserved.Store(false)
		}
		r.counted, r.tallies = plan, map[*segment]*tally{}
	}
	return r.counted != nil
}

// hasRoom reports whether a reserve can admit more bytes. If the store has stopped using some disks, the reserve
// shrinks in proportion to the lost capacity.
func (r *reserves) hasRoom(reserve int) bool {
	var lost int64
	for _, v := range r.space.volumes {
		if v.isExtra() && v.guard.is(givenUp) {
			lost += v.capacity
		}
	}
	size := float64(r.counted.all[reserve].Bytes) * (1 - float64(lost)/float64(r.space.capacity))
	return float64(r.counted.used[reserve].Load()) < size
}

// isProtected reports whether the records that reserves keep fill at least nine tenths of a segment, so that the
// segment must not be evicted. isProtected ignores the space at the segment's end that may be too small for a chunk.
func (r *reserves) isProtected(seg *segment) bool {
	return r.tallies[seg].admitted() >= (seg.bytes-min(object.ChunkBytes, seg.bytes/4))/10*9
}

// change calls f to modify a segment's tally (its count of bytes per reserve), and then updates each reserve's total of
// used bytes.
func (r *reserves) change(seg *segment, f func(*tally)) {
	before := r.tallies[seg]
	if before == nil {
		before = &tally{lastRead: r.now()}
	}
	t := *before
	t.shares = slices.Clone(t.shares)
	f(&t)
	r.tallies[seg] = &t
	for i := range r.counted.used {
		if before.has(i) || t.has(i) {
			r.counted.used[i].Add(t.admittedOf(i) - before.admittedOf(i))
		}
	}
	seg.isReserved.Store(t.admitted() > 0)
}

func (t *tally) admittedOf(reserve int) int64 {
	if !t.has(reserve) {
		return 0
	}
	return t.share(reserve).bytes
}

// forget discards a segment's counts, and subtracts the segment's bytes from each reserve.
func (r *reserves) forget(seg *segment) {
	if r.tallies[seg] != nil {
		r.change(seg, func(t *tally) { t.shares = nil })
		delete(r.tallies, seg)
	}
}

// count adds up a segment's reserved bytes, and returns how many records it examined. If the parameter all is false, it
// examines only the records that were added since the last count.
func (r *reserves) count(ix *index, seg *segment, all bool) (records int) {
	r.change(seg, func(t *tally) {
		if all || t.end == 0 {
			r.passes++
			t.end, t.pass = 0, r.passes
			for i := range t.shares {
				t.shares[i].bytes = 0
			}
		}
		end := seg.size.Load()
		// Ignore an error of the walk, because records that cannot be read are not worth keeping.
		_ = seg.walk(t.end, func(offset int64, h *header) error {
			records, end = records+1, max(end, offset+h.recordBytes())
			if reserve := r.counted.reserveOf(h); reserve >= 0 && r.isCurrent(ix, seg, offset, h) {
				t.share(reserve).bytes += h.recordBytes()
				// Treat the segment as read if the hot set has a copy of the record, because reads from memory do not
				// set seg.isRead.
				if r.hot.hasRecord(hashOfKey(h), h.kind) {
					t.lastRead = r.now()
				}
			}
			return nil
		})
		t.end, t.shares = end, slices.DeleteFunc(t.shares, func(s share) bool { return s.bytes == 0 })
	})
	return records
}

func hashOfKey(h *header) object.Hash { return xxh3.Hash128(h.key).Bytes() }

// isCurrent reports whether readers can still get a record: it is neither purged nor replaced.
func (r *reserves) isCurrent(ix *index, seg *segment, offset int64, h *header) bool {
	hash := hashOfKey(h)
	at := location{segment: seg.id, offset: uint32(offset), payload: h.payload}
	_, current, dead := r.liveness.check(ix, h.entryKey(make([]byte, 0, maxEntryKey), hash), at, h)
	return current && !dead && (h.kind == kindInfo || !r.versions.isReplaced(ix, hash, h))
}

// admit makes each reserve protect its records in seg from eviction, if the reserve has room for them. A full reserve
// first tries to make room by releasing segments that have not been read for Reserve.Idle. The reserved bytes in seg
// must already have been counted.
func (r *reserves) admit(seg *segment) {
	for _, s := range r.tallies[seg].shares {
		if !s.isAdmitted && (r.hasRoom(s.reserve) || r.releaseIdle(s.reserve, seg)) {
			r.change(seg, func(t *tally) { t.share(s.reserve).isAdmitted = true })
		}
	}
}

// releaseIdle tries to make room in a full reserve for the segment inUse, provided that inUse was read recently. To
// make room, the reserve stops protecting its bytes in segments that have not been read for Reserve.Idle. releaseIdle
// reports whether the reserve now has room.
func (r *reserves) releaseIdle(reserve int, inUse *segment) bool {
	since := r.now().Add(-r.counted.all[reserve].Idle)
	if !r.lastRead(inUse).After(since) {
		return false
	}
	for !r.hasRoom(reserve) {
		oldest := r.first(reserve, func(seg *segment) int64 { return r.lastRead(seg).UnixNano() })
		if oldest == nil || r.lastRead(oldest).After(since) {
			return false
		}
		r.change(oldest, func(t *tally) { t.share(reserve).isAdmitted = false })
	}
	return true
}

// first looks at the segments in which the reserve keeps bytes, and returns the one for which the function rank gives
// the lowest value. It returns nil if the reserve keeps no bytes.
func (r *reserves) first(reserve int, rank func(*segment) int64) (first *segment) {
	var lowest int64
	for seg, t := range r.tallies {
		if !t.has(reserve) {
			continue
		}
		own := rank(seg)
		winsTie := first != nil && own == lowest && seg.id < first.id
		if first == nil || own < lowest || winsTie {
			first, lowest = seg, own
		}
	}
	return first
}

// lastRead returns when the store last noticed a read of seg, whose reserved bytes must have been counted. If
// seg.isRead shows a new read, lastRead clears that flag and records the current time.
func (r *reserves) lastRead(seg *segment) time.Time {
	t := r.tallies[seg]
	if seg.isRead.Swap(false) {
		t.lastRead = r.now()
	}
	return t.lastRead
}
