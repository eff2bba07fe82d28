package flight

import (
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// This file tracks which bytes the readers of a chunk fetch need. These needs decide whether the fetch continues or
// pauses, and where it ends.

// demand describes the readers of a fetch and the bytes that they need. Table.mu guards it.
type demand struct {
	readers   int           // the number of readers that have joined and not left
	farthest  int64         // the highest offset that a reader has waited for
	wanted    int64         // the highest offset up to which a reader wants read-ahead; see runsTo
	expected  []placeholder // the readers that will come later, oldest first; they count among the readers
	isReached bool          // true once a reader has waited for the fetch's bytes
	from, to  int64         // the smallest byte range that covers the ranges of all readers so far
	isHerd    bool          // true if several readers have wanted the same bytes
}

// placeholder stands for a reader that will request the fetch's bytes later, usually from another node.
type placeholder struct {
	requestID string // clients may choose it, so it need not be unique
	added     time.Time
}

// addReader counts one more reader of the fetch. That reader must call Leave later. The caller holds Table.mu.
func (f *ChunkFetch) addReader() { f.demand.readers++ }

// Leave removes a reader from the fetch.
func (f *ChunkFetch) Leave() {
	defer f.watch.Wait.CheckClients()
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.demand.readers--
	f.holdForNextOpen()
	if f.demand.readers == 0 {
		f.watch.Priority.Set(object.KindAhead)
		f.changed.raise()
	}
}

// HasClients reports whether a reader waits for the fetch's request, or may come for it.
func (f *ChunkFetch) HasClients() bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.demand.readers > 0 || f.isHeld() && f.table.now().Before(f.heldUntil)
}

// expect keeps the fetch running for a reader that will come later. It adds a placeholder to the readers, which stays
// until Table.Release removes it. If that call never comes, the placeholder expires after timing.ExpectFor on the
// node's clock.
func (f *ChunkFetch) expect(requestID string) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.addReader()
	f.demand.expected = append(f.demand.expected, placeholder{requestID, f.table.now()})
	f.changed.raise()
}

// release removes one placeholder of a request, if the fetch has any.
func (f *ChunkFetch) release(requestID string) {
	f.table.mu.Lock()
	i := slices.IndexFunc(f.demand.expected, func(p placeholder) bool { return p.requestID == requestID })
	if i >= 0 {
		f.demand.expected = slices.Delete(f.demand.expected, i, i+1)
	}
	f.table.mu.Unlock()
	if i >= 0 {
		f.Leave()
	}
}

// Release records that a read of a version has ended, so that no fetch waits for it any longer. It undoes one call of
// Table.Confirm or Body.EndBeforeGap with the same request ID.
func (t *Table) Release(key object.Key, v object.Version, requestID string) {
	t.mu.Lock()
	fetches := slices.Clone(t.byKey[key.Hash()])
	t.mu.Unlock()
	for _, f := range fetches {
		if f.pin.Version == v {
			f.release(requestID)
		}
	}
}

// expirePlaceholders removes the placeholders that are older than timing.ExpectFor. The caller holds Table.mu.
func (f *ChunkFetch) expirePlaceholders() {
	d := &f.demand
	for len(d.expected) > 0 && f.table.now().Sub(d.expected[0].added) >= timing.ExpectFor {
		d.expected, d.readers = d.expected[1:], d.readers-1
	}
}

// reach records that a reader waits for the byte at offset. The caller holds Table.mu.
func (f *ChunkFetch) reach(offset int64) {
	f.demand.isReached = true
	if offset > f.demand.farthest {
		f.demand.farthest = offset
		f.changed.raise()
	}
}

// want lets the fetch run up to the offset in the parameter to. If the fetch would have at most rest bytes left after
// that offset, want lets the fetch run to its end instead. It returns the offset that it has chosen.
func (f *ChunkFetch) want(to, rest int64) int64 {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.end-to <= rest {
		to = f.end
	}
	f.raiseWanted(to)
	return to
}

// RunAhead lets the fetch run as far as its first reader will, without waiting until that reader opens its body.
func (f *ChunkFetch) RunAhead() { f.want(f.first+minWindow, f.table.finishBytes) }

// raiseWanted lets the fetch run at least up to offset to. The caller holds Table.mu.
func (f *ChunkFetch) raiseWanted(to int64) {
	if to > f.demand.wanted {
		f.demand.wanted = to
		f.changed.raise()
	}
}

// runsTo returns how far the fetch reads before it pauses. The caller holds Table.mu.
func (f *ChunkFetch) runsTo() int64 {
	if f.demand.readers == 0 || f.readAhead || f.singleGet || f.supplier == object.SourceRedis {
		return f.end
	}
	return min(f.end, max(f.demand.wanted, f.needed+1, f.demand.farthest+1))
}

// action is what a fetch does next.
type action uint8

const (
	// fetchNext: the fetch reads its next chunk.
	fetchNext action = iota
	// awaitReader: the fetch pauses, because the next chunk is in no reader's read-ahead window. The fetch also pauses
	// if the previous chunk could not be stored and no reader waits for the next chunk, because the store would
	// probably refuse the next chunk too.
	awaitReader
	// endFetch: the fetch has read all its chunks, or no reader needs the remaining ones.
	endFetch
)

// nextAction decides what the fetch does after a chunk. The caller holds Table.mu.
func (f *ChunkFetch) nextAction() action {
	f.expirePlaceholders()
	if f.isHeld() {
		return f.actionIfHeld()
	}
	if f.demand.readers == 0 {
		f.abandon()
	}
	switch {
	case f.next >= f.end:
		return endFetch
	case f.unstored && f.demand.farthest < f.next, f.next >= f.runsTo():
		return awaitReader
	}
	return fetchNext
}

// The following methods move the end of a chunk fetch, for these reasons. Only outlive makes a fetch longer.
//
//	shorten    the following bytes were stored before the fetch began
//	cutBefore  a reader is far ahead, and starts a fetch of its own
//	split      S3 is slow, and another GET reads the rest at the same time
//	endAtBody  a reader needs evidence from S3, which the open body cannot give
//	abandon    the last reader has left
//	outlive    the fetch takes back the parts that were split off, because S3 no longer has the version

// endBy moves the fetch's end to offset, unless the fetch already ends earlier. The caller holds Table.mu.
func (f *ChunkFetch) endBy(offset int64) {
	if offset < f.end {
		f.end = offset
		f.changed.raise()
	}
}

// shorten moves the fetch's end back, so that the fetch stops before bytes that were stored after its reader checked
// the store. The reader can miss such bytes, because another fetch may have stored them and left the table just before
// this fetch was added.
func (f *ChunkFetch) shorten() {
	if f.opened != nil || f.pin.Size <= smallBody {
		return
	}
	t, end := f.table, f.lastEnd()
	last := f.needed // bytes up to this offset are fetched even if they are stored
	if f.refetch {
		last = object.ChunkEnd(last, end) - 1
	}
	end = t.blocksOf(&f.target).endBeforeStored(last, end)
	t.mu.Lock()
	defer t.mu.Unlock()
	f.endBy(end)
}

// maxLead is how many chunks a reader may be ahead of a fetch and still wait for it. For a reader that is further
// ahead, a new GET is faster. maxPausedLead is the same limit for a paused fetch. It is lower, because a paused fetch
// would download the chunks in between only to reach this reader.
const maxLead, maxPausedLead = 8, 1

// cutBefore ends the fetch before the block at offset, if a reader at offset is too far ahead to wait for the fetch. It
// reports whether it has shortened the fetch. The caller holds Table.mu.
func (f *ChunkFetch) cutBefore(offset int64) bool {
	lead := object.ChunkOf(offset) - object.ChunkOf(f.next)
	mayStop := f.state == idle && offset >= f.runsTo() && f.end-f.next > f.table.finishBytes
	isFarIfStopped := mayStop && lead > maxPausedLead
	isFar := !f.singleGet && (lead > maxLead || isFarIfStopped)
	if isFar {
		f.endBy(object.BlockStart(offset))
	}
	return isFar
}

// split ends a fetch at offset, so that another GET can read the rest in parallel. It reports whether it has split the
// fetch. After a split, the fetch's GET is closed early, and any bytes that S3 has sent beyond offset are lost. So
// split does nothing unless offset lies beyond the received bytes, and the fetch is waiting for S3 or for its first
// reader. The caller holds Table.mu.
func (f *ChunkFetch) split(offset int64) bool {
	awaitsFirstReader := f.state.isPaused() && !f.demand.isReached
	isWaiting := f.goneAt.IsZero() && (f.waits.isStarved() || awaitsFirstReader)
	if offset-f.next < minSplit || f.end-f.first <= PartBytes || !isWaiting || offset < f.get.receivedTo() {
		return false
	}
	f.isSplit = true
	f.endBy(offset)
	return true
}

// endAtBody shortens the fetch so that it ends with the last whole chunk of its open response body. The fetch always
// completes its current chunk. The remaining bytes then get a new fetch, which asks S3 at once. The caller holds
// Table.mu.
func (f *ChunkFetch) endAtBody() {
	f.endBy(max(f.get.to-f.get.to%object.ChunkBytes, object.ChunkEnd(f.next, f.end)))
}

// abandon decides where a fetch ends after its last reader has left. The fetch runs to its end if few bytes are left,
// or if it is a prefetch and there is enough memory. Otherwise an open GET reads one more chunk, much of which S3 has
// usually sent already. The extra chunk helps a client that repeats the same read. The client's socket buffers may
// absorb more bytes than the first time, and without the extra chunk the read would reach bytes that are not stored.
// The caller holds Table.mu.
func (f *ChunkFetch) abandon() {
	if f.isWorthFinishing() {
		return
	}
	if f.unstored || f.readAhead || f.get.to <= f.next || f.table.finishBytes < object.ChunkBytes {
		f.endBy(f.next)
	} else {
		f.endBy(object.ChunkEnd(f.next, f.get.to))
	}
}

// isWorthFinishing reports whether a fetch should continue without readers. The caller holds Table.mu.
func (f *ChunkFetch) isWorthFinishing() bool {
	if f.unstored {
		return false
	}
	if isNearlyDone := f.end-f.next <= f.table.finishBytes; isNearlyDone {
		return true
	}
	return f.readAhead && f.table.budget.HalfFree()
}

// outlive records that S3 no longer has the version, so that the fetch's open GET is the only remaining source of the
// version's bytes. If later bytes of that GET were split off for parallel fetches, outlive extends the fetch to the end
// of the GET again. The caller holds Table.mu.
func (f *ChunkFetch) outlive(now time.Time) {
	if f.goneAt.IsZero() {
		f.goneAt = now
	}
	if f.isSplit && f.next < f.end {
		f.end = max(f.end, f.get.to)
	}
	f.changed.raise()
}
