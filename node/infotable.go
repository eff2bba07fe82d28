package node

import (
	"context"
	"sync"

	"rookery/internal/lib/machine"
	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/entries"
	"rookery/node/internal/validity"
)

// infoFetches decides whether a reader joins an info fetch or starts one. The fetches are registered in the
// flight.Table, next to the key's chunk fetches. The callback resolve sends their requests. Safe for concurrent use.
type infoFetches struct {
	base
	transitions *machine.Counts // may be nil
	// resolve is the goroutine of each fetch. It publishes the fetch, and releases one reference.
	resolve func(f *infoFetch, key object.Key)

	requests requestClock
	mu       sync.Mutex // guards the fields of infoFetch that are documented as guarded by it
}

// underWay returns the key's latest info fetch, which may be nil, and the key's asides (see maxAsides) that are not
// published yet. The caller holds mu.
func (t *infoFetches) underWay(key object.Key) (latest *infoFetch, asides []*infoFetch) {
	for _, entry := range t.flights.InfoFetches(key) {
		if f := entry.(*infoFetch); f.isLatest {
			latest = f
		} else if f.isOpenAside() {
			asides = append(asides, f)
		}
	}
	return latest, asides
}

// mayStore reports whether f may change the stored info. This requires that f is the key's latest fetch, or that the
// latest fetch is waiting for f.
func (t *infoFetches) mayStore(f *infoFetch, key object.Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f.isLatest {
		return true
	}
	latest, _ := t.underWay(key)
	return latest != nil && latest.prev == f
}

// maxAsides limits the number of asides, which are explained below, that one key has at a time. Further readers wait
// for the key's main info fetch.
//
// An aside is an additional info fetch that lets non-overlapping ranges go to S3 in parallel. While the key's main info
// fetch has no answer, a reader of other blocks starts an aside, whose GET requests these blocks. An aside is never the
// key's latest fetch, so it stores no info, and only the reader that started it uses its answer. Other readers of the
// same bytes wait for the aside, and then repeat their lookup.
const maxAsides = 256

// goesAside reports whether a reader starts an aside (a parallel GET for its own range) instead of waiting for the
// key's info fetch. A range that will not be stored may overlap other GETs, because each reader needs its own GET
// anyway. Keys with a tier get no asides, because the tier's record has all bytes. The caller holds infoFetches.mu.
func (t *infoFetches) goesAside(f *infoFetch, key object.Key, need *infoNeed) bool {
	needsOnlyPart := need.part.Kind != object.Whole && need.request == headRequest && !need.complete
	if f.isPublished() || !needsOnlyPart {
		return false
	}
	isLeftToOthers := !need.isExact && (f.gets(need.part) || t.isLongAndForeign(key, need.part))
	return !isLeftToOthers && !need.bucket.HasTier(key)
}

// isLongAndForeign reports whether a range is longer than a chunk and lies in an extent that another node owns. The
// extent's owner should fetch such a range. Otherwise, under load, the owner would fetch the same bytes for other
// readers before this node has handed them over.
func (t *infoFetches) isLongAndForeign(key object.Key, r object.Range) bool {
	isLong := r.Kind == object.FromTo && r.Last-r.First >= object.ChunkBytes+object.BlockBytes
	return isLong && r.First >= object.ExtentBytes && !t.Rings.Owns(key, object.ExtentOf(r.First), r.First+1)
}

// listedEntry records what S3's object listings said about a key, if they arrived while the key's info fetch was in
// progress.
type listedEntry struct {
	object.ListEntry
	at     uint64 // the requestClock's value when the first list arrived
	varies bool   // the lists differ from each other
}

// markListed records a list entry in the key's info fetches, whose answers may be older than the list. If one of these
// fetches is storing its answer right now, markListed waits until the answer is stored.
func (t *infoFetches) markListed(key object.Key, e *object.ListEntry) {
	var marked []*infoFetch
	t.mu.Lock()
	for f, _ := t.underWay(key); f != nil; f = f.prev {
		f.addListed(e)
		marked = append(marked, f)
	}
	t.mu.Unlock()
	for _, f := range marked {
		f.storing.Lock()
		f.storing.Unlock() //nolint:staticcheck // only waits for the lock's holder
	}
}

// addListed records the key's entry from a list that has arrived during the fetch. The caller holds infoFetches.mu.
func (f *infoFetch) addListed(e *object.ListEntry) {
	if f.listed == nil {
		f.listed = &listedEntry{ListEntry: *e, at: f.table.requests.tick()}
	}
	f.listed.varies = f.listed.varies || f.listed.ListEntry != *e
}

// contradictsList reports whether the fetch's answer may be older than a list that this node got before the
// reader arrived. arrived is a value of requestClock, and info is nil for a 404. The caller holds infoFetches.mu.
func (f *infoFetch) contradictsList(info *object.Info, arrived uint64) bool {
	l := f.listed
	return l != nil && l.at <= arrived && (l.varies || info == nil || entries.Differs(info, &l.ListEntry))
}

// isOlderThanList reports whether the fetch is published, and its answer contradicts a list (see
// contradictsList). The caller holds infoFetches.mu.
func (f *infoFetch) isOlderThanList(arrived uint64) bool {
	return f.isPublished() && (f.err == nil || validity.IsAbsent(f.err)) && f.contradictsList(f.info, arrived)
}

// isOlderThanList calls f.isOlderThanList while it holds mu.
func (t *infoFetches) isOlderThanList(f *infoFetch, arrived uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return f.isOlderThanList(arrived)
}

// isListedOtherwise reports whether info contradicts any list that has arrived during the fetch. The caller
// holds f.storing.
func (f *infoFetch) isListedOtherwise(info *object.Info) bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.contradictsList(info, f.table.requests.now())
}

// start starts an info fetch for the reader of ctx. The caller sets the infoNeed of f, and optionally prev, beside or
// inBackground. latest is the key's latest fetch so far, or nil. The caller holds infoFetches.mu.
func (t *infoFetches) start(ctx context.Context, key object.Key, f, latest *infoFetch) (share, error) {
	f.begin(ctx, t)
	if !t.Tasks.Start(func() { growStack(); t.resolve(f, key) }) { // resolve blocks on mu until start has finished
		f.span.End(flight.ErrClosed)
		return share{}, flight.ErrClosed
	}
	f.follow(latest)
	t.flights.AddInfoFetch(key, f)
	return share{infoFetch: f}, nil
}

// startInBackground starts an info fetch without a reader, unless the key has one in progress.
func (t *infoFetches) startInBackground(ctx context.Context, key object.Key, need infoNeed) {
	t.mu.Lock()
	defer t.mu.Unlock()
	latest, _ := t.underWay(key)
	if latest != nil && !t.isOver(latest, key) {
		return
	}
	ctx = object.WithPriority(ctx, object.NewPriority(object.KindBackground))
	_, _ = t.start(ctx, key, &infoFetch{infoNeed: need, inBackground: true}, latest) // fails only if the node is closed
}
