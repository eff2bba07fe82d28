package flight

import (
	"context"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node/internal/timing"
)

// fill is the buffer for a chunk, or some blocks of a chunk, that is being fetched. Readers copy from the buffer while
// it grows. The buffer is freed as soon as its bytes are stored. A slower reader then continues from the store, and
// holds no memory.
type fill struct {
	bucket     string            // the bucket that is charged for the memory; "" once the fetch has moved on
	from, to   int64             // the object's byte range [from, to) that the buffer is for
	purgeIndex object.PurgeIndex // the fetch's position in the purge log; set when the buffer is complete
	version    versionKey        // the fields version and added are set only if the bytes could not be stored
	added      time.Time
	write      writeState

	mu      sync.Mutex
	buf     []byte // has the length to-from; nil once the buffer is freed
	n       int    // the number of bytes that have arrived
	err     error
	changed signal
}

// has reports whether the byte at offset in the object belongs to the fill.
func (fl *fill) has(offset int64) bool { return fl.from <= offset && offset < fl.to }

// newFill allocates the buffer for the bytes [from, to). It reserves all of the buffer's memory at once, so that no
// fetch waits for more memory while it holds some. isUrgent means that the response to a client cannot begin without
// this buffer. An urgent buffer gets its memory before the buffers for responses that have already begun, because
// hundreds of those may be waiting too.
func (t *Table) newFill(ctx context.Context, bucket string, from, to int64, isUrgent bool) (*fill, error) {
	length := to - from
	if err := t.budget.acquire(ctx, bucket, length, isUrgent); err != nil {
		return nil, ErrClosed
	}
	if length < object.ChunkBytes/2 {
		return &fill{bucket: bucket, from: from, to: to, buf: make([]byte, length)}, nil
	}
	buf, ok := t.buffers.Get().(*[object.ChunkBytes]byte)
	if !ok {
		buf = new([object.ChunkBytes]byte)
	}
	return &fill{bucket: bucket, from: from, to: to, buf: buf[:length]}, nil
}

// Buffer returns a buffer for a chunk that another node sends. It waits until the memory is available. The caller calls
// free when it no longer uses the buffer.
func (t *Table) Buffer(ctx context.Context, bucket string, length int) (buf []byte, free func(), err error) {
	fl, err := t.newFill(ctx, bucket, 0, int64(length), false)
	if err != nil {
		return nil, nil, err
	}
	return fl.buf, func() { t.free(fl) }, nil
}

// Reserve reserves memory for bytes that do not come from S3, if at least half of the budget is free. The caller calls
// free when it no longer uses the bytes.
func (t *Table) Reserve(bucket string, bytes int64) (free func(), ok bool) {
	if !t.budget.HalfFree() || !t.budget.Extend(bucket, bytes) {
		return nil, false
	}
	return func() { t.budget.Release(bucket, bytes) }, true
}

// free gives the fill's buffer back to the budget and the pool.
func (t *Table) free(fl *fill) {
	buf := fl.release()
	t.budget.Release(fl.bucket, int64(len(buf)))
	if cap(buf) >= object.ChunkBytes {
		t.buffers.Put((*[object.ChunkBytes]byte)(buf[:object.ChunkBytes]))
	}
}

// abandon releases the memory budget of a buffer (fill) whose download has failed. Readers may still copy the bytes
// that have arrived, so the buffer is not returned to the pool.
func (t *Table) abandon(fl *fill) { t.budget.Release(fl.bucket, int64(len(fl.buf))) }

// grow records that n more bytes have arrived in the buffer, and wakes the readers.
func (fl *fill) grow(n int) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	fl.n += n
	fl.changed.raise()
}

// fail ends the fill before it is complete.
func (fl *fill) fail(err error) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.err == nil {
		fl.err = err
	}
	fl.changed.raise()
}

// release detaches the buffer from the fill, so that readers can no longer use it, and returns the buffer to the
// caller.
func (fl *fill) release() []byte {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	buf := fl.buf
	fl.buf = nil
	fl.changed.raise()
	return buf
}

func (fl *fill) isFreed() bool {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	return fl.buf == nil
}

// read waits until the byte at offset off has arrived, and copies the available bytes from off onwards to p. p may be
// empty. The return value freed means that the buffer is gone, and the reader must look for the chunk again.
func (fl *fill) read(ctx context.Context, p []byte, off int) (n int, freed bool, err error) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	for {
		switch {
		case fl.buf == nil:
			return 0, true, nil
		case off < fl.n:
			return copy(p, fl.buf[off:fl.n]), false, nil
		case fl.err != nil:
			return 0, false, fl.err
		}
		if err := fl.changed.await(ctx, &fl.mu); err != nil {
			return 0, false, err
		}
	}
}

// signal wakes the goroutines that wait for a change. It is guarded by the same mutex as the state that changes.
type signal struct{ wake chan struct{} } // wake is nil while no goroutine waits

func (s *signal) raise() {
	if s.wake != nil {
		close(s.wake)
		s.wake = nil
	}
}

// next returns a channel that the next change closes.
func (s *signal) next() <-chan struct{} {
	if s.wake == nil {
		s.wake = make(chan struct{})
	}
	return s.wake
}

// await unlocks mu, waits for the next change or for the end of ctx, and locks mu again.
func (s *signal) await(ctx context.Context, mu *sync.Mutex) error {
	wake := s.next()
	mu.Unlock()
	defer mu.Lock()
	select {
	case <-wake:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// unstored keeps the latest chunk buffers (fills) that the store could not write, so that readers that are a little
// behind do not have to fetch these bytes again. Table.mu guards it.
type unstored struct {
	max, bytes int64
	fills      []*fill // ordered from the oldest to the newest
	// expiry frees the oldest fill when it expires, even on an idle node. It is nil until the first fill is added.
	expiry *time.Timer
}

// newUnstored sets the memory limit for buffers that could not be stored. The limit is a quarter of fetchBytes. If a
// quarter is less than one chunk, the limit is raised to one chunk, but to no more than half of fetchBytes. One chunk
// should fit, because a chunk that does not fit is freed as soon as it is complete, and its readers would fetch it
// again and again.
func newUnstored(fetchBytes int64) unstored {
	return unstored{max: max(fetchBytes/4, min(fetchBytes/2, object.ChunkBytes))}
}

func (u *unstored) add(v versionKey, fl *fill, now time.Time) {
	fl.version, fl.added = v, now
	u.fills, u.bytes = append(u.fills, fl), u.bytes+int64(fl.n)
}

// get returns a kept buffer that has the byte at offset, or nil. It skips buffers that the purge identified by mark has
// invalidated.
func (u *unstored) get(v versionKey, offset int64, mark object.PurgeIndex) *fill {
	for _, fl := range u.fills {
		if fl.version == v && fl.has(offset) && !purge.DeadUnder(fl.purgeIndex, mark) {
			return fl
		}
	}
	return nil
}

// unstoredChunk locks mu and calls unstored.get.
func (t *Table) unstoredChunk(v versionKey, offset int64, mark object.PurgeIndex) *fill {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.unstored.get(v, offset, mark)
}

// trimUnstored frees the fills that exceed the size limit or have expired. Once the table is closed, it frees all
// fills. The caller holds mu.
func (t *Table) trimUnstored() {
	u := &t.unstored
	if u.expiry != nil {
		u.expiry.Stop()
	}
	for ; len(u.fills) > 0; u.fills = u.fills[1:] {
		if left := timing.UnstoredFor - t.now().Sub(u.fills[0].added); left > 0 && u.bytes <= u.max && !t.closed {
			u.expiry = time.AfterFunc(left, t.expireUnstored)
			return
		}
		u.bytes -= int64(u.fills[0].n)
		t.free(u.fills[0])
	}
}

func (t *Table) expireUnstored() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trimUnstored()
}
