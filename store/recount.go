package store

import (
	"cmp"
	"slices"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

// This file decides when the store counts the reserved bytes in each segment.

const (
	// countedPerTick and recountedPerTick limit the work of counting reserved bytes in one tick of the maintenance
	// loop. About countedPerTick new records are counted, and about recountedPerTick old records are counted again.
	// Each record costs a read of its header and a lookup in the index.
	countedPerTick, recountedPerTick = 16 << 10, 1 << 10
	// recountedForVictim is how many of a full reserve's segments may be counted again before the store evicts bytes
	// that did not fit into that reserve. The new counts may show that the reserve has room for those bytes after all.
	recountedForVictim = 2
	// maxVersions limits the number of large objects whose newest version the type newestVersions remembers.
	maxVersions = 1 << 14
)

// recounter counts the reserved bytes in the segments, on behalf of the maintenance loop. It first counts the segments
// that have new records, from the oldest segment to the newest. Then it recounts the other segments in rotation.
// Recounting frees the reserved space of records that were purged or replaced, or that another node now owns.
type recounter struct {
	reclaimer *reclaimer
	// credit is how many records may still be recounted. A segment is always counted as a whole, so a segment with many
	// records can make credit negative, and later ticks then do less.
	credit int
}

func (c *recounter) tick(ix *index) {
	r := c.reclaimer.reserves
	var fresh, others []*segment
	c.withReserves(func() { fresh, others = r.due() })
	for left := countedPerTick; left > 0 && len(fresh) > 0; fresh = fresh[1:] {
		left -= c.count(ix, fresh[0], false)
	}
	for c.credit = min(c.credit, 0) + recountedPerTick; c.credit > 0 && len(others) > 0; others = others[1:] {
		c.credit -= c.count(ix, others[0], true)
	}
}

// withReserves calls f under the reclaimer's lock, if there are reserves.
func (c *recounter) withReserves(f func()) {
	if r := c.reclaimer; r.reserves.plan.Load() != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.reserves.adopt() {
			f()
		}
	}
}

// count counts a segment's reserved bytes, unless the segment was evicted. It returns the cost of the work: the number
// of records plus one.
func (c *recounter) count(ix *index, seg *segment, all bool) (records int) {
	c.withReserves(func() {
		if r := c.reclaimer.reserves; r.segments.has(seg.id) {
			records = r.count(ix, seg, all)
			r.admit(seg)
		}
	})
	return records + 1
}

// due returns the segments to count, in two lists. The first list (fresh) holds the segments with records that were
// never counted. The second list (others) holds the remaining segments, starting with the segment that was counted
// longest ago.
func (r *reserves) due() (fresh, others []*segment) {
	for seg := range r.tallies {
		if !r.segments.has(seg.id) {
			r.forget(seg)
		} else {
			r.lastRead(seg)
		}
	}
	for _, seg := range r.segments.sorted() {
		if t := r.tallies[seg]; t == nil || t.end < seg.size.Load() {
			fresh = append(fresh, seg)
		} else {
			others = append(others, seg)
		}
	}
	slices.SortFunc(others, func(a, b *segment) int { return cmp.Compare(r.tallies[a].pass, r.tallies[b].pass) })
	return fresh, others
}

// countVictim recounts each reserve's bytes in a segment that is about to be evicted. If a reserve has no room for
// those bytes, countVictim also recounts some of the reserve's other segments: objects in those segments may just have
// been replaced, which would free room.
func (r *reserves) countVictim(ix *index, seg *segment) {
	r.count(ix, seg, true)
	for _, s := range r.tallies[seg].shares {
		for n := 0; n < recountedForVictim && !s.isAdmitted && !r.hasRoom(s.reserve); n++ {
			if old := r.first(s.reserve, func(seg *segment) int64 { return int64(r.tallies[seg].pass) }); old != nil {
				r.count(ix, old, true)
			}
		}
	}
	r.admit(seg)
}

// newestVersions detects chunks that belong to a replaced version of an object. Detection is needed because the store
// does not delete those chunks: they stay on the disk until they are evicted.
type newestVersions struct {
	large cache.LRU[object.Hash, writtenVersion]
}

type writtenVersion struct {
	version object.Version
	written int64 // when the version's newest chunk was written, in Unix nanoseconds
}

// isReplaced reports whether a chunk belongs to an outdated version of its object. If the chunk lies in the object's
// first extent (its first object.ExtentBytes bytes), isReplaced compares the chunk's version with the stored info,
// because the node that owns the first extent also has the current info. For a later chunk this node may have no
// current info, so isReplaced can only compare the version with the object's other chunks on this node.
func (n *newestVersions) isReplaced(ix *index, hash object.Hash, h *header) bool {
	if offsetOf(h.chunk) < object.ExtentBytes {
		var scratch [maxEntryBytes]byte
		value, err := ix.get(scratch[:0], infoKey(make([]byte, 0, maxEntryKey), hash))
		if e, bad := parseInfoEntry(value); err == nil && bad == nil {
			if e.version == h.version {
				n.add(hash, h)
			}
			return e.version != h.version
		}
	}
	return n.add(hash, h) != h.version
}

// add records a chunk, and returns the newest version of its object.
func (n *newestVersions) add(hash object.Hash, h *header) object.Version {
	newest, ok := n.large.Get(hash)
	if !ok || newest.written <= h.written.UnixNano() {
		if newest = (writtenVersion{h.version, h.written.UnixNano()}); ok || h.size > object.ExtentBytes {
			n.large.Max = maxVersions
			n.large.Add(hash, newest)
		}
	}
	return newest.version
}
