package council

import (
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// A member may acknowledge a write to its client although the write's purge is not complete, but only after a fixed
// wait (writerWait). The leader grants no lease that could outlast such a wait, so it must know how early the waits can
// have begun. Each member therefore reports a log index, called its horizon. With the horizon, the member promises one
// of two things for each such write. Either the log already has a committed entry that purges the written objects or
// marks their bucket for revalidation, or the wait began only after the member had applied the log up to the horizon.
// docs/dev/purge.md has the proof.

// shortestWait is the smallest result of writerWait, and applies to leases of the default length or shorter. Every
// writing node waits at least this long, so a leader can rely on this wait without knowing which lease lengths that
// node has seen.
const shortestWait = 13 * time.Second

// writerWait returns how long a node waits before it acknowledges a client's write whose purge is not complete. The
// wait is one lease, plus the time that a leader normally needs to detect that a writing node has lost its lease.
func writerWait(lease time.Duration) time.Duration { return max(shortestWait, lease+lease*8/5) }

// uncommitted counts the writes whose purges are neither committed nor queued yet. It groups the writes by the log
// index that this node had applied when each purge began. It is safe for concurrent use.
type uncommitted struct {
	state *purge.State
	queue *queue

	mu      sync.Mutex
	byIndex map[object.PurgeIndex]int
}

// add counts one purge as uncommitted until the caller calls the returned function.
func (u *uncommitted) add() (remove func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	index := u.state.PurgeIndex()
	u.byIndex[index]++
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		if u.byIndex[index]--; u.byIndex[index] == 0 {
			delete(u.byIndex, index)
		}
	}
}

// horizon returns the log index that this node reports to the leader as its horizon. That is the index that the node
// had applied when its oldest uncommitted purge began. If no purge is uncommitted, it is the current applied index.
// While purges are queued on the disk, the result is 0, because those purges may belong to writes that the node
// acknowledged before a restart.
func (u *uncommitted) horizon(council [16]byte) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	applied := u.state.PurgeIndex()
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

// tickTimes records when recent ticks were proposed, so that a leader can translate a log index (a member's horizon)
// into a time on its own clock. Every member records these times, because any member may become the leader. It is safe
// for concurrent use.
type tickTimes struct {
	mu    sync.Mutex
	ticks []timedTick
}

// timedTick translates the log index of a tick into a time. If a node applies that index and later begins the wait for
// a write (see writerWait), the wait ends no earlier than waitsEnd.
type timedTick struct {
	index    uint64
	waitsEnd time.Time
}

// lastsUntil reports whether t.waitsEnd is no earlier than the given time. It checks both the monotonic clock and the
// wall clock, because the monotonic clock stops while a machine is suspended.
func (t timedTick) lastsUntil(end time.Time) bool {
	return !t.waitsEnd.Before(end) && t.waitsEnd.UnixNano() >= end.UnixNano()
}

// record stores the time of a tick. The argument after is a lower bound on the time at which the tick was proposed.
// record also drops the older ticks whose waitsEnd had already passed at that time.
func (t *tickTimes) record(index uint64, lease time.Duration, after time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ticks = slices.DeleteFunc(t.ticks, func(old timedTick) bool { return !old.lastsUntil(after) })
	t.ticks = append(t.ticks, timedTick{index, after.Add(writerWait(lease))})
}

// waitsUntil reports whether a member with the given horizon (a log index) is certain to wait at least until the time
// end, before it acknowledges any write whose purge is not complete.
func (t *tickTimes) waitsUntil(horizon uint64, end time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.ticks, func(k timedTick) bool { return k.index <= horizon && k.lastsUntil(end) })
}
