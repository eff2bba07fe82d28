package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/wakeup"
	"rookery/internal/object"
)

// ErrHung is wrapped in an ErrFull while a disk write hangs. The store accepts data again when the write returns.
var ErrHung = fmt.Errorf("a write has not ended for %v", slowAfter)

// errBehind is the reason for refusing an info while the disks are too slow.
var errBehind = errors.New("too many writes wait for the disk")

// lookEvery is how often a caller that waits for a write checks whether it should give up.
const lookEvery = 100 * time.Millisecond

// backlog runs the store's writes in background goroutines, so that a hanging system call never blocks a caller. It
// never abandons a write. Its queues have no limit, so callers must limit how much they add. It is safe for concurrent
// use.
type backlog struct {
	pace *pace
	// queues holds the write queues, each of which runs its jobs in order. The first queue takes all infos and small
	// objects. There is one more queue for each additional parallel write stream (see lanes). The chunks of large
	// objects are spread over all queues.
	queues  []writeQueue
	workers sync.WaitGroup
	closed  atomic.Int64 // the value of pace.now when close was called; 0 until then
}

// writeQueue holds the jobs that one goroutine of the backlog runs.
type writeQueue struct {
	wake  chan struct{} // signalled when jobs or isClosed may have changed
	began atomic.Int64  // the value of pace.now when the running job began; 0 if no job is running

	mu       sync.Mutex
	jobs     []func()
	group    openGroup // the writes that follow the jobs
	isClosed bool
}

func newBacklog(p *pace, lanes int, writeGroup func([]member)) *backlog {
	b := &backlog{pace: p, queues: make([]writeQueue, 1+lanes)}
	for i := range b.queues {
		q := &b.queues[i]
		q.wake, q.group.write = make(chan struct{}, 1), writeGroup
		b.workers.Go(func() { b.run(q) })
	}
	return b
}

// add adds a job to the first queue, which is the queue for infos and small objects.
func (b *backlog) add(job func()) { b.queues[0].add(job) }

// join adds the write of an info or of a small object's bytes to the first queue. n is the size of its record.
func (b *backlog) join(m member, n int64) { b.queues[0].join(m, n) }

// addWrite queues the write of a chunk. All writes of the same index entry go to the same queue.
func (b *backlog) addWrite(w *Write) {
	if w.h.size <= HotMax {
		b.join(w, w.h.recordBytes())
		return
	}
	n := binary.LittleEndian.Uint64(w.hash[8:]) + uint64(object.ChunkOf(offsetOf(w.h.chunk)))
	b.queues[n%uint64(len(b.queues))].add(func() { w.of.inserter.putGroup([]member{w}) })
}

func (q *writeQueue) add(job func()) {
	q.mu.Lock()
	q.completeGroup()
	q.jobs = append(q.jobs, job)
	q.mu.Unlock()
	wakeup.Send(q.wake)
}

// run runs a queue's jobs until it is closed and empty.
func (b *backlog) run(q *writeQueue) {
	var jobs []func()
	for {
		q.mu.Lock()
		jobs, q.jobs = q.jobs, jobs[:0]
		isClosed := q.isClosed
		q.mu.Unlock()
		for i, job := range jobs {
			q.began.Store(int64(b.pace.now()))
			job()
			jobs[i] = nil
		}
		q.began.Store(0)
		if len(jobs) > 0 {
			continue
		}
		if isClosed {
			return
		}
		<-q.wake
	}
}

// isHung reports whether the disk seems to hang: a job has been running for at least slowAfter, and no record was
// written during the last slowAfter. A job that waits for an eviction on a slow disk does not count as hung, because
// the eviction keeps writing records (the copies that it makes). isHung returns false if b is nil.
func (b *backlog) isHung() bool {
	for i := 0; b != nil && i < len(b.queues); i++ {
		began := b.queues[i].began.Load()
		if began != 0 && b.pace.now()-time.Duration(max(began, b.pace.progress.Load())) >= slowAfter {
			return true
		}
	}
	return false
}

// await waits until the channel done is closed, and then returns true. It returns false as soon as giveUp returns true.
func await(done <-chan struct{}, giveUp func() bool) bool {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for !giveUp() {
		select {
		case <-done:
			return true
		case <-ticker.C:
		}
	}
	return false
}

// flush waits until the jobs that were added before the call have run, or until giveUp returns true.
func (b *backlog) flush(giveUp func() bool) {
	for i := 0; b != nil && i < len(b.queues); i++ {
		done := make(chan struct{})
		b.queues[i].add(func() { close(done) })
		await(done, giveUp)
	}
}

// isLate reports whether close was called at least slowAfter ago. From that time on, queued records are dropped instead
// of written.
func (b *backlog) isLate() bool {
	closed := b.closed.Load()
	return closed != 0 && b.pace.now()-time.Duration(closed) >= slowAfter
}

// close waits for all jobs, and ends the goroutines.
func (b *backlog) close() {
	if b == nil {
		return
	}
	b.closed.Store(int64(b.pace.now()))
	for i := range b.queues {
		q := &b.queues[i]
		q.mu.Lock()
		q.completeGroup()
		q.isClosed = true
		q.mu.Unlock()
		wakeup.Send(q.wake)
	}
	b.workers.Wait()
}
