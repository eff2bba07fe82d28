package store

import (
	"errors"
	"slices"
	"sync/atomic"
)

// retirement holds the state of one eviction while the records worth keeping are copied out of the victim, the segment
// that is being evicted. The sweeper later deletes the index entries of the other records.
type retirement struct {
	*reclaimer
	ix     *index
	victim *victim
	to     *stream // receives the copies
	quota  quota
	room   int64 // bytes that may still be copied for records that a Window protects

	payload   []byte     // reused for each copy
	targets   []*segment // the segments that have received copies
	hasFailed bool       // a copy has failed, so only the records of reserves are still copied
}

// retired is a record in a segment that is being evicted.
type retired struct {
	newRecord
	at location
}

// retireAll copies the records worth keeping from the evicted segment v to newer segments: the records that were read,
// and the records that a Window or a Reserve protects. The copies and their index entries are durable when it returns,
// so a crash cannot lose both a copy and its original.
func (r *reclaimer) retireAll(ix *index, v *victim) {
	most := min(r.budget.bytes.Load(), v.use.MostCopied())
	t := &retirement{reclaimer: r, ix: ix, victim: v, quota: v.quota(most), room: v.bytes / 2}
	if t.to = &r.writer.main.first; r.popularity.policy.InLoop() {
		t.to = r.writer.active() // during a looping scan, too few copies are made to fill a main segment
	}
	var evicted int
	err := v.walk(0, func(offset int64, h *header) error {
		r.turns.step()
		one := &retired{newRecord{h: *h, hash: hashOfKey(h)}, location{v.id, uint32(offset), h.payload}}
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

// isAwaited reports whether a Window protects a record because a reader is about to read it. After a purge the object's
// info is no longer protected, but its chunks are, because the reader still needs the chunks.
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
// the stream for new records (writer.active). That stream must have room: the last free segment has just been taken by
// one of these two streams, and the given stream does not have it.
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
			t.popularity.markRead(seg, at, one.h.kind) // a new record is evicted early unless it is marked as read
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

// sync makes the copies durable, and then their index entries.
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

// reinsertBudget limits how many bytes evictions copy to newer segments. Each newly stored byte increases the budget by
// the value of the field share, and each copy subtracts its size.
type reinsertBudget struct {
	share float64
	max   int64 // upper limit of the field bytes
	bytes atomic.Int64
}

func (b *reinsertBudget) earn(written int64) {
	if b.bytes.Add(int64(b.share*float64(written))) > b.max {
		b.bytes.Store(b.max)
	}
}

// spend takes n bytes from the budget. It returns false if the budget has fewer.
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
