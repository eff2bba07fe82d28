package flight

import (
	"context"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
)

// ChunkFetch reads consecutive blocks of one version for several readers. It uses a single GET unless the GET breaks
// off. A fetch belongs to the node, so it continues when the reader that started it leaves.
type ChunkFetch struct {
	// Only the methods of ChunkFetch assign its fields. Its states are in state.go.
	order
	table *Table
	watch Watch
	get   openGet
	// isGivenUp is true if the fetch's GET cannot be resumed and is far slower than usual. The field is atomic because
	// the Watch sets it and cannot take Table.mu.
	isGivenUp atomic.Bool

	// Guarded by Table.mu:

	state      state
	err        error  // why the fetch has failed
	changed    signal // raised when one of these fields changes
	demand     demand
	supplier   object.Source     // where the bytes come from at present
	purgeIndex object.PurgeIndex // for the chunks; read before S3 was asked
	next, end  int64             // the bytes that are still to be stored; demand.go moves end
	isSplit    bool              // other fetches have taken over the later bytes of the open GET
	// goneAt is when another request showed that S3 no longer has the version; see outlive.
	goneAt   time.Time
	filling  *fill // the bytes from next on, while they arrive
	unstored bool  // the last fill could not be stored
	waits    waits
	small    []byte // all bytes of a small object when they have arrived; read-only
}

// order holds the parameters that a fetch was started with. Immutable.
type order struct {
	target                   // has the purge mark of the first reader
	ctx      context.Context // the table's context, with span as the parent of new spans
	span     *trace.Fetch    // the trace span of the reader that started the fetch
	version  versionKey
	s3       *S3
	info     *object.Info // nil except on the key's owner
	changes  uint64       // see Whole.Changes
	first    int64        // the first byte
	needed   int64        // the byte that the fetch was started for
	opened   *Get         // the open GET that the fetch began with; nil if there was none
	answered time.Time    // when that GET got its response
	// singleGet is true if the version has no strong ETag, so that its GET cannot be resumed. complete is then called
	// when the last chunk is stored.
	singleGet bool
	complete  func()
	// refetch: the needed byte is fetched although it is stored.
	refetch bool
	// readAhead: the fetch is a prefetch. It starts and continues without readers.
	readAhead bool
}

// openGet describes the response body that a fetch is reading. The fetch's readers may inspect it.
type openGet struct {
	readTo atomic.Int64 // the next byte that the fetch will read
	// unanswered counts the hedged requests (rivals) for this body that S3 has not answered yet. Decrement it under
	// Table.mu.
	unanswered atomic.Int32

	// Guarded by Table.mu:

	to     int64         // the end of the body; 0 if none is open
	socket object.Socket // the body's socket; may be nil
	sent   time.Time     // when the last answered GET was sent
}

// receivedTo returns the end of the bytes that the fetch has read, or that wait in its socket. The caller holds
// Table.mu.
func (g *openGet) receivedTo() int64 {
	if g.socket == nil {
		return g.readTo.Load()
	}
	return g.readTo.Load() + g.socket.Unread()
}

// newChunkFetch returns a fetch of the bytes from o.first to end. The caller is the fetch's first reader, unless
// o.readAhead is set.
func newChunkFetch(t *Table, o order, end int64) *ChunkFetch {
	wanted, purgeIndex := demand{readers: 1, farthest: o.first}, t.purges.Note()
	if o.readAhead {
		wanted.readers = 0
	}
	var openTo int64
	if o.opened != nil {
		purgeIndex, openTo = o.info.Note, end
	}
	return &ChunkFetch{
		order: o, table: t, watch: Watch{isOnlyGet: o.singleGet},
		get: openGet{to: openTo, sent: o.answered}, demand: wanted,
		supplier: object.SourceOrigin, purgeIndex: purgeIndex, next: o.first, end: end,
	}
}

// isDead reports whether the fetch's chunks are purged, which means that their purge index is below the given purge
// mark. A reader with this mark does not join the fetch. The caller holds Table.mu.
func (f *ChunkFetch) isDead(mark object.PurgeIndex) bool { return purge.DeadUnder(f.purgeIndex, mark) }

// isComing reports whether the fetch will deliver more bytes, and they are not dead under the purge mark. The caller
// holds Table.mu.
func (f *ChunkFetch) isComing(mark object.PurgeIndex) bool {
	return !f.state.isOver() && f.next < f.end && !f.isDead(mark)
}

// covers reports whether the fetch will deliver the byte at offset, and the byte is not dead under the purge mark. The
// caller holds Table.mu.
func (f *ChunkFetch) covers(offset int64, mark object.PurgeIndex) bool {
	return f.isComing(mark) && f.next <= offset && offset < f.end
}

// failure returns the fetch's error if the fetch covered the byte at offset and failed before it stored anything.
// Otherwise it returns nil. f may be nil. The caller holds Table.mu.
func (f *ChunkFetch) failure(offset int64) error {
	if f != nil && f.state == failed && f.next == f.first && f.first <= offset && offset < f.end {
		return f.err
	}
	return nil
}

// isGoneFor reports whether a reader has arrived after the version was known to be gone. Such a reader does not wait
// for the fetch, whose GET may hang. The caller holds Table.mu.
func (f *ChunkFetch) isGoneFor(arrived time.Time) bool {
	return !f.goneAt.IsZero() && arrived.After(f.goneAt)
}

// await waits until the fill that contains the byte at offset begins to arrive. It returns a nil fill if the fetch will
// not deliver the byte, or has already passed it. The reader then checks the store again.
//
// If the fill is already freed, await waits until the fetch has moved past it. Otherwise a reader that misses the chunk
// in the store would rejoin this fetch instead of starting a new one, and would use up all its tries.
func (f *ChunkFetch) await(
	ctx context.Context, offset int64, mark object.PurgeIndex, arrived time.Time,
) (*fill, error) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	for f.reach(offset); offset >= f.next && !f.isDead(mark); {
		switch {
		case f.isGoneFor(arrived):
			return nil, object.ErrGone
		case offset >= f.end || f.state.isOver():
			return nil, f.err
		case f.filling != nil && f.filling.has(offset) && !f.filling.isFreed():
			return f.filling, nil
		}
		if err := f.changed.await(ctx, &f.table.mu); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// Wait waits until the fetch has ended.
func (f *ChunkFetch) Wait() { f.awaitState(done) }

// AwaitIdle waits until the fetch has ended or has paused for timing.LongPause. It returns true if the fetch has
// paused.
func (f *ChunkFetch) AwaitIdle() bool { return f.awaitState(idle) }

// awaitState waits until the fetch is in the state s or has ended, and reports whether it is in the state s.
func (f *ChunkFetch) awaitState(s state) bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	for !f.state.isOver() && f.state != s {
		_ = f.changed.await(context.Background(), &f.table.mu)
	}
	return f.state == s
}

// Covered returns the range [from, to) that the fetch has delivered or will deliver.
func (f *ChunkFetch) Covered() (from, to int64) { return f.first, f.lastEnd() }

// Overlaps reports whether the fetch has delivered or will deliver some of the bytes [from, to).
func (f *ChunkFetch) Overlaps(from, to int64) bool { return f.first < to && from < f.lastEnd() }

// HasEnded reports whether the fetch will deliver no more bytes.
func (f *ChunkFetch) HasEnded() bool {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.state.isOver() || f.next >= f.end
}

// SmallBody returns all bytes of a small object when they have arrived, unless they are dead under the purge
// mark. Otherwise it returns nil. The bytes must not be changed.
func (f *ChunkFetch) SmallBody(mark object.PurgeIndex) []byte {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.isDead(mark) {
		return nil
	}
	return f.small
}

// source returns where the fetch's bytes come from at present.
func (f *ChunkFetch) source() object.Source {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	return f.supplier
}

// lastEnd returns the end of the bytes that the fetch has delivered or will deliver.
func (f *ChunkFetch) lastEnd() int64 {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.state.isOver() {
		return f.next
	}
	return f.end
}
