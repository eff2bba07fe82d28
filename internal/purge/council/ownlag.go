package council

import (
	"sync"
	"time"
)

// ownLag is what a node knows of its own lag. It tells each new leader, which would otherwise grant it leases until it
// has measured the same. It is safe for concurrent use.
type ownLag struct {
	mu         sync.Mutex
	disk       lag
	lastWrite  time.Duration
	slowWrites int    // in a row
	refusedBy  string // the leader that has refused the last answered request, or ""
}

// recordWrite counts the time that the node's disk took for some entries.
func (l *ownLag) recordWrite(took time.Duration, o *Options) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disk.record(took, o)
	if l.lastWrite, l.slowWrites = took, l.slowWrites+1; took < o.Heartbeat/10 {
		l.slowWrites = 0
	}
}

// slowWrite returns how long the last write took if the disk is too slow for a leader, and otherwise 0. A leader's disk
// delays each purge several times, so ten writes in a row of a tenth of a heartbeat are enough.
func (l *ownLag) slowWrite() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.disk.isLagging || l.slowWrites >= 10 {
		return l.lastWrite
	}
	return 0
}

// setRefusedBy records which leader has refused a lease; "" after a grant.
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
