package store

import "slices"

// This file implements reserves in the reclaimer. A segment that is nearly full of reserved records is protected: the
// reclaimer does not evict it. When the reclaimer evicts any other segment, it copies that segment's reserved records
// to segments that hold only reserved records. Those segments become protected in turn, so each reserved record is
// written at most twice.

const (
	// countedInOrder is how many candidates unreservedVictim tries in eviction order. If none of them can be evicted,
	// it tries further segments at random, because after a start thousands of the oldest segments often belong to a
	// reserve.
	countedInOrder = 8
	// maxUncopyable limits how many candidates are skipped because there is no room to copy their reserved records.
	maxUncopyable = 64
)

// unreservedVictim returns the segment to evict. It tries the candidates in the order in which the function choose
// picks them, and skips the protected segments, which are nearly full of reserved records. If every candidate is
// protected, it returns a protected segment anyway; that happens after a disk was lost or made smaller.
//
// There may be no room to copy the chosen segment's reserved records. If readers still hold the space of a deleted
// segment at that time, unreservedVictim returns nil, because that space becomes free when the readers finish.
func (r *reclaimer) unreservedVictim(all []*segment, choose func([]*segment) *segment) *segment {
	ix := r.db.readable()
	if !r.reserves.adopt() || ix == nil {
		return choose(all)
	}
	var uncopyable []*segment
	for n := uint64(0); ; n++ {
		free := slices.DeleteFunc(slices.Clone(all), func(seg *segment) bool {
			return r.reserves.isProtected(seg) || slices.Contains(uncopyable, seg)
		})
		if len(uncopyable) > 0 && (len(free) == 0 || len(uncopyable) == maxUncopyable) {
			return uncopyable[0]
		}
		if len(free) == 0 {
			seg := choose(all)
			r.reserves.forget(seg)
			return seg
		}
		seg := free[n*0x9e3779b97f4a7c15>>32%uint64(len(free))]
		if n < countedInOrder {
			seg = choose(free)
		}
		r.reserves.countVictim(ix, seg)
		if r.reserves.isProtected(seg) {
			continue
		}
		switch {
		case !seg.isReserved.Load() || r.space.emptiest() != nil:
			return seg
		case r.segments.hasUnlinked():
			return nil
		default:
			// There is no room to copy this segment's reserved records, because a crash interrupted an earlier
			// eviction. Skip the segment, so that another segment is evicted first.
			uncopyable = append(uncopyable, seg)
		}
	}
}

// keep copies a record out of the segment that is being evicted, if a reserve keeps the record. It returns true if the
// record was copied or no longer needs a copy.
func (t *retirement) keep(one *retired) bool {
	from, reserves := t.victim.segment, t.reserves
	if !from.isReserved.Load() {
		return false
	}
	reserve := reserves.counted.reserveOf(&one.h)
	if !reserves.tallies[from].has(reserve) || !reserves.isCurrent(t.ix, from, int64(one.at.offset), &one.h) {
		return false
	}
	// If the copy fails, the record is evicted with its segment.
	seg, err := t.copy(one, &t.writer.kept)
	if seg != nil && !reserves.tallies[seg].has(reserve) {
		reserves.change(seg, func(t *tally) { t.share(reserve).isAdmitted = true })
	}
	return err == nil
}

// settleReserves updates the reserves' counts after records were copied out of victim, the segment that is being
// evicted. It subtracts the victim's bytes from the reserves, and counts the new records in the segments that received
// the copies.
func (r *reclaimer) settleReserves(ix *index, victim *segment, copies []*segment) {
	r.reserves.forget(victim)
	for _, seg := range copies {
		if r.reserves.tallies[seg] != nil {
			r.reserves.count(ix, seg, false)
		}
	}
}
