package store

import (
	"sync/atomic"
	"time"
)

const (
	// A reader polls the page cache up to maxPolls times. The wait before the first poll is at least leastPoll, which
	// suits local NVMe, and at most longestPoll, which suits cloud volumes.
	maxPolls, leastPoll, longestPoll = 4, 10 * time.Microsecond, time.Millisecond
	// maxPollers limits how many threads sleep in a poller at once.
	maxPollers = 64
)

// poller waits for pages that the kernel is already reading, by polling the page cache. Unlike a blocking read, polling
// cannot hang. On a fast disk, polling is also cheaper than a read in another goroutine (see runner), which costs two
// thread switches. A poller is safe for concurrent use.
type poller struct {
	// wait is the delay before the first poll, in nanoseconds. It adapts so that four of five first polls succeed.
	wait    atomic.Int64
	waiting atomic.Int32
}

// read fills p by polling the page cache. Call it after readFromPageCache has failed, because that call makes the
// kernel start reading the pages. read returns false if the pages have not arrived after maxPolls polls.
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
