package audit

import (
	"bytes"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/wakeup"
)

const (
	// maxPending is the size of a buffer. As many bytes again may be in the process of being written. The
	// buffer of an output with large writes has room for four of them.
	maxPending = 4 << 20
	// Wait is the longest time that Record waits for room in the buffer of a blocking output. While writes
	// fail, it does not wait.
	Wait = 100 * time.Millisecond
	// stallAfter is how long a write may take before Record no longer waits for its output.
	stallAfter = time.Second
	// closeWithin is how long Close waits for the last entries of an output that does not collect them.
	closeWithin = 4 * time.Second
	// retryAfter is the time between attempts after a failed write.
	retryAfter = time.Second
	// maxPieceBytes is the default of Output.Size. It keeps files from growing far beyond MaxBytes.
	maxPieceBytes = 64 << 10
)

// queue buffers the entries for one output, and writes them in the background.
type queue struct {
	Output
	limit        int // of pending
	log          *slog.Logger
	errors, lost *metrics.Counter

	mu      sync.Mutex
	pending []byte
	room    chan struct{} // closed when the buffer has been emptied
	failing bool
	closed  bool

	writingSince atomic.Pointer[time.Time] // nil between writes

	wake chan struct{}
	quit chan struct{}
	done chan struct{}
}

func startQueue(to Output, log *slog.Logger, errors, lost *metrics.Counter) *queue {
	if to.Size == 0 {
		to.Size = maxPieceBytes
	}
	q := &queue{
		Output: to, limit: max(maxPending, 4*to.Size), log: log, errors: errors, lost: lost,
		room: make(chan struct{}), wake: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{}),
	}
	go q.run()
	return q
}

// add adds a line to the buffer. If the buffer is full, a blocking output waits for up to Wait.
func (q *queue) add(line []byte) bool {
	var timeout <-chan time.Time
	for {
		q.mu.Lock()
		if q.closed {
			q.mu.Unlock()
			return false
		}
		if len(q.pending)+len(line) <= q.limit {
			q.pending = append(q.pending, line...)
			q.mu.Unlock()
			wakeup.Send(q.wake)
			return true
		}
		room, failing := q.room, q.failing
		q.mu.Unlock()
		if failing || !q.Blocking || q.isStalled() {
			return false
		}
		if timeout == nil {
			timer := time.NewTimer(Wait)
			defer timer.Stop()
			timeout = timer.C
		}
		select {
		case <-room:
		case <-timeout:
			return false
		}
	}
}

func (q *queue) isStalled() bool {
	since := q.writingSince.Load()
	return since != nil && time.Since(*since) >= stallAfter
}

// run writes entries until stop, and then tries once to write the rest.
func (q *queue) run() {
	defer close(q.done)
	for {
		select {
		case <-q.wake:
		case <-q.quit:
			if left, _ := q.write(q.drain()); len(left) > 0 {
				q.lost.Add(bytes.Count(left, []byte{'\n'}))
			}
			return
		}
		q.collect()
		left := q.drain()
		for len(left) > 0 {
			var err error
			left, err = q.write(left)
			q.report(err)
			if err != nil && !q.pause() {
				q.lost.Add(bytes.Count(left, []byte{'\n'}) + bytes.Count(q.drain(), []byte{'\n'}))
				return
			}
		}
	}
}

// collect waits for more entries, until there are enough for one write or the first one has waited for
// Collect.
func (q *queue) collect() {
	if q.Collect == 0 {
		return
	}
	timer := time.NewTimer(q.Collect)
	defer timer.Stop()
	for !q.isFull() {
		select {
		case <-q.wake:
		case <-timer.C:
			return
		case <-q.quit:
			return
		}
	}
}

func (q *queue) isFull() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.pending) >= q.Size
}

// drain returns the buffered lines and empties the buffer.
func (q *queue) drain() []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines := q.pending
	q.pending = nil
	close(q.room)
	q.room = make(chan struct{})
	return lines
}

// write writes lines and returns those that it could not write.
func (q *queue) write(lines []byte) (left []byte, err error) {
	for len(lines) > 0 {
		piece := lines
		if len(piece) > q.Size {
			end := bytes.LastIndexByte(piece[:q.Size], '\n') + 1
			if end == 0 { // a single longer entry
				end = bytes.IndexByte(piece, '\n') + 1
			}
			piece = piece[:end]
		}
		q.writingSince.Store(new(time.Now()))
		n, err := q.To.Write(piece)
		q.writingSince.Store(nil)
		if err != nil {
			return lines[n:], err
		}
		lines = lines[len(piece):]
	}
	return nil, nil
}

// report counts an error. It logs the first of several, and the recovery.
func (q *queue) report(err error) {
	q.mu.Lock()
	was := q.failing
	q.failing = err != nil
	q.mu.Unlock()
	if err != nil {
		q.errors.Inc()
	}
	switch {
	case err != nil && !was:
		q.log.Error("audit log: cannot write entries; buffering them, reads continue", "err", err)
	case err == nil && was:
		q.log.Warn("audit log: writing entries again", "lost", q.lost.Get())
	}
}

// pause waits before the next attempt. It returns false if the log is being closed.
func (q *queue) pause() bool {
	timer := time.NewTimer(retryAfter)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-q.quit:
		return false
	}
}

// stop lets the queue write its last entries.
func (q *queue) stop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.closed = true
		close(q.quit)
	}
}

// close waits for the last entries, and closes the output. At the deadline it leaves the output to its write.
func (q *queue) close(deadline time.Time) error {
	if q.Collect > 0 { // its last write is large, and has a timeout of its own
		<-q.done
	}
	select {
	case <-q.done:
	case <-time.After(time.Until(deadline)):
	}
	select {
	case <-q.done:
		return q.To.Close()
	default:
		q.log.Error("audit log: writing the last entries has not ended in time; they may be lost")
		return nil
	}
}
