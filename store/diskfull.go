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
	// gaveUp is true from the eviction of a segment on a full disk until the next call of keptRoom.
	gaveUp bool
}

// record stores the time and the reason of a failed write. It returns true if the disk counted as working until this
// call.
func (f *fullness) record(now time.Time, reason error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	news := f.reason == nil
	f.reason, f.until = reason, now.Add(retryAfter)
	return news
}

// is reports whether writes to the disk are paused: the disk is full or failing, and it is too early for a retry.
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
// true once, it returns false until keptRoom is called.
//
// The eviction keeps the cache working if the configured capacity is larger than the disk. Only one eviction is allowed
// at a time, because another program may take all the space that is freed, and the store would then go on until it had
// evicted everything.
func (f *fullness) mayGiveUpSegment(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	may := !f.gaveUp
	f.gaveUp, f.until = true, now.Add(retryAfter)
	return may
}

// keptRoom records that the space which an eviction freed on a full disk was not taken by another program. Either a new
// segment got the space, or the space was still free a while later. After this call, mayGiveUpSegment allows another
// eviction.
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
