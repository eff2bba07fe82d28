package store

import (
	"errors"
	"slices"
	"sync/atomic"
)

// retirement holds the state of one eviction. During an eviction, the records worth keeping are copied out of the
// victim (the segment that is being evicted). The sweeper later deletes the index entries of the records that were not
// copied.
type retirement struct {
	*reclaimer
	ix     *index
	victim *victim
	to     *stream // the stream that receives the copies
	quota  quota
	// room is how many more bytes may be copied for prefetched records that a Window protects.
	room int64

	payload []byte     // a buffer that is reused for the payload of each copy
	targets []*segment // the segments that have received copies
	// hasFailed is true after a copy has failed. From then on, only the records that a Reserve protects are copied.
	hasFailed bool
}

// retired is a record in a segment that is being evicted.
type retired struct {
	newRecord
	at location
}

// retireAll copies the records worth keeping from the evicted segment v to newer segments: the records that were read,
// and the records that a Window or a Reserve protects. The copies and their index entries are durable when retireAll
// returns, so a crash cannot lose both a copy and its original.
func (r *reclaimer) retireAll(ix *index, v *victim) {
	most := min(r.budget.bytes.Load(), v.use.MostCopied())
	t := &retirement{reclaimer: r, ix: ix, victim: v, quota: v.quota(most), room: v.bytes / 2}
	if t.to = &r.writer.main.first; r.popularity.policy.InLoop() {
		// During a looping scan (clients read the same data over and over), too few copies are made to fill a segment
		// of their own. So write the copies to the stream for new records.
		t.to = r.writer.active()
	}
	evicted, one := 0, new(retired)
	err := v.walk(0, func(offset int64, h *header) error {
		r.turns.step()
		*one = retired{newRecord{h: *h, hash: hashOfKey(h)}, location{v.id, uint32(offset), h.payload}}
		if t.keep(one) || t.copyIfWanted(one) {
			return nil
		}
		if evicted++; h.kind == kindChunk {
			r.popularity.policy.Evicted(&v.use, chunkOf(one.hash, h))
		}
		return nil
	})
	if err = errors.Join(err, t.sync()); err != nil {
		r.log.Warn("copying the records of a segment failed", "segment", v.path, "error", err)
	}
	r.counts.evicted.Add(evicted)
	r.sweeper.owe(evicted)
	r.settleReserves(ix, v.segment, t.targets)
}

// copyIfWanted copies a record that was read, or that a Window protects. It returns true if the record was copied or no
// longer needs a copy.
func (t *retirement) copyIfWanted(one *retired) bool {
	bytes := one.h.recordBytes()
	switch {
	case t.hasFailed:
		return false
	case t.room >= bytes && t.isAwaited(one):
		t.room -= bytes
	case !t.wasRead(t.victim.segment, one.at.offset, one.hash, &one.h) || !t.quota.take(&one.h) || t.isDead(one) ||
		!t.budget.spend(bytes):
		return false
	}
	_, err := t.copy(one, t.to)
	t.hasFailed = err != nil && !errors.Is(err, errBadBlock)
	return err == nil
}

// isAwaited reports whether a Window protects a record because a reader is about to read it. A purge ends the
// protection of the object's info. The chunks stay protected, because the reader still needs them.
func (t *retirement) isAwaited(one *retired) bool {
	if !t.windows.protects(one.hash, &one.h) {
		return false
	}
	if one.h.kind == kindChunk {
		return true
	}
	_, _, dead := t.liveness.check(t.ix, one.entryKey(nil), one.at, &one.h)
	return !dead
}

// isDead reports whether a purge has invalidated a record that the index points to. Copying such a record would keep
// data that no client may receive.
func (t *retirement) isDead(one *retired) bool {
	_, _, dead := t.liveness.check(t.ix, one.entryKey(nil), one.at, &one.h)
	if dead {
		t.counts.dead.Inc()
	}
	return dead
}

// copy writes a record to the given stream, if the record's bytes are valid and the index still points to the record.
// copy returns the segment that holds the copy, or nil if it made no copy. If the stream has no room, the copy goes to
// the stream for new records (writer.active). That stream is sure to have room: one of the two streams has just taken
// the last free segment, and it was not the given stream.
func (t *retirement) copy(one *retired, to *stream) (*segment, error) {
	t.payload = slices.Grow(t.payload[:0], int(one.h.payload))[:one.h.payload]
	if one.payload = t.payload; t.victim.readPayload(one.at, &one.h, one.payload) != nil {
		return nil, errBadBlock
	}
	seg, _, err := t.writer.appendCopy(t.ix, to, &one.newRecord, one.at)
	if errors.Is(err, errLimps) {
		seg, _, err = t.writer.appendCopy(t.ix, to, &one.newRecord, one.at)
	}
	if errors.Is(err, errNoRoom) && to != t.writer.active() {
		var at location
		seg, at, err = t.writer.appendCopy(t.ix, t.writer.active(), &one.newRecord, one.at)
		if seg != nil && t.victim.isMarked(one.at.offset, one.h.kind) {
			// The copy is now among the new records, which are evicted early unless they were read. So mark the copy as
			// read, like its original.
			t.popularity.markRead(seg, at, one.h.kind)
		}
	}
	if seg != nil {
		t.counts.reinserted.Add(int(one.h.recordBytes()))
		if !slices.Contains(t.targets, seg) {
			t.targets = append(t.targets, seg)
		}
	}
	return seg, err
}

// sync syncs the copied records to the disk, and then syncs their index entries.
func (t *retirement) sync() (err error) {
	if len(t.targets) == 0 {
		return nil
	}
	for _, target := range t.targets {
		if seg := t.segments.acquire(target.id); seg != nil {
			err = errors.Join(err, seg.sync())
			t.segments.release(seg)
		}
	}
	return errors.Join(err, t.ix.sync())
}

// reinsertBudget limits how many bytes evictions copy to newer segments. Each newly stored byte adds a fixed amount
// (the field share) to the budget, and each copy subtracts its size from the budget.
type reinsertBudget struct {
	share float64
	max   int64 // the most bytes that the budget can accumulate
	bytes atomic.Int64
}

func (b *reinsertBudget) earn(written int64) {
	if b.bytes.Add(int64(b.share*float64(written))) > b.max {
		b.bytes.Store(b.max)
	}
}

// spend takes n bytes from the budget. It returns false, and takes nothing, if fewer than n bytes are left.
func (b *reinsertBudget) spend(n int64) bool {
	for {
		now := b.bytes.Load()
		if now < n {
			return false
		}
		if b.bytes.CompareAndSwap(now, now-n) {
			return true
		}
	}
}
