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
	transitions *machine.Counts // counts the state transitions of info fetches, for tests; may be nil
	// resolve executes a fetch. It gets the answer, publishes it to the readers, releases its own reference to the
	// fetch, and calls Tasks.End. isOnReader is true if the caller is the goroutine of the fetch's first reader.
	resolve func(f *infoFetch, key object.Key, isOnReader bool)

	requests requestClock
	mu       sync.Mutex // guards the fields of infoFetch that name infoFetches.mu as their guard
}

// underWay returns the key's latest info fetch, which may be nil. It also returns the key's asides (parallel GETs for
// ranges; see maxAsides) that have not published an answer yet. The caller holds mu.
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
	later, _ := t.underWay(key)
	for later != nil && later.prev != f {
		later = later.prev
	}
	return later != nil
}

// isAwaited reports whether a reader waits for f, or for the fetch that is queued behind f and would inherit its error.
func (t *infoFetches) isAwaited(f *infoFetch, key object.Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	latest, _ := t.underWay(key)
	hasNextReaders := latest != nil && latest.prev == f && latest.refs > 1
	return f.refs > 1 || hasNextReaders // one reference belongs to a fetch's own goroutine
}

// maxAsides limits the number of asides, which are explained below, that one key has at a time. Further readers wait
// for the key's main info fetch.
//
// An aside is an additional info fetch that lets non-overlapping ranges go to S3 in parallel. While the key's main info
// fetch has no answer, a reader of other blocks starts an aside, whose GET requests these blocks. An aside is never the
// key's latest fetch, so it stores no info, and only the reader that started it uses its answer. Other readers of the
// same bytes wait for the aside, and then repeat their lookup.
const maxAsides = 256

// goesAside reports whether a reader should start an aside (a parallel GET for its own range) instead of waiting for
// the key's info fetch f. Normally a reader waits if f may fetch the same bytes. A reader of a range that will not be
// stored does not wait, because it needs its own GET anyway. Keys with an external cache (a Tier) get no asides,
// because the record in that cache has all of the object's bytes. The caller holds infoFetches.mu.
func (t *infoFetches) goesAside(f *infoFetch, key object.Key, need *infoNeed) bool {
	needsOnlyPart := need.part.Kind != object.Whole && need.request == headRequest && !need.complete
	if f.isPublished() || !needsOnlyPart {
		return false
	}
	isLeftToOthers := !need.isExact && (f.gets(need.part) || t.isLongAndForeign(key, need.part))
	return !isLeftToOthers && !need.bucket.HasTier(key)
}

// isLongAndForeign reports whether a range is longer than a chunk and lies in an extent that another node owns. Such a
// range is left to the extent's owner. If this node fetched the range under load, the owner would fetch the same bytes
// for other readers before this node had handed them over.
func (t *infoFetches) isLongAndForeign(key object.Key, r object.Range) bool {
	isLong := r.Kind == object.FromTo && r.Last-r.First >= object.ChunkBytes+object.BlockBytes
	return isLong && r.First >= object.ExtentBytes && !t.Rings.Owns(key, object.ExtentOf(r.First), r.First+1)
}

// listedEntry records what S3's object listings said about a key. It covers only the listings that arrived while the
// key's info fetch was in progress.
type listedEntry struct {
	object.ListEntry
	at     uint64 // the requestClock's value when the first list arrived
	varies bool   // true if the listings disagree with each other about the key
}

// markListed records the key's entry from an object listing in the key's running info fetches, because their answers
// may be older than the listing. If one of these fetches is storing its answer right now, markListed waits until the
// answer is stored.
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

// contradictsList reports whether the fetch's answer disagrees with an object listing that this node got before the
// reader arrived. The answer may then be older than the listing. info is the answer's info, or nil for a 404. arrived
// is the requestClock's value when the reader arrived. The caller holds infoFetches.mu.
func (f *infoFetch) contradictsList(info *object.Info, arrived uint64) bool {
	l := f.listed
	return l != nil && l.at <= arrived && (l.varies || info == nil || entries.Differs(info, &l.ListEntry))
}

// isOlderThanList reports whether the fetch has published an answer that disagrees with an object listing, and so may
// be outdated (see contradictsList). The caller holds infoFetches.mu.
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

// start starts the info fetch f for the reader whose context is ctx. Before the call, the caller sets f.infoNeed,
// and optionally f.prev, f.beside or f.inBackground. The fetch gets a goroutine, unless its reader may execute it
// in await. latest is the key's latest fetch so far, or nil. The caller holds infoFetches.mu.
func (t *infoFetches) start(ctx context.Context, key object.Key, f, latest *infoFetch) (share, error) {
	f.begin(ctx, t, key)
	if !t.Tasks.Begin() {
		f.span.End(flight.ErrClosed)
		return share{}, flight.ErrClosed
	}
	f.follow(latest)
	t.flights.AddInfoFetch(key, f)
	hasReader := !f.inBackground && f.offeredBy == ""
	// A reader that uses a stored info if S3 is slow must be free to stop waiting.
	if reader, ok := ctx.(lender); ok && hasReader && f.prev == nil && !f.outlastsReaders {
		return share{infoFetch: f, lender: reader}, nil
	}
	f.detach(key)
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
	need.priority = object.NewPriority(object.KindBackground)
	_, _ = t.start(ctx, key, &infoFetch{infoNeed: need, inBackground: true}, latest) // fails only if the node is closed
}
