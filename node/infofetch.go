package node

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/retry"
	"rookery/node/flight"
	"rookery/node/internal/tiers"
)

// infoFetch is one request to S3 for a key's info, shared by several readers. It is a HEAD, or a GET whose
// body becomes a chunk fetch. Only its own methods assign its fields. Its states are in infostate.go.
type infoFetch struct {
	table *infoFetches
	ctx   context.Context // the node's context; new trace spans become children of the field span
	span  *trace.Fetch
	done  chan struct{} // closed when the readers may use the answer (the state published)
	// beside is set only if this fetch is an aside, an additional fetch for a different range (see maxAsides). It
	// points to the key's main info fetch.
	beside *infoFetch
	// attempt is what the fetch tells the origin about each request. The Watch of a shared fetch adds the priority.
	attempt object.Attempt
	// inBackground is true if no reader waits for the info fetch. The fetch still downloads a small object completely.
	inBackground bool
	watch        retry.Watch
	record       *tiers.Record // the object's record from the external cache, kept for the readers; may be nil
	// storing is locked while the fetch compares its answer with the object's entry in a listing (the field listed),
	// and then stores the answer.
	storing sync.Mutex

	// The following fields are guarded by infoFetches.mu. Once the fetch is published, readers may read the answer
	// without the lock, except for answer.bypass.

	state infoState
	answer
	prev *infoFetch // the key's earlier fetch, which must finish first; nil if there is none
	// overlapped is when the fetch sent a HEAD beside the previous one, and hasOvertaken is true if that HEAD has
	// answered it first (see overlap.go).
	overlapped   time.Time
	hasOvertaken bool
	// listed is the key's entry in listings that have arrived since the last request was sent. It is nil if no such
	// listing has named the key.
	listed   *listedEntry
	infoNeed // the combined needs of the readers that joined before the request was sent
	isGet    bool
	// sent is the requestClock's value when S3 or a former owner was asked. It is 0 until the fetch sends a request,
	// and 1 if the fetch got its answer without S3.
	sent          uint64
	purgeIndex    object.PurgeIndex // this node's position in the purge log before the last request to S3
	refs          int               // the reference count: one for each reader, and one for the fetch's goroutine
	hasAside      bool
	hasFallenBack bool // a HEAD has not confirmed the cached version, so a GET decides
	// shown is the version that asides have returned before this fetch had a response. It is nil if they have not, and
	// it no longer changes once hasResponse is true.
	shown       *object.Info
	shownParts  []object.Range // the ranges of these asides, which must not be fetched again
	hasResponse bool
	isLatest    bool // true for the key's newest fetch: new readers join it, or queue a new fetch behind it
	// handOver is set while this node is handing the GET's bytes to the node that owns their extent. The channel is
	// closed and the field is reset to nil when readers need no longer wait for that transfer.
	handOver chan struct{}
}

// answer is the outcome of an info fetch: an info or an error.
type answer struct {
	info   *object.Info
	err    error
	from   infoSource
	status int // S3's answer to a revalidation, 304 or 200; 0 otherwise
	// chunks is the chunk fetch that reads the body of the GET. The info fetch counts as one reader of the chunk fetch.
	chunks *flight.ChunkFetch
	bypass *flight.Get // a GET whose bytes must not be stored
	// readsInline is true if the object is small, so that the goroutine of the info fetch also executes the chunk
	// fetch.
	readsInline bool
	// isUnstored is true if the info will not be in the store before the chunk fetch has ended. Until the chunk fetch
	// ends, this info fetch remains the key's latest info fetch, so that new readers can join it and get the info.
	isUnstored bool
}

func (a *answer) isEmpty() bool { return a.info == nil && a.err == nil }

// infoSource is where the info of an answer came from.
type infoSource uint8

const (
	// fromS3: S3 has sent the info, either to this fetch, or to another fetch that has just stored the info.
	fromS3 infoSource = iota
	// fromFormer: a former owner has sent the info, which may be stale. S3 was not asked.
	fromFormer
	// fromTier: the info comes from the external cache (the Tier). It may be stale, or need revalidation because of a
	// possible purge. S3 was not asked.
	fromTier
)

// begin initializes a new fetch. ctx is the context of the reader that starts the fetch.
func (f *infoFetch) begin(ctx context.Context, t *infoFetches, key object.Key) {
	f.table, f.done, f.isGet, f.refs = t, make(chan struct{}), f.request != headRequest, 1
	if !f.inBackground {
		f.refs++
	}
	if f.inBackground || f.outlastsReaders {
		f.watch.Wait.Keep()
	}
	f.watch.Priority.Set(f.priority.Kind())
	f.watch.Wait.Clients = func() bool { return t.isAwaited(f, key) }
	f.ctx, f.span = trace.Share(t.Tasks.Context, ctx, "fetch")
	if f.motive.Rules != nil { // a fetch that only copies another node's info has no motive
		f.attempt.Motive = &f.motive
	}
}

// follow makes the new fetch f the key's latest fetch, in place of the argument latest, which may be nil. If f is an
// aside (an additional fetch for a different range; see maxAsides), latest keeps its role and only records that it has
// an aside. The caller holds infoFetches.mu.
func (f *infoFetch) follow(latest *infoFetch) {
	if f.isLatest = f.beside == nil; latest != nil {
		latest.isLatest, latest.hasAside = !f.isLatest, latest.hasAside || !f.isLatest
	}
}

// join adds a reader. If the fetch has not sent its request yet, join adjusts that request to the reader's needs. The
// caller holds infoFetches.mu.
func (f *infoFetch) join(need *infoNeed) share {
	f.refs++
	f.takesRecord = f.takesRecord && need.takesRecord
	if need.outlastsReaders {
		f.watch.Wait.Keep()
	}
	if f.state != waiting {
		return share{infoFetch: f, joined: true, predates: f.sent <= need.arrived}
	}
	// If ranges of the object are being fetched in parallel (by asides), a HEAD is preferred, because a GET of the
	// whole object would download these ranges again.
	prefersGet := need.request == getRequest && !f.hasAside
	f.isGet = f.isGet || need.request == getOnly || prefersGet
	f.fallback = cmp.Or(f.fallback, need.fallback)
	f.takesFormer = f.acceptsFormer() && need.acceptsFormer()
	f.afterArrival, f.complete = f.afterArrival || need.afterArrival, f.complete || need.complete
	if need.offeredBy == "" {
		f.offeredBy = ""
	}
	if need.seen.After(f.seen) {
		f.seen = need.seen
	}
	return share{infoFetch: f, joined: true}
}

// joinAside adds a reader to an aside, which is another reader's parallel GET for a range (see maxAsides). The added
// reader waits for the aside to finish, and then repeats its lookup. The caller holds infoFetches.mu.
func (f *infoFetch) joinAside(kind object.RequestKind) share {
	f.refs++
	f.watch.Priority.Raise(kind)
	return share{infoFetch: f, joined: true}
}

// isOpenAside reports whether the fetch is an aside (a parallel GET for a range; see maxAsides) whose readers still
// wait for the answer. The caller holds infoFetches.mu.
func (f *infoFetch) isOpenAside() bool { return f.beside != nil && !f.isPublished() }

// Hides implements flight.InfoFetch: it returns a channel to wait on if this fetch will deliver some of the bytes
// [from, to), but readers cannot find these bytes yet. That includes the time in which this node hands the GET's bytes
// to the owner of their extent. During the hand-over, a reader waits only if it begins shortly before the GET's bytes.
// A reader that begins within the GET's bytes does not wait, because this node serves that reader directly.
func (f *infoFetch) Hides(size, from, to int64) (until <-chan struct{}, isAside bool) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	first, end, err := f.part.Resolve(size)
	switch isAside = f.isOpenAside(); {
	case f.state == adopting, f.state == resolved, isAside && !f.isExact && err == nil && first < to && from < end:
		f.watch.Join(first <= from && from <= first+object.BlockBytes) // an aside's range is rounded to blocks
		return f.done, isAside
	case f.handOver != nil:
		if first, _ := f.chunks.Covered(); from < first && first < min(to, from+flight.PartBytes) {
			return f.handOver, isAside
		}
	}
	return nil, isAside
}

// gets reports whether the range r may overlap the GET of this fetch, that of an earlier fetch that this fetch waits
// for, or that of an aside that has not waited for it. The caller holds infoFetches.mu.
func (f *infoFetch) gets(r object.Range) bool {
	if r.Kind == object.Whole {
		return false
	}
	// The object's size is unknown, so a suffix range is assumed not to overlap other kinds of range.
	overlaps := func(own object.Range) bool {
		if own.Kind == object.FromTo && r.Kind == object.FromTo {
			return own.First <= r.Last && r.First <= own.Last
		}
		return own.Kind == object.Suffix && r.Kind == object.Suffix
	}
	if f.isGet && r.First < object.ExtentBytes {
		return true
	}
	return overlaps(f.part) || slices.ContainsFunc(f.shownParts, overlaps) || f.prev != nil && f.prev.gets(r)
}

// s3 returns the bucket's S3 client with this fetch's retry.Watch attached. The Watch sends a second request if the
// first is far slower than usual.
func (f *infoFetch) s3() *flight.S3 { return f.bucket.S3.Under(&f.watch) }

// isPartial reports whether the fetch has published its answer, and the answer is a partial info (one without the whole
// object's checksums). The caller holds infoFetches.mu.
func (f *infoFetch) isPartial() bool { return f.isPublished() && f.info != nil && f.info.Partial }

// isWeakHead reports whether the fetch was a HEAD that found a non-empty version without a strong ETag.
func (f *infoFetch) isWeakHead() bool {
	return !f.isGet && f.chunks == nil && !f.info.Strong() && f.info.Size > 0
}
