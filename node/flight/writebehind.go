package flight

import (
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
	"rookery/store"
)

// This file implements write-behind for fills, the memory buffers of fetched chunks. A fetch normally continues as soon
// as the store has queued its fill for writing. If the queued fills would take more than a quarter of the memory, the
// fetch waits for the write instead. It stops waiting if the disk hangs, or if the write can be skipped.

const (
	// leastWeight is the minimum number of bytes that a buffer counts as while it is queued for writing. The minimum
	// accounts for the store's own overhead for each write.
	leastWeight = 4 << 10
	// maxHerds limits the size of Table.herds, which records the versions whose bytes several readers have wanted at
	// once.
	maxHerds = 1024
	// maxSkipped limits the number of chunks for which the table records a skipped write.
	maxSkipped = 4096
)

// writeState is the progress of writing a complete fill to the store. Table.mu guards it.
type writeState uint8

const (
	// awaited: the write is queued, and the fetch is waiting for it.
	awaited writeState = iota
	// leftBehind: the write is queued, and the fetch has continued. The buffer's memory is counted in Table.behind.
	leftBehind
	// written: the store has the bytes, and the buffer is free.
	written
	// refused: the store has not written the bytes. The buffer stays in memory for a while, in Table.unstored.
	refused
)

func (fl *fill) chunkStart() int64 { return fl.from - fl.from%object.ChunkBytes }

func (fl *fill) weight() int64 { return max(fl.to-fl.from, leastWeight) }

// store queues a complete buffer (fill) for writing to the disk, and reports whether readers can find its bytes in the
// store.
func (f *ChunkFetch) store(fl *fill) bool {
	t := f.table
	// Do not store a purged chunk, because it could replace a newer chunk. The exception is a version without a strong
	// ETag (singleGet), which no other fetch can write. Its chunks are stored even if purged, for the readers that
	// arrived before the purge.
	if !f.singleGet && purge.DeadUnder(fl.purgeIndex, t.node.PurgeMark(f.key, f.info)) {
		f.endWrite(fl, ErrPurged)
		return false
	}
	w := t.store.QueueBlocks(&store.Blocks{
		Key: f.key, Version: f.pin.Version, Size: f.pin.Size, Offset: fl.from, PurgeIndex: fl.purgeIndex, Data: fl.buf,
	}, func(err error) { f.endWrite(fl, err) })
	isForced := false
	for {
		state, maySkip, wake := f.leaveBehind(fl, isForced)
		switch {
		case state != awaited:
			return state != refused
		case !t.store.Accepts(f.key, f.pin.Size), t.ctx.Err() != nil:
			// The disk is failing or the node is closing, so cancel the write. A write that has begun cannot be
			// cancelled; the fetch then continues without waiting for it.
			isForced = !w.Cancel()
		case maySkip && w.Skip():
			t.mu.Lock()
			t.skipped.Add(position{f.version, fl.chunkStart()}, skip{fl.from, fl.to, t.now()})
			t.mu.Unlock()
		default:
			select {
			case <-wake:
			case <-time.After(timing.DiskCheck):
			}
		}
	}
}

// leaveBehind lets the fetch continue before the buffer fl is written to the disk, if there is enough memory or
// isForced is set. It returns the state of the write. If that state is awaited, the fetch must keep waiting: maySkip
// then says whether the write may be skipped, and wake is closed at the fetch's next change.
func (f *ChunkFetch) leaveBehind(fl *fill, isForced bool) (state writeState, maySkip bool, wake <-chan struct{}) {
	t := f.table
	t.mu.Lock()
	defer t.mu.Unlock()
	// If the GET cannot be resumed, the fetch waits for every write except the last. A chunk that the disk refuses
	// cannot be fetched again, so the fetch must notice the refusal at once, and must not run ahead of its readers.
	mustWait := f.singleGet && fl.to < f.pin.Size
	mayMoveOn := fl.write == awaited && !mustWait && t.behind+fl.weight() <= t.budget.max/4
	mustMoveOn := fl.write == awaited && isForced
	if mayMoveOn || mustMoveOn {
		fl.write, t.behind = leftBehind, t.behind+fl.weight()
		t.disown(fl)
	}
	if fl.write != awaited {
		return fl.write, false, nil
	}
	return awaited, f.pin.Strong() && f.isReceived(fl) && !f.hasHerd(fl), f.changed.next()
}

// endWrite handles the outcome of a write. It frees the fill's buffer on success, and keeps the fill in memory for a
// while on failure.
func (f *ChunkFetch) endWrite(fl *fill, err error) {
	t := f.table
	if err == nil {
		defer t.free(fl) // runs after mu is unlocked: free waits for readers to finish copying
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if fl.write == leftBehind {
		t.behind -= fl.weight()
	} else {
		f.changed.raise()
	}
	if fl.write = written; err != nil {
		fl.write = refused
		t.disown(fl)
		t.unstored.add(f.version, fl, t.now())
	}
	t.trimUnstored()
}

// disown moves the memory of a buffer from its bucket's account to the account "", which belongs to no bucket. It is
// called when the fetch no longer holds the buffer. The caller holds mu.
func (t *Table) disown(fl *fill) {
	t.budget.Move(fl.bucket, "", fl.to-fl.from)
	fl.bucket = ""
}

// isReceived reports whether the fetch's readers no longer need the buffer fl. That is always true for a small object,
// because its readers get the bytes directly from the fetch. The caller holds Table.mu.
func (f *ChunkFetch) isReceived(fl *fill) bool {
	d := &f.demand
	isAbandoned := d.readers == 0 && (d.isReached || !f.readAhead)
	return f.pin.Size <= smallBody || d.farthest >= fl.to || isAbandoned
}

// arrive records that a reader of the bytes [from, to) has joined the fetch. If these bytes overlap the range of
// earlier readers, arrive records that several readers want the same bytes (a herd).
func (f *ChunkFetch) arrive(from, to int64) {
	t, d := f.table, &f.demand
	t.mu.Lock()
	isRepeat := d.from <= from && from < d.to
	if d.to == 0 {
		d.from = from
	} else if from < d.to && d.from < to {
		d.isHerd = true
		t.herds.Add(f.version, t.now())
	}
	d.from, d.to = min(d.from, from), max(d.to, to)
	t.mu.Unlock()
	f.watch.Join(isRepeat)
}

// skip records that the bytes [from, to) were not written to the disk.
type skip struct {
	from, to int64
	at       time.Time
}

// hasHerd reports whether the fetch has a herd, which means that several readers want the same bytes. A recent herd on
// another fetch of the same version counts too, because each new fetch starts with only the first of the herd's
// readers. If that first reader leaves before the second reader arrives, the herd goes unnoticed and the write to the
// disk is skipped. A fetch of bytes whose write was recently skipped therefore also counts as a herd. The caller holds
// Table.mu.
func (f *ChunkFetch) hasHerd(fl *fill) bool {
	t, now := f.table, f.table.now()
	s, ok := t.skipped.Get(position{f.version, fl.chunkStart()})
	if ok && s.from < fl.to && fl.from < s.to && now.Sub(s.at) < timing.SkipFor {
		f.demand.isHerd = true
		t.herds.Add(f.version, now)
	}
	seen, ok := t.herds.Get(f.version)
	hadHerdLately := ok && now.Sub(seen) < timing.HerdFor
	return f.demand.isHerd || hadHerdLately
}

// diskMotive is the reason under which a GET is counted if the disk has caused that GET: an earlier write of the bytes
// was skipped, or the disk will refuse the bytes.
var diskMotive = &object.Motive{Cause: object.CauseDisk, Rules: new(object.Freshness)}

// prewarmMotive is the reason under which a GET is counted if its object is being prewarmed. It also applies to the
// object's prefetched parts, although their request kind does not identify them as prewarming.
var prewarmMotive = &object.Motive{Cause: object.CausePrewarm, Rules: new(object.Freshness)}

// motive returns the reason for a GET that begins at offset, or nil for an ordinary miss.
func (f *ChunkFetch) motive(offset int64) *object.Motive {
	t := f.table
	t.mu.Lock()
	s, ok := t.skipped.Get(position{f.version, offset - offset%object.ChunkBytes})
	t.mu.Unlock()
	wasSkipped := ok && s.from <= offset && offset < s.to
	if wasSkipped || !t.store.Accepts(f.key, f.pin.Size) {
		return diskMotive
	}
	if t.store.IsPrewarming(f.key) {
		return prewarmMotive
	}
	return nil
}
