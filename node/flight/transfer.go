package flight

import (
	"errors"
	"time"

	"rookery/internal/object"
	"rookery/store"
)

// ErrPurged means that a purge has covered the object since S3 was asked.
var ErrPurged = errors.New("the object was purged during the fetch")

// Fetch reads all chunks of the fetch. Then it removes the fetch from the table and wakes its readers.
func (f *ChunkFetch) Fetch() {
	s := &stream{fetch: f, offset: f.first}
	err := f.fetchChunks(s)
	f.span.End(err)
	if errors.Is(err, object.ErrGone) {
		f.table.node.DropInfo(f.key, f.pin.Version)
	}
	f.finish(err)
	isVerified := s.sum != nil && s.offset == f.pin.Size
	if s.offset > f.first && !isVerified {
		f.table.node.VerifyLater(f.key, f.pin, f.info)
	}
}

// fetchChunks reads the chunks one after the other, for the store and for waiting readers.
func (f *ChunkFetch) fetchChunks(s *stream) error {
	defer s.close()
	if f.opened != nil {
		s.end = f.opened.Offset + f.opened.Length
		s.use(f.opened, object.SourceOrigin, f.get.sent)
		if f.first == 0 && f.lastEnd() == f.pin.Size {
			s.sum = f.info.Checksum()
		}
	} else if !f.refetch && f.table.canOpen(&f.target, f.needed) {
		return nil // nothing to fetch: the byte was stored after the reader had checked the store
	}
	f.shorten()
	if f.holds {
		if err := s.open(); err != nil {
			return err
		}
	}
	t := f.table
	for {
		t.mu.Lock()
		next := f.nextAction()
		t.mu.Unlock()
		switch next {
		case fetchNext:
			if err := f.fetchChunk(s); err != nil {
				return err
			}
		case awaitReader:
			if s.pause(); t.ctx.Err() != nil {
				return ErrClosed
			}
		case endFetch:
			return nil
		}
	}
}

// wakeBytes is how much of a chunk is read before its readers are woken.
const wakeBytes = 128 << 10

// fetchChunk reads the next chunk and stores it. If the fetch covers only some blocks of that chunk, fetchChunk reads
// only these blocks.
func (f *ChunkFetch) fetchChunk(s *stream) error {
	t := f.table
	// Send the GET before reserving memory. S3 may take long to respond, and memory that was reserved earlier would be
	// unavailable to other buckets for all that time.
	if err := s.open(); err != nil {
		return err
	}
	t.mu.Lock()
	from, to := f.next, object.ChunkEnd(f.next, f.end)
	t.mu.Unlock()
	fl, err := t.newFill(f.ctx, f.key.Bucket, from, to, f.watch.Priority.Kind() == object.KindFirst)
	if err != nil {
		return err
	}
	t.mu.Lock()
	f.filling = fl
	f.changed.raise()
	t.mu.Unlock()
	began := t.now()
	for have := 0; have < len(fl.buf); {
		n, err := s.read(fl.buf[have:min(have-have%wakeBytes+wakeBytes, len(fl.buf))])
		if err != nil {
			t.abandon(fl)
			return err
		}
		have += n
		fl.grow(n)
	}
	f.keep(fl, t.now().Sub(began), s.isDamaged)
	return nil
}

// smallBody is the largest size at which an object counts as small. The buffer of a small object is kept after the
// fetch, for the readers that wait for the object and for the hot set.
const smallBody = store.HotMax

// keep gives a complete buffer (fill) to the store, and moves the fetch past the buffer's bytes. took is how long these
// bytes took to arrive. The last buffer of a damaged object is kept only in memory, for the present readers.
func (f *ChunkFetch) keep(fl *fill, took time.Duration, isDamaged bool) {
	t := f.table
	t.mu.Lock()
	fl.purgeIndex = f.purgeIndex
	f.waits.add(took)
	t.mu.Unlock()
	var small []byte
	if f.info != nil && f.pin.Size <= smallBody && fl.to-fl.from == f.pin.Size {
		small = fl.buf
	}
	isStored := !isDamaged && f.store(fl)
	if isDamaged {
		f.endWrite(fl, ErrPurged)
	}
	if f.singleGet && isStored && fl.to == f.pin.Size {
		f.complete()
	}
	if small != nil && !isDamaged {
		t.node.KeepHot(f.key, f.info, small, f.changes)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	f.next, f.filling, f.small, f.unstored = fl.to, nil, small, !isStored
	f.changed.raise()
}
