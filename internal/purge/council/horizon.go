package council

import (
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// A member may acknowledge a write to its client although the write's purge is not complete, but only after a fixed
// wait (writerWait). The member's horizon is a log index that tells the leader how early such waits can have begun. For
// each such write, the member promises one of two things: a purge or merged mark that covers the write is committed, or
// the wait began only after the member had applied the horizon. The leader grants no lease that could outlast such a
// wait. docs/dev/purge.md has the proof.

// shortestWait is the smallest result of writerWait. It is the result for the default lease length and all shorter
// ones. Every writer waits at least this long, so a leader can rely on it whichever lease lengths the writer has seen.
const shortestWait = 13 * time.Second

// writerWait returns how long a writer waits before it acknowledges a write without a complete purge. The wait is one
// lease, plus the time that a leader normally needs to detect a lost writer.
func writerWait(lease time.Duration) time.Duration { return max(shortestWait, lease+lease*8/5) }

// uncommitted counts the writes whose purges are neither committed nor queued yet. It groups them by the index that
// this node had applied when the purge began. It is safe for concurrent use.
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

// horizon returns this node's horizon in a council: the index that the node had applied when its oldest uncommitted
// purge began, or its current applied index if there is no such purge. It returns 0 while purges are queued, because
// they may belong to writes that the node acknowledged before a restart.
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

// tickTimes records when recent ticks were proposed, so that a leader can translate a horizon into a time on its own
// clock. Every member records them, because it may become the leader. It is safe for concurrent use.
type tickTimes struct {
	mu    sync.Mutex
	ticks []timedTick
}

// timedTick translates the log index of a tick into a time. A writer that starts its wait (writerWait) after it has
// applied that index is still waiting until at least waitsEnd.
type timedTick struct {
	index    uint64
	waitsEnd time.Time
}

// lastsUntil reports whether waitsEnd is at or after end. It checks both the monotonic clock and the wall clock,
// because the monotonic clock stops while a machine is suspended.
func (t timedTick) lastsUntil(end time.Time) bool {
	return !t.waitsEnd.Before(end) && t.waitsEnd.UnixNano() >= end.UnixNano()
}

// record stores a tick. The argument after is a lower bound on the time at which the tick was proposed. record also
// drops the ticks whose waitsEnd is before that time.
func (t *tickTimes) record(index uint64, lease time.Duration, after time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ticks = slices.DeleteFunc(t.ticks, func(old timedTick) bool { return !old.lastsUntil(after) })
	t.ticks = append(t.ticks, timedTick{index, after.Add(writerWait(lease))})
}

// waitsUntil reports whether a member with the given horizon is certain to wait at least until end before it
// acknowledges a write without a complete purge.
func (t *tickTimes) waitsUntil(horizon uint64, end time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.ticks, func(k timedTick) bool { return k.index <= horizon && k.lastsUntil(end) })
}
