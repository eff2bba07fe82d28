package flight

import (
	"errors"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/store"
)

// ErrPurged means that a purge has covered the object since S3 was asked.
var ErrPurged = errors.New("the object was purged during the fetch")

// Fetch fetches the chunks. Then it removes the run from the table and wakes its readers.
func (r *ChunkFetch) Fetch() {
	err := r.fetch()
	r.fetched.End(err)
	t := r.table
	if errors.Is(err, object.ErrGone) {
		t.node.DropInfo(r.key, r.pin.Version)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r.done, r.err = true, err
	if r.filling != nil {
		r.filling.fail(err)
		r.filling = nil
	}
	i := slices.Index(t.runs[r.version], r)
	if others := slices.Delete(t.runs[r.version], i, i+1); len(others) > 0 {
		t.runs[r.version] = others
	} else {
		delete(t.runs, r.version)
	}
	t.running--
	if r.readAhead {
		t.readAheads--
	}
	r.changed()
}

// fetch fetches the run's chunks one after the other, for the store and for waiting readers.
func (r *ChunkFetch) fetch() error {
	s := &stream{run: r, offset: r.first, body: r.opened}
	defer s.close()
	if r.opened != nil {
		s.end = r.opened.Offset + r.opened.Length
	} else if !r.refetch && r.table.canOpen(&r.target, r.needed) {
		return nil // it was stored after the reader looked and before the run began
	}
	r.shorten()
	t := r.table
	for {
		t.mu.Lock()
		step, wake := r.nextStep(), r.wake
		t.mu.Unlock()
		switch step {
		case fetchNext:
			if err := r.fetchChunk(s); err != nil {
				return err
			}
		case awaitReader:
			select {
			case <-wake:
			case <-t.ctx.Done():
				return nil
			}
		case endRun:
			return nil
		}
	}
}

// shorten ends the run before bytes that were stored after the reader looked. The run that
// fetched them may have left the table before this one was added.
func (r *ChunkFetch) shorten() {
	if r.opened != nil || r.pin.Size <= smallBody {
		return
	}
	t := r.table
	t.mu.Lock()
	end := r.end
	t.mu.Unlock()
	last := r.needed // that is fetched whether it is stored or not
	if r.refetch {
		last = object.ChunkEnd(last, end) - 1
	}
	end = t.endBeforeStored(&r.target, last, end)
	t.mu.Lock()
	defer t.mu.Unlock()
	if end < r.end {
		r.end = end
		r.changed()
	}
}

// step is what a run does next.
type step uint8

const (
	// fetchNext: the run fetches its next chunk.
	fetchNext step = iota
	// awaitReader: the last chunk could not be stored, and no reader needs the next one yet.
	// The run waits, because a chunk that nobody reads would be lost.
	awaitReader
	// endRun: the run has all its chunks, or nobody needs the others.
	endRun
)

// nextStep decides what the run does after a chunk. The caller holds Table.mu.
func (r *ChunkFetch) nextStep() step {
	if r.readers == 0 && !r.continuesAlone() {
		r.end = min(r.end, r.next)
	}
	switch {
	case r.next >= r.end:
		return endRun
	case r.unstored && r.wanted < r.next:
		return awaitReader
	}
	return fetchNext
}

// continuesAlone reports whether the run continues without readers: if little is left, or if
// it reads ahead and there is enough memory. The caller holds Table.mu.
func (r *ChunkFetch) continuesAlone() bool {
	return !r.unstored && (r.end-r.next <= r.table.finishBytes || r.readAhead && r.table.budget.HalfFree())
}

// readStep is how much of a chunk is read before its readers are woken.
const readStep = 128 << 10

// fetchChunk fetches and stores the run's part of the next chunk.
func (r *ChunkFetch) fetchChunk(s *stream) error {
	t := r.table
	// S3 is asked before memory is reserved: the request may have to wait, and other buckets
	// need the memory.
	if err := s.open(); err != nil {
		return err
	}
	t.mu.Lock()
	from, to := r.next, object.ChunkEnd(r.next, r.end)
	t.mu.Unlock()
	f, err := t.newFill(r.ctx, r.key.Bucket, from, to)
	if err != nil {
		return err
	}
	t.mu.Lock()
	r.filling = f
	r.changed()
	t.mu.Unlock()
	began := t.now()
	for have := 0; have < len(f.buf); {
		n, err := s.read(f.buf[have:min(have+readStep, len(f.buf))])
		if err != nil {
			t.abandon(f)
			return err
		}
		have += n
		f.grow(n)
	}
	r.keep(f, t.now().Sub(began))
	return nil
}

// smallBody is the size of the largest object whose buffer is kept after the fetch, for the
// readers that wait for it and for the hot set.
const smallBody = store.HotMax

// keep stores a complete fill and frees its buffer. If the fill cannot be stored, it stays
// in memory for a while. took is how long its bytes took to arrive.
func (r *ChunkFetch) keep(f *fill, took time.Duration) {
	t := r.table
	t.mu.Lock()
	f.note = r.note
	r.waits.add(took)
	t.mu.Unlock()
	// A dead chunk must not replace a newer one. Without a strong ETag no other chunk can have this
	// version, so a dead one is stored too, for the readers that came before the purge.
	err := ErrPurged
	if r.singleGet || !purge.DeadUnder(f.note, t.node.Floor(r.key, r.info)) {
		err = t.store.PutBlocks(r.key, r.pin.Version, r.pin.Size, f.from, f.note, f.buf)
	}
	if r.singleGet && err == nil && f.to == r.pin.Size {
		r.complete()
	}
	var small []byte
	if r.info != nil && r.pin.Size <= smallBody && f.to-f.from == r.pin.Size {
		small = f.buf
		t.node.KeepHot(r.key, r.info, small, r.changes)
	}
	unused := []*fill{f}
	t.mu.Lock()
	r.next, r.filling, r.small, r.unstored = f.to, nil, small, err != nil
	if r.unstored {
		t.budget.Move(f.bucket, "", int64(len(f.buf)))
		f.bucket = ""
		t.unstored.add(r.version, f, t.now())
		unused = nil
	}
	unused = append(unused, t.unstored.trim(t.now().Add(-unstoredFor))...)
	r.changed()
	t.mu.Unlock()
	for _, f := range unused {
		t.free(f)
	}
}
