package flight

import (
	"context"
	"sync/atomic"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
	"rookery/internal/retry"
)

// ChunkFetch reads consecutive blocks of one version for several readers. It uses a single GET unless the GET breaks
// off. A fetch belongs to the node, so it continues when the reader that started it leaves.
type ChunkFetch struct {
	// Only the methods of ChunkFetch assign its fields. Its states are in state.go.
	order
	table *Table
	watch retry.Watch
	get   openGet
	// isGivenUp is true if the fetch's GET cannot be resumed and is far slower than usual. The field is atomic because
	// the fetch's Watch, which detects the slow GET, cannot lock Table.mu.
	isGivenUp atomic.Bool

	// Guarded by Table.mu:

	state    state
	err      error  // why the fetch has failed
	changed  signal // wakes the waiting goroutines when a field that Table.mu guards changes
	demand   demand
	supplier object.Source // where the bytes come from at present
	// purgeIndex is this node's position in the purge log from before S3 was asked. It is stored with the chunks.
	purgeIndex object.PurgeIndex
	next, end  int64 // the bytes [next, end) are still to be fetched; demand.go moves end
	isSplit    bool  // true if parallel fetches have taken over the later bytes of the open GET
	// goneAt is when another request showed that S3 no longer has the version; see outlive.
	goneAt time.Time
	// isRefused is true between a 412 and the store's answer to the question whether it really lacks the version.
	isRefused bool
	// heldUntil is when a held fetch without readers ends, and probed when a probe last confirmed its version.
	heldUntil, probed time.Time
	filling           *fill // the buffer for the bytes that are arriving, from the offset in the field next
	unstored          bool  // true if the store could not write the last buffer
	waits             waits
	small             []byte // all bytes of a small object when they have arrived; read-only
}

// order holds the parameters that a fetch was started with. Immutable.
type order struct {
	target                   // the version to fetch, with the purge mark of the first reader
	ctx      context.Context // the table's context; new trace spans become children of the field span
	span     *trace.Fetch    // the trace span of the reader that started the fetch
	version  versionKey
	s3       *S3
	info     *object.Info // the object's info; set only on the node that owns the key
	changes  uint64       // the key's change count when the info was stored; see Whole.Changes
	first    int64        // the offset of the fetch's first byte
	needed   int64        // the offset of the byte that the fetch was started for
	opened   *Get         // a GET that was already open when the fetch began, or nil
	answered time.Time    // when the GET in the field opened got its response
	// infoMotive is Whole.Motive if the object is small, and nil otherwise. It applies to the fetch's further GETs.
	infoMotive *object.Motive
	// singleGet is true if the version has no strong ETag, so that a broken GET cannot be resumed. Only such a fetch
	// calls the function complete, when its last chunk is stored.
	singleGet bool
	complete  func()
	// refetch is true if the byte that the fetch was started for is stored but unreadable, and so must be fetched
	// again.
	refetch bool
	// readAhead is true if the fetch is a prefetch, which starts and continues without readers.
	readAhead bool
	// holds is true if the fetch reads nothing until a reader needs its bytes; see hold.go.
	holds bool
	began time.Time // set only if holds is true
}

// openGet describes the response body that a fetch is reading. The fetch's readers may inspect it.
type openGet struct {
	readTo atomic.Int64 // the offset of the next byte that the fetch will read
	// unanswered counts the hedged requests (second GETs for the same bytes) that S3 has not answered yet. Hold
	// Table.mu while decrementing it.
	unanswered atomic.Int32

	// Guarded by Table.mu:

	to     int64         // the offset at which the body ends; 0 if no body is open
	socket object.Socket // the body's socket; may be nil
	sent   time.Time     // the time at which the fetch sent the last GET that got a response
}

// receivedTo returns the offset up to which the body's bytes have reached this node, including the bytes that wait
// unread in the socket. The caller holds Table.mu.
func (g *openGet) receivedTo() int64 {
	if g.socket == nil {
		return g.readTo.Load()
	}
	return g.readTo.Load() + g.socket.Unread()
}

// newChunkFetch returns a fetch of the bytes from o.first to end. The caller is the fetch's first reader, unless
// o.readAhead is set.
func newChunkFetch(t *Table, o order, end int64) *ChunkFetch {
	wanted, purgeIndex := demand{readers: 1, farthest: o.first}, t.purges.PurgeIndex()
	if o.readAhead {
		wanted.readers = 0
	}
	var openTo int64
	if o.opened != nil {
		purgeIndex, openTo = o.info.PurgeIndex, end
	}
	if o.holds {
		o.began = t.now()
	}
	f := &ChunkFetch{
		order: o, table: t,
		get: openGet{to: openTo, sent: o.answered}, demand: wanted,
		supplier: object.SourceOrigin, purgeIndex: purgeIndex, next: o.first, end: end,
	}
	f.watch.SetOnlyGet(o.singleGet)
	f.watch.Wait.Clients = f
	return f
}

// isDead reports whether the fetch's chunks are purged: the fetch asked S3 before the purge that the parameter mark
// identifies. A reader that must respect this purge does not join the fetch. The caller holds Table.mu.
func (f *ChunkFetch) isDead(mark object.PurgeIndex) bool { return purge.DeadUnder(f.purgeIndex, mark) }

// isComing reports whether the fetch will deliver more bytes, and the purge identified by mark has not invalidated
// these bytes. The caller holds Table.mu.
func (f *ChunkFetch) isComing(mark object.PurgeIndex) bool {
	return !f.state.isOver() && f.next < f.end && !f.isDead(mark)
}

// covers reports whether the fetch will deliver the byte at offset, and the purge identified by mark has not
// invalidated that byte. The caller holds Table.mu.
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

// isGoneFor reports whether a reader arrived after the node had found that S3 no longer has the version. Such a reader
// does not wait for the fetch, because the fetch's GET may hang. The caller holds Table.mu.
func (f *ChunkFetch) isGoneFor(arrived time.Time) bool {
	return !f.goneAt.IsZero() && arrived.After(f.goneAt)
}

// await waits until the fetch begins to fill the memory buffer that contains the byte at offset, and returns that
// buffer. It returns nil if the fetch will not deliver the byte, or has already passed it. The reader then checks the
// store again.
//
// If that buffer is already freed, await waits until the fetch has moved past the buffer's bytes. Without this wait, a
// reader that does not find the chunk in the store would rejoin this fetch instead of starting a new fetch, and would
// use up all its tries.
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

// SmallBody returns all bytes of a small object. It returns nil if the bytes have not all arrived, or if the purge
// identified by mark has invalidated them. The caller must not change the bytes.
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
