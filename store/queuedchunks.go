package store

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// queuedCopyBytes is how many bytes PutBlocks and PutChunk may have queued before their callers wait.
const queuedCopyBytes = 2 << 20

// errCanceled is the error that the done function of a canceled Write receives.
var errCanceled = errors.New("the write was canceled")

// Write is a queued write of a chunk or block run. Until it completes, reads get the bytes from memory. It is safe for
// concurrent use.
type Write struct {
	*newRecord
	of    *queuedChunks
	entry [maxEntryKey]byte
	done  func(error)
	order uint64 // higher for a write that was queued later

	isTaken atomic.Bool // true once the write has begun or was canceled

	mu sync.RWMutex // guards the record's payload, which is nil once the write has ended
}

// Cancel cancels the write if it has not begun, and reports whether it did. The write's done function then receives an
// error. w may be nil.
func (w *Write) Cancel() bool {
	if w == nil || w.isTaken.Swap(true) {
		return false
	}
	w.end(errCanceled)
	return true
}

// Skip cancels the write if the disks cannot keep up with the writes, and reports whether it did. Call it for bytes
// that do not have to be stored. Skip cancels nothing if the bytes are prewarmed or belong to a reserve. The store
// counts the skipped bytes in a metric.
func (w *Write) Skip() bool {
	q, n := w.of, w.of.inserter
	if !q.backlog.pace.isBehind() || n.prewarmed.has(hashOf(w.entry[:]), n.now()) ||
		n.reclaimer.reserves.plan.Load().reserveOf(&w.h) >= 0 || !w.Cancel() {
		return false
	}
	n.counts.skipped.Add(int(w.h.payload))
	q.skippedAt.Store(n.now().UnixNano())
	return true
}

// skipsFor is how long Store.Skips returns true after a write was skipped.
const skipsFor = time.Minute

// Skips reports whether the store has lately skipped bytes because its disks were too slow.
func (s *Store) Skips() bool {
	return s.chunks != nil && s.opt.Now().Sub(time.Unix(0, s.chunks.skippedAt.Load())) < skipsFor
}

// begin implements member.
func (w *Write) begin() *newRecord {
	if w.of.backlog.isLate() {
		w.Cancel()
	}
	if w.isTaken.Swap(true) {
		return nil
	}
	return w.newRecord
}

// end finishes the write in two steps. First it calls w.done, which gives the buffer back to the caller that queued the
// write. Then it removes the write from the queue. The order matters if the write failed: a reader that no longer finds
// the write in the queue can already get the bytes from the caller that queued it.
func (w *Write) end(err error) {
	w.mu.Lock()
	w.payload = nil
	w.done(err)
	w.mu.Unlock()
	w.of.remove(w)
}

// readAt copies the bytes at off to p. It returns false once the write has ended.
func (w *Write) readAt(p []byte, off int64) (int, bool) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	if w.payload == nil {
		return 0, false
	}
	return copy(p, w.payload[off:]), true
}

// queuedChunks tracks the chunks and block runs that wait in the backlog, so that lookups find them. It is safe for
// concurrent use.
type queuedChunks struct {
	inserter *inserter
	backlog  *backlog
	refusal  func() error // returns an error while the store accepts no writes (Store.refusal)

	queued    [256]atomic.Int64 // number of queued writes, by the first byte of the key's hash
	copied    atomic.Int64      // bytes that addCopy has queued and that are not written yet
	skippedAt atomic.Int64      // when Write.Skip last canceled a write, in Unix nanoseconds

	mu      sync.Mutex
	byEntry map[[maxEntryKey]byte]*Write // the latest queued write for each index key
	added   uint64                       // counts the writes
}

// add queues a record. If the disk accepts no data, add calls the function done with the error at once, and returns
// nil.
func (q *queuedChunks) add(r *newRecord, done func(error)) *Write {
	if err := q.refusal(); err != nil {
		done(err)
		return nil
	}
	w := &Write{newRecord: r, of: q, done: done}
	r.entryKey(w.entry[:0])
	q.mu.Lock()
	defer q.mu.Unlock()
	q.added++
	w.order, q.byEntry[w.entry] = q.added, w
	q.queued[r.hash[0]].Add(1)
	q.backlog.addWrite(w)
	return w
}

// addCopy copies a record's payload and queues the record. If more than queuedCopyBytes of such copies are queued, it
// waits until the record is written or the disk hangs.
func (q *queuedChunks) addCopy(r *newRecord) error {
	r.payload = slices.Clone(r.payload)
	bytes, done := int64(len(r.payload))+changeBytes, make(chan struct{})
	isOver := q.copied.Add(bytes) > queuedCopyBytes
	var result error
	w := q.add(r, func(err error) {
		q.copied.Add(-bytes)
		result = err
		close(done)
	})
	switch {
	case w == nil, isOver && await(done, q.backlog.isHung):
		return result
	case isOver && w.Cancel():
		return fmt.Errorf("%w: %w", ErrFull, ErrHung)
	}
	return nil
}

func (q *queuedChunks) remove(w *Write) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byEntry[w.entry] == w {
		delete(q.byEntry, w.entry)
	}
	q.queued[w.entry[1]].Add(-1)
}

// find returns the latest queued write of a chunk or block run, or nil if none is queued. q may be nil.
func (q *queuedChunks) find(hash object.Hash, v object.Version, number uint32) *Write {
	if q == nil || q.queued[hash[0]].Load() == 0 {
		return nil
	}
	var entry [maxEntryKey]byte
	chunkKey(entry[:0], hash, v, number)
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byEntry[entry]
}

// open opens a chunk or block run that is still waiting to be written. It returns nil if no such write is queued.
func (q *queuedChunks) open(r *reader, key object.Key, v object.Version, number uint32) *Chunk {
	if q == nil {
		return nil
	}
	canonical, hash := appendKey(make([]byte, 0, 512), key)
	w := q.find(hash, v, number)
	if w == nil || !bytes.Equal(w.h.key, canonical) {
		return nil
	}
	r.popularity.countChunk(w.entry[:], int(w.h.payload))
	h := &head{key: key, entry: w.entry, at: location{payload: w.h.payload}, purgeIndex: w.h.purgeIndex, size: w.h.size}
	return &Chunk{head: h, reader: r, queued: w}
}
