package node

import (
	"context"
	"sync"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/tiers"
)

// infoFetch is one request to S3 for a key's info, shared by several readers. It is a HEAD, or a GET whose
// body becomes a chunk fetch. Only its own methods assign its fields. Its states are in infostate.go.
type infoFetch struct {
	table  *infoFetches
	ctx    context.Context // the node's context, with span as the parent of new spans
	span   *trace.Fetch
	done   chan struct{} // closed when the fetch is published
	beside *infoFetch    // for an aside, the key's main info fetch; see maxAsides
	// inBackground: no reader waits for the info fetch. A small object is still fetched completely.
	inBackground bool
	watch        flight.Watch
	record       *tiers.Record // read from a tier and held for the readers; may be nil
	// storing is held while the fetch compares its answer with the list entry in the field listed, and then stores the
	// answer.
	storing sync.Mutex

	// The following fields are guarded by infoFetches.mu. Once the fetch is published, readers may read the answer
	// without the lock, except for answer.bypass.

	state infoState
	answer
	prev     *infoFetch   // the fetch to wait for; nil if there is none
	listed   *listedEntry // nil if no list has named the key since the last request was sent
	infoNeed              // the combined needs of the readers that joined in the state waiting
	isGet    bool
	// sent is the requestClock's value when S3 or a former owner was asked. It is 0 while the fetch is
	// waiting, and 1 if it was resolved without S3.
	sent       uint64
	purgeIndex object.PurgeIndex // read before the last request to S3
	refs       int               // held by the readers and by the fetch's goroutine
	hasAside   bool
	isLatest   bool // new readers join this fetch, or queue a new fetch behind it
	// handOver is an open channel while the GET's bytes are being handed to the owner of their extent. Otherwise it is
	// nil.
	handOver chan struct{}
}

// answer is the outcome of an info fetch: an info or an error.
type answer struct {
	info   *object.Info
	err    error
	from   infoSource
	status int                // S3's answer to a revalidation, 304 or 200; 0 otherwise
	chunks *flight.ChunkFetch // reads the body of a GET; the info fetch counts as one of its readers
	bypass *flight.Get        // a GET whose bytes must not be stored
	// readsInline: the object is small, so the goroutine of the info fetch also executes the chunk fetch.
	readsInline bool
	// isUnstored: the info is not in the store before the chunk fetch has ended. Until then the info fetch remains the
	// key's latest info fetch, so that new readers can join it.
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
	// fromTier: the info comes from a tier's record, and may be stale or suspect. S3 was not asked.
	fromTier
)

// begin prepares a new fetch for the reader of ctx.
func (f *infoFetch) begin(ctx context.Context, t *infoFetches) {
	f.table, f.done, f.isGet, f.refs = t, make(chan struct{}), f.request != headRequest, 1
	if !f.inBackground {
		f.refs++
	}
	f.watch.Priority.Set(object.PriorityOf(ctx).Kind())
	f.ctx, f.span = trace.Share(t.Tasks.Context, ctx, "fetch")
	if f.motive.Rules != nil { // a fetch for an offered info has no motive
		f.ctx = object.WithMotive(f.ctx, &f.motive)
	}
}

// follow makes the new fetch f the key's latest fetch, unless f is an aside (see maxAsides). latest is the previous
// latest fetch, or nil. The caller holds infoFetches.mu.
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
	if f.state != waiting {
		return share{infoFetch: f, joined: true, predates: f.sent <= need.arrived}
	}
	// If ranges of the object are being fetched in parallel (by asides), a HEAD is preferred, because a GET of the
	// whole object would download these ranges again.
	prefersGet := need.request == getRequest && !f.hasAside
	f.isGet = f.isGet || need.request == getOnly || prefersGet
	f.afterArrival, f.complete = f.afterArrival || need.afterArrival, f.complete || need.complete
	if need.offeredBy == "" {
		f.offeredBy = ""
	}
	if need.seen.After(f.seen) {
		f.seen = need.seen
	}
	return share{infoFetch: f, joined: true}
}

// joinAside adds a reader to an aside (see maxAsides). The reader waits for the aside to finish, and then repeats its
// lookup. The caller holds infoFetches.mu.
func (f *infoFetch) joinAside(kind object.RequestKind) share {
	f.refs++
	f.watch.Priority.Raise(kind)
	return share{infoFetch: f, joined: true}
}

// isOpenAside reports whether the fetch is an aside (see maxAsides) whose answer is not published yet. The caller holds
// infoFetches.mu.
func (f *infoFetch) isOpenAside() bool { return f.beside != nil && !f.isPublished() }

// Hides implements flight.InfoFetch. It also returns a channel while this node is handing the GET's bytes to the owner
// of their extent, if the reader would reach these bytes soon after its own first byte. A reader that begins within
// these bytes does not wait, because this node serves that reader directly.
func (f *infoFetch) Hides(size, from, to int64) (until <-chan struct{}, isAside bool) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	first, end, err := f.part.Resolve(size)
	switch isAside = f.isOpenAside(); {
	case f.state == adopting, f.state == resolved, isAside && !f.isExact && err == nil && first < to && from < end:
		f.watch.Arrive()
		return f.done, isAside
	case f.handOver != nil:
		if first, _ := f.chunks.Covered(); from < first && first < min(to, from+flight.PartBytes) {
			return f.handOver, isAside
		}
	}
	return nil, isAside
}

// gets reports whether the GET of this fetch, or of an earlier fetch that it waits for, may overlap the range r. The
// object's size is unknown, so a suffix range is assumed not to overlap other kinds of range. The caller holds
// infoFetches.mu.
func (f *infoFetch) gets(r object.Range) bool {
	switch own := f.part; {
	case r.Kind == object.Whole:
		return false
	case f.isGet && r.First < object.ExtentBytes, own.Kind == object.Suffix && r.Kind == object.Suffix,
		own.Kind == object.FromTo && r.Kind == object.FromTo && own.First <= r.Last && r.First <= own.Last:
		return true
	}
	return f.prev != nil && f.prev.gets(r)
}

// s3 returns the bucket's S3 client, with this fetch's flight.Watch attached, which hedges slow requests.
func (f *infoFetch) s3() *flight.S3 { return f.bucket.S3.Under(&f.watch) }

// isPartial reports whether an info fetch is published, with a partial info. The caller holds infoFetches.mu.
func (f *infoFetch) isPartial() bool { return f.isPublished() && f.info != nil && f.info.Partial }

// isWeakHead reports whether the fetch was a HEAD that found a non-empty version without a strong ETag.
func (f *infoFetch) isWeakHead() bool {
	return !f.isGet && f.chunks == nil && !f.info.Strong() && f.info.Size > 0
}

// share is one reader's reference to an info fetch.
type share struct {
	*infoFetch
	joined   bool // another reader started the info fetch
	predates bool // the info fetch was sent before the reader arrived
}

// await waits until the info fetch is published.
func (f share) await(ctx context.Context) error {
	wait := f.span.Await(ctx, f.joined)
	defer wait.End()
	select {
	case <-f.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
