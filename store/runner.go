package store

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// slowAfter is how long a caller waits for a disk operation before it treats the disk as hanging.
const slowAfter = 3 * time.Second

var errSlow = errors.New("an operation has not ended in time")

// runner runs operations on a disk that may hang. A system call cannot be cancelled, so each operation runs in its own
// goroutine, which the caller abandons after a timeout. Nothing waits for an abandoned goroutine. A runner is safe for
// concurrent use.
type runner struct {
	now   func() time.Time
	after func(time.Duration) <-chan time.Time
	slots chan struct{} // a semaphore that limits concurrent operations, and so the threads that can block
	// late receives the result of each abandoned operation, once the operation has ended. It may be nil.
	late func(error)

	overdue atomic.Int64 // the number of abandoned operations that are still running

	mu           sync.Mutex // guards hangingSince, and serialises changes to overdue
	hangingSince time.Time  // when overdue last rose from 0; valid only while overdue is positive
}

// within runs op and returns its result. The error is errSlow if op takes longer than patience, or if an earlier
// operation still hangs. op may still be running after within has returned errSlow, so op must not use memory that the
// caller reuses.
func within[T any](r *runner, patience time.Duration, op func() (T, error)) (T, error) {
	var result, none T
	if r.overdue.Load() > 0 {
		return none, errSlow
	}
	done := r.start(func() (err error) {
		result, err = op()
		return err
	})
	select {
	case err := <-done:
		return result, err
	case <-r.after(patience):
	}
	r.countOverdue(1)
	go func() {
		err := <-done
		if file, ok := any(result).(io.Closer); ok && err == nil {
			err = file.Close()
		}
		if r.late != nil {
			r.late(err)
		}
		r.countOverdue(-1)
	}()
	return none, errSlow
}

// start runs op in a new goroutine, which first waits until the limit on concurrent operations (r.slots) allows it.
func (r *runner) start(op func() error) <-chan error {
	done := make(chan error, 1)
	go func() {
		r.slots <- struct{}{}
		defer func() { <-r.slots }()
		done <- op()
	}()
	return done
}

func (r *runner) countOverdue(change int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.overdue.Add(change) == 1 && change > 0 {
		r.hangingSince = r.now()
	}
}

// hasHungFor reports whether the disk has been hanging without a break for at least d. The disk counts as hanging while
// any operation that has timed out is still running.
func (r *runner) hasHungFor(d time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.overdue.Load() > 0 && r.now().Sub(r.hangingSince) >= d
}

// pieceBytes is the largest number of bytes that one operation of a runner reads or writes.
const pieceBytes = 256 << 10

// pieces is the pool of buffers for the operations of a runner. An abandoned operation must not use its caller's
// buffer, which may by then hold the bytes of another object. After an error a buffer is not returned to the pool,
// because an abandoned operation may still be using it.
var pieces = sync.Pool{New: func() any { return new([pieceBytes]byte) }}

// readInPieces reads like file.ReadAt, but through pooled buffers, so that a read can safely be abandoned. For each
// buffer, readInPieces calls the callback run, and passes it a function that fills the buffer. The callback may stop
// waiting for that function after a timeout.
func readInPieces(
	file io.ReaderAt, p []byte, off int64, run func(func() (int, error)) (int, error),
) (done int, _ error) {
	for done < len(p) {
		piece, want, at := pieces.Get().(*[pieceBytes]byte), min(len(p)-done, pieceBytes), off+int64(done)
		n, err := run(func() (int, error) {
			n, err := file.ReadAt(piece[:want], at)
			if errors.Is(err, io.EOF) {
				return n, nil
			}
			return n, err
		})
		if err != nil {
			return done, err
		}
		done += copy(p[done:], piece[:n])
		pieces.Put(piece)
		if n < want {
			return done, io.EOF
		}
	}
	return done, nil
}
