package store

import (
	"sync/atomic"
	"time"
)

const (
	// A reader looks for its pages up to maxPolls times. The first wait lies between these two, which suit local NVMe
	// and a cloud's volumes.
	maxPolls, leastPoll, longestPoll = 4, 10 * time.Microsecond, time.Millisecond
	// maxPollers limits the threads that sleep.
	maxPollers = 64
)

// poller waits for pages that the kernel is already reading. Unlike a read, that cannot hang, and it spares a fast disk
// the two changes of thread that a runner costs. It is safe for concurrent use.
type poller struct {
	// wait is the time before the first look, in nanoseconds. It settles where four of five reads are complete.
	wait    atomic.Int64
	waiting atomic.Int32
}

// read repeats a readFromPageCache that has failed, and so has started the disk's read. It gives up after a moment.
func (w *poller) read(fd uintptr, p []byte, off int64) bool {
	defer w.waiting.Add(-1)
	if w.waiting.Add(1) > maxPollers || !inPageCache(fd, off, int64(len(p))) {
		return false
	}
	wait := min(max(time.Duration(w.wait.Load()), leastPoll), longestPoll)
	sleepThread(wait)
	if readFromPageCache(fd, p, off) {
		w.wait.Store(int64(wait - wait/32))
		return true
	}
	w.wait.Store(int64(wait + wait/8))
	for range maxPolls - 1 {
		sleepThread(wait / 2)
		if readFromPageCache(fd, p, off) {
			return true
		}
	}
	return false
}
