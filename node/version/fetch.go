package version

import (
	"context"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"rookery/internal/lib/stack"
	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/retry"
	"rookery/node/flight"
	"rookery/node/internal/tiers"
	"rookery/node/internal/timing"
)

// fetch gets a key's current info for one or more readers. It loads the info from a former owner or the external cache
// (load.go), or sends a request to S3 (send.go) and updates the cache with the response (update.go). This file has
// its life from start to release.
type fetch struct {
	finder *Finder
	record *record
	// newRecord is the memory of the key's record if this is its first fetch.
	newRecord record
	hash      object.Hash
	ctx       context.Context
	span      *trace.Fetch
	watch     retry.Watch
	done      chan struct{} // closed when the result is published
	refs      atomic.Int32  // one for each reader, and one for the goroutine

	isAlone bool // the fetch runs on the goroutine of its only reader

	isRetired  atomic.Bool                // no further reader may join
	isReleased atomic.Bool                // the last reference has been dropped once; readers may still join later
	bypass     atomic.Pointer[flight.Get] // the GET of an uncacheable object, until a reader takes it

	// Table.mu guards the following fields. Once the request is sent, only the fetch's goroutine changes them.

	need
	start      uint64 // the time of the last request on the Table's clock, or else the time of the fetch's start
	sentAt     time.Time
	purgeIndex object.PurgeIndex // this node's position in the purge log before the last request
	// handOver is set while readers wait for this node to hand the GET's bytes to the owner of their extent.
	handOver                         chan struct{}
	isSent, hasResponse, isPublished bool

	hasHeadFailed bool // the fetch has sent a GET because its HEAD had no usable response

	result // the readers may use it when done is closed
}

// result is the outcome of a fetch: an info or an error.
type result struct {
	info *object.Info
	err  error
	// isLoaded says that the info comes from a former owner or the external cache, and so may be stale.
	isLoaded   bool
	status     int           // of S3's response
	changes    uint64        // as validity.Found.Changes
	tierRecord *tiers.Record // the object's record from the external cache, or nil

	chunks      *flight.ChunkFetch // reads the body of the GET; the fetch counts as one of its readers
	readsInline bool               // the object is small, so the fetch's goroutine executes chunks too
	unneeded    *flight.Get        // a short GET whose bytes are cached already
	isUnstored  bool               // the info is not stored, so new readers find it only by joining the fetch
}

// begin prepares a new fetch for its first reader, and adds it to the table. The caller holds Table.mu.
func (f *fetch) begin() {
	f.hash, f.done = f.key.Hash(), make(chan struct{})
	f.record, f.start = f.finder.add(f), f.finder.tick()
	f.refs.Store(2)
	f.watch.Priority.Set(f.priority.Kind())
	f.watch.Wait.Clients = f
	if f.outlastsReaders {
		f.watch.Wait.Keep()
	}
}

// HasClients reports whether a reader waits for the fetch.
func (f *fetch) HasClients() bool { return f.refs.Load() > 1 }

// addReader adds a reference for a further reader.
func (f *fetch) addReader(n *need) {
	f.retain()
	f.watch.Priority.Raise(n.priority.Kind())
	if n.outlastsReaders {
		f.watch.Wait.Keep()
	}
}

// run executes a shared fetch.
func (f *fetch) run(mayGather bool) {
	stack.Grow()
	defer f.finder.Tasks.End()
	defer f.finder.remove(f)
	if mayGather {
		f.gatherReaders()
	}
	if !f.load() {
		f.askS3()
		f.updateTier()
	}
	isForeign := f.beginHandOver()
	if f.readsInline {
		f.readSmallBody()
	}
	f.publish()
	f.span.End(f.err)
	f.release()
	if f.unneeded != nil { // reading the body keeps the connection, and counts the bytes in the ledger
		_, _ = io.Copy(io.Discard, f.unneeded.Body)
		f.unneeded.Close()
	}
	if isForeign {
		f.handOverBytes()
	}
	if f.isUnstored {
		f.chunks.Wait()
	}
}

// readSmallBody reads the body before the readers are woken, so that they wake only once. If that takes long, it wakes
// them early, and they read the bytes as they arrive.
func (f *fetch) readSmallBody() {
	if f.chunks.MayWait() {
		defer time.AfterFunc(timing.SmallBodyWait, f.publish).Stop()
	}
	f.chunks.Fetch()
}

const (
	// maxRevalidations is how many revalidations of one key may be in progress.
	maxRevalidations = 4
	// gatherShare is the fraction of S3's usual time for which a revalidation waits for further readers.
	gatherShare = 32
)

// gatherReaders delays a revalidation while others of the same key are in progress, so that readers that arrive
// together share one request. It spaces the requests evenly, so that no reader of a hot key waits long for its turn.
func (f *fetch) gatherReaders() {
	running, lastSent := f.runningRevalidations()
	if len(running) == 0 {
		return
	}
	usual := f.bucket.S3.UsualTime()
	wait := usual / gatherShare
	if len(running) > 1 {
		wait = max(wait, usual/maxRevalidations-f.finder.Now().Sub(lastSent))
	}
	gathered := time.NewTimer(wait)
	defer gathered.Stop()
	if len(running) >= maxRevalidations {
		select {
		case <-running[0]:
			return
		case <-running[1]:
		case <-running[2]:
		case <-running[3]:
		}
	}
	select {
	case <-running[0]:
	case <-gathered.C:
	}
}

// runningRevalidations returns the done channels of the requests that f should keep its distance from, the newest
// first, and when the newest was sent. A GET of a range waits for none, and neither does the GET that follows a HEAD.
func (f *fetch) runningRevalidations() (running []<-chan struct{}, lastSent time.Time) {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	if f.request.isRange() || f.request.isUnshared || f.followsHead {
		return nil, lastSent
	}
	for _, other := range slices.Backward(f.record.fetches) {
		if other.isSent && !other.isPublished && !other.request.isRange() && !other.request.isUnshared {
			if running = append(running, other.done); other.sentAt.After(lastSent) {
				lastSent = other.sentAt
			}
		}
	}
	return running, lastSent
}

// publish wakes the readers. It may be called more than once.
func (f *fetch) publish() {
	f.finder.mu.Lock()
	defer f.finder.mu.Unlock()
	if f.isPublished {
		return
	}
	if f.isPublished = true; !f.isUnstored {
		f.isRetired.Store(true)
	}
	close(f.done)
}

// wait waits until the result is published, or ctx ends.
func (f *fetch) wait(ctx context.Context, hasJoined bool) error {
	wait := f.span.Await(ctx, hasJoined)
	defer wait.End()
	select {
	case <-f.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// delivery returns a channel to wait on if the fetch will deliver some of the bytes [from, to), but readers cannot find
// them yet in a chunk fetch or on their owner. The caller holds Table.mu.
func (f *fetch) delivery(size, from, to int64) <-chan struct{} {
	if f.isPublished {
		if f.handOver == nil {
			return nil
		}
		// This node serves a reader that begins within the bytes itself, so only one that begins shortly before waits.
		if first, _ := f.chunks.Covered(); from < first && first < min(to, from+flight.PartBytes) {
			return f.handOver
		}
		return nil
	}
	// A forced GET may be for bytes that are cached, whose readers must not wait for S3.
	q := &f.request
	if !q.isGet || q.isUnshared || !f.hasResponse && (q.isForced || !f.isOpen(f.finder.Validity)) {
		return nil
	}
	first, end, err := q.bytes.Resolve(size)
	if err != nil || to <= first || object.ExtentEnd(first, end) <= from {
		return nil
	}
	clientFrom, _, _ := f.clientRange.Resolve(size)
	f.watch.Join(first <= from && from == clientFrom)
	return f.done
}

// retain adds a reference. The caller must hold one already, or Table.mu while the fetch is open.
func (f *fetch) retain() { f.refs.Add(1) }

// leave is release for a reader that has not waited for the result. That may end the request.
func (f *fetch) leave() {
	f.release()
	f.watch.Wait.CheckClients()
}

// release drops a reference. The last one frees what the result holds. f may be nil.
func (f *fetch) release() {
	if f == nil || f.refs.Add(-1) > 0 || f.isReleased.Swap(true) {
		return
	}
	f.finder.Tiers.Release(f.tierRecord)
	if f.chunks != nil {
		f.chunks.Leave()
	}
	if get := f.bypass.Swap(nil); get != nil {
		get.Close()
	}
}
