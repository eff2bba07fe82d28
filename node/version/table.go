package version

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// Table holds the record of each key that has fetches in progress. Safe for concurrent use.
type Table struct {
	validity *validity.Rules
	// clock orders arrivals, requests and observations exactly, which a real clock cannot. Each request and each
	// observation advances it.
	clock atomic.Uint64

	mu      sync.Mutex // also guards the records, and some fields of their fetches
	records map[object.Hash]*record
}

func (t *Table) now() uint64  { return t.clock.Load() }
func (t *Table) tick() uint64 { return t.clock.Add(1) }

// add puts a fetch into its key's record, and returns that record. The caller holds mu.
func (t *Table) add(f *fetch) *record {
	r := t.records[f.hash]
	if r == nil {
		r = &f.newRecord
		r.fetches, t.records[f.hash] = r.room[:0], r
		r.updating = make(diskLock, 1)
	}
	r.fetches = append(r.fetches, f)
	return r
}

// remove takes a fetch out of its key's record.
func (t *Table) remove(f *fetch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := f.record
	if r.fetches = slices.DeleteFunc(r.fetches, func(other *fetch) bool { return other == f }); len(r.fetches) == 0 {
		delete(t.records, f.hash)
	}
}

// ObserveList records a key's entry in a list, which may be newer than the responses to the key's fetches. When it
// returns, each fetch has either stored its info already, or will compare that info with the entry.
func (t *Table) ObserveList(key object.Key, e *object.ListEntry) {
	t.mu.Lock()
	r := t.records[key.Hash()]
	t.mu.Unlock()
	if r == nil {
		return
	}
	r.updating.Lock()
	defer r.updating.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	r.add(observation{listed: e}, t.tick())
}

// AwaitBytes waits, for at most timing.PrecautionWait, while a fetch is about to deliver some of the bytes [from, to).
// It implements flight.Node, which describes the result.
func (t *Table) AwaitBytes(ctx context.Context, key object.Key, size, from, to int64) (hasOtherRanges bool) {
	until, hasOtherRanges := t.bytesOnTheirWay(key, size, from, to)
	if until == nil {
		return hasOtherRanges
	}
	_, wait := trace.Begin(ctx, trace.S3, "")
	defer wait.End(nil)
	limit := time.After(timing.PrecautionWait)
	for ; until != nil; until, hasOtherRanges = t.bytesOnTheirWay(key, size, from, to) {
		select {
		case <-until:
		case <-limit:
			return true
		case <-ctx.Done():
			return true
		}
	}
	return hasOtherRanges
}

// bytesOnTheirWay returns a channel to wait on if a fetch will deliver some of the bytes [from, to), but readers cannot
// find these bytes yet. It also reports whether a GET of a range has no result yet.
func (t *Table) bytesOnTheirWay(key object.Key, size, from, to int64) (until <-chan struct{}, hasRanges bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.records[key.Hash()]
	if r == nil {
		return nil, false
	}
	for _, f := range r.fetches {
		if until = f.delivery(size, from, to); until != nil {
			return until, true
		}
		hasRanges = hasRanges || f.request.isRange() && !f.isPublished
	}
	return nil, hasRanges
}

// Readers returns how many readers wait for or use the fetches of a key, the oldest fetch first.
func (t *Table) Readers(key object.Key) (counts []int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.records[key.Hash()]; r != nil {
		for _, f := range r.fetches {
			counts = append(counts, int(f.refs.Load())-1)
		}
	}
	return counts
}

func (t *Table) countFetches() (count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.records {
		count += len(r.fetches)
	}
	return count
}
