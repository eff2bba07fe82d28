package flight

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/internal/purge"
)

// ChunkFetch fetches consecutive blocks of one version, with one GET unless that breaks. It belongs
// to the node, so it continues when the reader that started it leaves.
type ChunkFetch struct {
	target  // its floor is the newest purge over the object that the first reader knew
	table   *Table
	ctx     context.Context // the table's, with fetched as the parent of new spans
	fetched *trace.Fetch    // of the reader that started the run
	version versionKey
	s3      *S3
	info    *object.Info // nil except on the key's owner
	changes uint64       // Whole.Changes
	first   int64        // the first byte
	needed  int64        // the byte that the run was started for
	opened  *Get         // the open GET that the run began with; nil if there was none
	// singleGet: the version has no strong ETag, so its GET cannot be resumed. complete is
	// called when the last chunk is stored.
	singleGet bool
	complete  func()
	// refetch: the needed byte is fetched although it is stored.
	refetch bool
	// readAhead: the run continues without readers, because they are expected.
	readAhead bool

	// Guarded by Table.mu:

	next, end  int64 // the bytes that are still to be stored
	wanted     int64 // the farthest byte that a reader waits for
	waits      waits
	readers    int               // places
	filling    *fill             // the bytes from next on, while they arrive
	unstored   bool              // the last fill could not be stored
	fromFormer bool              // the bytes come from a former owner at present, not from S3
	small      []byte            // all bytes of a small object when they have arrived; read-only
	note       object.PurgeIndex // of the chunks, taken before S3 was asked
	done       bool
	err        error         // why it ended before end
	wake       chan struct{} // closed and replaced when one of these fields changes
}

// add puts a run into the table. The caller holds mu.
func (t *Table) add(r *ChunkFetch) error {
	if t.closed || t.ctx.Err() != nil {
		return ErrClosed
	}
	if r.opened == nil {
		r.note = t.purges.Note()
	}
	r.table, r.wake, r.wanted = t, make(chan struct{}), r.next
	t.runs[r.version] = append(t.runs[r.version], r)
	t.running++
	return nil
}

// start puts a run for the reader of ctx into the table, and fetches its chunks in the
// background. The caller holds mu.
func (t *Table) start(ctx context.Context, r *ChunkFetch) error {
	r.ctx, r.fetched = trace.Share(t.ctx, ctx, "fetch chunks")
	if err := t.add(r); err != nil {
		return err
	}
	t.work.Go(r.Fetch)
	return nil
}

// changed wakes everything that waits for the run. The caller holds Table.mu.
func (r *ChunkFetch) changed() {
	close(r.wake)
	r.wake = make(chan struct{})
}

// isDead reports whether the run's chunks are dead under a floor. A reader that knows this
// floor does not join the run. The caller holds Table.mu.
func (r *ChunkFetch) isDead(floor object.PurgeIndex) bool { return purge.DeadUnder(r.note, floor) }

// isComing reports whether the run will fetch more bytes, which are not dead under the floor. The
// caller holds Table.mu.
func (r *ChunkFetch) isComing(floor object.PurgeIndex) bool {
	return !r.done && r.next < r.end && !r.isDead(floor)
}

// willFetch is isComing for the byte at offset.
func (r *ChunkFetch) willFetch(offset int64, floor object.PurgeIndex) bool {
	return r.isComing(floor) && r.next <= offset && offset < r.end
}

// failure returns why a run for the byte at offset ended before it stored anything. It returns nil
// for other runs, and for a nil run. The caller holds Table.mu.
func (r *ChunkFetch) failure(offset int64) error {
	if r != nil && r.done && r.next == r.first && r.first <= offset && offset < r.end {
		return r.err
	}
	return nil
}

// Leave gives back a reader's place.
func (r *ChunkFetch) Leave() {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	r.readers--
	if r.readers == 0 {
		r.changed()
	}
}

// await waits until the fill with the byte at offset begins to arrive. The fill is nil if the run
// will not bring the byte, or has already: then the reader looks into the store again.
func (r *ChunkFetch) await(ctx context.Context, offset int64, floor object.PurgeIndex) (*fill, error) {
	t := r.table
	for {
		t.mu.Lock()
		if offset > r.wanted {
			r.wanted = offset
			r.changed()
		}
		filling, passed, ended, err := r.filling, offset < r.next || r.isDead(floor), offset >= r.end || r.done, r.err
		wake := r.wake
		t.mu.Unlock()
		switch {
		case passed:
			return nil, nil
		case err != nil:
			return nil, err
		case ended:
			return nil, nil
		case filling != nil && filling.has(offset):
			return filling, nil
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Wait waits until the run has ended.
func (r *ChunkFetch) Wait() {
	for {
		r.table.mu.Lock()
		done, wake := r.done, r.wake
		r.table.mu.Unlock()
		if done {
			return
		}
		<-wake
	}
}

// Fetched returns the bytes [from, to) that the run has fetched so far.
func (r *ChunkFetch) Fetched() (from, to int64) {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	return r.first, r.next
}

// HasEnded reports whether the run brings no more bytes.
func (r *ChunkFetch) HasEnded() bool {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	return r.done || r.next >= r.end
}

// SmallBody returns all bytes of a small object when they have arrived, unless they are dead
// under the floor. Otherwise it returns nil. The bytes must not be changed.
func (r *ChunkFetch) SmallBody(floor object.PurgeIndex) []byte {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	if r.isDead(floor) {
		return nil
	}
	return r.small
}

// isFromFormer reports whether the run's bytes come from a former owner at present.
func (r *ChunkFetch) isFromFormer() bool {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	return r.fromFormer
}

// Run is the name that ChunkFetch had in release 0.2.0.
type Run = ChunkFetch
