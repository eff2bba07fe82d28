package store

import (
	"sync"
	"time"
)

// fullness records that the home disk is full or failing, and when to try it again. It is safe for concurrent use.
type fullness struct {
	mu     sync.Mutex
	reason error
	until  time.Time // when to try the disk again
	gaveUp bool      // a segment was evicted, and its room has not stayed with the store
}

// record stores the time and the reason of a failed write. It reports whether the failure is new.
func (f *fullness) record(now time.Time, reason error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	news := f.reason == nil
	f.reason, f.until = reason, now.Add(retryAfter)
	return news
}

// is reports whether the disk is full or failing and it is too early to try it again.
func (f *fullness) is(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reason != nil && now.Before(f.until)
}

// err returns why the disk accepted no data at the last attempt, or nil.
func (f *fullness) err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reason
}

// mayGiveUpSegment reports whether the store may evict a segment to free space on a full disk. After it has returned
// true, it returns false until keptRoom is called. So a capacity that is larger than the disk still gives a working
// cache, but if another program takes all room at once, the store does not evict everything.
func (f *fullness) mayGiveUpSegment(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	may := !f.gaveUp
	f.gaveUp, f.until = true, now.Add(retryAfter)
	return may
}

// keptRoom records that the room of the evicted segment went to a new one, or was still free a while later.
func (f *fullness) keptRoom() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gaveUp = false
}

// isProbeDue reports whether it is time to find out if the disk has room: after a failure, or after a segment was given
// up.
func (f *fullness) isProbeDue(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return (f.reason != nil || f.gaveUp) && !now.Before(f.until)
}

// clear records that the disk works again.
func (f *fullness) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reason = nil
}
