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
	gaveUp bool      // a segment was evicted to free disk space, and keptRoom has not been called since
}

// record stores the time and the reason of a failed write. It reports whether the failure is new.
func (f *fullness) record(now time.Time, reason error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	news := f.reason == nil
	f.reason, f.until = reason, now.Add(retryAfter)
	return news
}

// is reports whether the disk is full or failing, and the time for a retry has not come yet.
func (f *fullness) is(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reason != nil && now.Before(f.until)
}

// err returns the error of the last attempt to write to the disk, or nil if that attempt succeeded.
func (f *fullness) err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reason
}

// mayGiveUpSegment reports whether the store may evict a segment to free space on a full disk. After it has returned
// true once, it returns false until keptRoom is called. Evicting keeps the cache working if the configured capacity is
// larger than the disk. Allowing only one eviction keeps the store from evicting everything if another program takes
// all the freed space.
func (f *fullness) mayGiveUpSegment(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	may := !f.gaveUp
	f.gaveUp, f.until = true, now.Add(retryAfter)
	return may
}

// keptRoom records that no other program took the space that an eviction freed on a full disk: a new segment got the
// space, or the space was still free a while later. mayGiveUpSegment then allows another eviction.
func (f *fullness) keptRoom() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gaveUp = false
}

// isProbeDue reports whether it is time to test the disk for free space. A test is due once retryAfter has passed since
// a write failed, or since a segment was evicted because the disk was full.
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
