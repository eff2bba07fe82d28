package flight

import (
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// This file has what readers want of a chunk fetch, and what the fetch therefore does next.

// demand is what the readers of a fetch have published. Table.mu guards it.
type demand struct {
	readers   int       // how many have joined and not left
	farthest  int64     // the farthest byte that a reader waits for
	wanted    int64     // the end of the farthest window: see runsTo
	expected  time.Time // since when a reader is expected; see expect
	isReached bool      // a reader has waited for the fetch's bytes
}

// addReader adds a reader, who calls Leave later. The caller holds Table.mu.
func (f *ChunkFetch) addReader() {
	f.demand.readers++
	f.endExpecting()
}

// Leave removes a reader from the fetch.
func (f *ChunkFetch) Leave() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.demand.readers--
	if f.demand.readers == 0 {
		f.watch.Priority.Set(object.KindAhead)
		f.changed.raise()
	}
}

// expect turns the caller's place among the readers into that of a reader who will come later. It ends when a reader
// joins, or after timing.ExpectFor on the node's clock.
func (f *ChunkFetch) expect() {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	f.endExpecting()
	f.demand.expected = f.table.now()
	f.changed.raise()
}

// endExpecting gives up the place that expect has kept. The caller holds Table.mu, and is a reader.
func (f *ChunkFetch) endExpecting() {
	if !f.demand.expected.IsZero() {
		f.demand.expected = time.Time{}
		f.demand.readers--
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

// want lets the fetch run up to the byte at to, or to its end if at most rest bytes follow. It returns how far that is.
func (f *ChunkFetch) want(to, rest int64) int64 {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.end-to <= rest {
		to = f.end
	}
	f.raiseWanted(to)
	return to
}

// raiseWanted lets the fetch run at least up to the byte at to. The caller holds Table.mu.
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
	// awaitReader: the next chunk is in no reader's window. Or the last one could not be stored and no reader waits
	// for the next, which would be lost.
	awaitReader
	// endFetch: the fetch has all its chunks, or nobody needs the others.
	endFetch
)

// nextAction decides what the fetch does after a chunk. The caller holds Table.mu.
func (f *ChunkFetch) nextAction() action {
	if !f.demand.expected.IsZero() && f.table.now().Sub(f.demand.expected) >= timing.ExpectFor {
		f.endExpecting()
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
