package council

import (
	"sync"
	"time"
)

// ownLag is a node's own record of whether it applies the log too slowly. The node reports this to each new leader. A
// new leader has no measurements yet, and would otherwise grant the node leases until it had measured the lag itself.
// ownLag is safe for concurrent use.
type ownLag struct {
	mu         sync.Mutex
	disk       lag
	lastWrite  time.Duration
	slowWrites int    // the number of consecutive slow writes
	refusedBy  string // the leader that refused this node a lease because of lag; "" once a lease is granted
}

// recordWrite records how long the node's disk took to write log entries.
func (l *ownLag) recordWrite(took time.Duration, o *Options) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disk.record(took, o)
	if l.lastWrite, l.slowWrites = took, l.slowWrites+1; took < o.Heartbeat/10 {
		l.slowWrites = 0
	}
}

// slowWrite returns the duration of the last disk write if this node's disk is too slow for a leader, and otherwise 0.
// A leader's disk delays each purge several times, so the limit is strict: the disk is too slow after ten consecutive
// writes that each take a tenth of a heartbeat.
func (l *ownLag) slowWrite() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.disk.isLagging || l.slowWrites >= 10 {
		return l.lastWrite
	}
	return 0
}

// setRefusedBy records which leader has refused this node a lease. Pass "" after a lease was granted.
func (l *ownLag) setRefusedBy(leader string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refusedBy = leader
}

func (l *ownLag) state() (hasSlowDisk bool, refusedBy string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.disk.isLagging, l.refusedBy
}
