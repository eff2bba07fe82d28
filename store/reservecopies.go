package store

import "slices"

// This file implements reserves in the reclaimer. The reclaimer does not evict a protected segment, which is one that
// is nearly full of reserved records. When it evicts any other segment, it copies the reserved records to segments that
// hold only such records, and that therefore become protected. So each reserved record is written at most twice.

const (
	// countedInOrder is how many candidates unreservedVictim tries in eviction order. If none of them can be evicted,
	// it tries further segments at random, because after a start thousands of the oldest segments often belong to a
	// reserve.
	countedInOrder = 8
	// maxUncopyable limits how many candidates are skipped because there is no room to copy their reserved records.
	maxUncopyable = 64
)

// unreservedVictim returns the segment to evict. It tries the candidates in the order in which choose picks them, and
// skips those that are protected (nearly full of reserved records). If every candidate is protected, which happens
// after a disk was lost or made smaller, it returns a protected one. It returns nil if the victim's reserved records
// cannot be copied for lack of room, and readers still hold the space of a deleted segment.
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
		default: // a crash during an eviction left no room for copies, so another victim must be evicted first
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
	seg, err := t.copy(one, &t.writer.kept) // a record that cannot be copied is evicted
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
