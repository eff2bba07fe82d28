package council

import (
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// A member's horizon is an index of the log. It promises this about each write that the member acknowledges without a
// complete purge: either a purge or merged mark for it is committed, or the member began to wait for the purge after it
// had applied that index. A leader grants no lease that could outlast such a wait. docs/dev/purge.md has the proof.

// shortestWait is the writerWait of the default lease, and of all shorter ones. A leader can rely on it even if it does
// not know which leases a writer has seen.
const shortestWait = 13 * time.Second

// writerWait returns how long a writer with this lease waits before it acknowledges a write without a complete purge.
// It is one lease, plus the time in which a leader normally finds a lost writer.
func writerWait(lease time.Duration) time.Duration { return max(shortestWait, lease+lease*8/5) }

// uncommitted counts the purges of writes that are neither committed nor queued, by the index that this node had
// applied when they began. Safe for concurrent use.
type uncommitted struct {
	state *purge.State
	queue *queue

	mu      sync.Mutex
	byIndex map[object.PurgeIndex]int
}

// add counts a purge until remove is called.
func (u *uncommitted) add() (remove func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	index := u.state.Note()
	u.byIndex[index]++
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		if u.byIndex[index]--; u.byIndex[index] == 0 {
			delete(u.byIndex, index)
		}
	}
}

// horizon returns this node's horizon in a council. It is 0 while purges are queued, because these may belong to writes
// that an earlier process has acknowledged.
func (u *uncommitted) horizon(council [16]byte) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	applied := u.state.Note()
	if applied.Council != council || u.queue.count() > 0 {
		return 0
	}
	oldest := applied.Applied
	for index := range u.byIndex {
		if index.Council == council {
			oldest = min(oldest, index.Applied)
		}
	}
	return oldest
}

// tickTimes translates horizons into times on this node's clock. Every member keeps them, because it may become the
// leader. Safe for concurrent use.
type tickTimes struct {
	mu    sync.Mutex
	ticks []timedTick
}

// timedTick says that no wait ends before a time if it began after the tick was applied.
type timedTick struct {
	index    uint64
	waitsEnd time.Time
}

// lastsUntil compares by the monotonic clock and by the wall clock, because the former stops while a machine sleeps.
func (t timedTick) lastsUntil(end time.Time) bool {
	return !t.waitsEnd.Before(end) && t.waitsEnd.UnixNano() >= end.UnixNano()
}

// record stores a tick that was proposed after a time.
func (t *tickTimes) record(index uint64, lease time.Duration, after time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ticks = slices.DeleteFunc(t.ticks, func(old timedTick) bool { return !old.lastsUntil(after) })
	t.ticks = append(t.ticks, timedTick{index, after.Add(writerWait(lease))})
}

// waitsUntil reports whether a member with this horizon is known to wait at least until end.
func (t *tickTimes) waitsUntil(horizon uint64, end time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.ticks, func(k timedTick) bool { return k.index <= horizon && k.lastsUntil(end) })
}
