package council

import "time"

// holder identifies one process of a member. The raft id is not enough, because a member keeps it across a restart, and
// messages from its earlier process may still arrive.
type holder struct {
	member  string // raft id
	process string // a random id of the process
}

// holding is a leader's record of the lease of one process.
type holding struct {
	requests int       // the number of the process's lease requests that are in progress
	granted  time.Time // when the process was last granted a lease; zero if it never was
	released bool      // true once the process has given up its lease for good
}

// grants is the leader's record of which members may hold a lease. Each election starts a new record. leadership.mu
// guards it.
type grants struct {
	// inherited is the latest time at which a member can have requested a lease that an earlier leader granted.
	inherited time.Time
	members   map[string]*memberGrants // by raft id
}

type memberGrants struct {
	processes map[string]*holding
	// hasNoInherited is set once the member is known to hold no lease from an earlier leader.
	hasNoInherited bool
}

// member returns the record of a member, and creates it if there is none.
func (g *grants) member(id string) *memberGrants {
	if g.members[id] == nil {
		g.members[id] = &memberGrants{processes: make(map[string]*holding)}
	}
	return g.members[id]
}

// of returns the record of a process, and creates it if there is none.
func (g *grants) of(h holder) *holding {
	m := g.member(h.member)
	if m.processes[h.process] == nil {
		m.processes[h.process] = new(holding)
	}
	return m.processes[h.process]
}

// release records that a process holds no lease, and will not use any lease that it is granted later. release also
// records that the member holds no lease from an earlier leader. Any such lease belonged either to this process, or to
// an earlier process of the member that has ended.
func (g *grants) release(h holder) {
	g.of(h).released = true
	g.member(h.member).hasNoInherited = true
}

// dropEnded deletes the records of a member's processes whose leases have ended, so that records do not pile up with
// each restart. It keeps the record of the process h, which must exist.
func (g *grants) dropEnded(h holder, now time.Time, largest time.Duration) {
	m := g.members[h.member]
	for process, l := range m.processes {
		if process != h.process && l.requests == 0 && leaseLeft(l.granted, now, largest) == 0 {
			delete(m.processes, process)
		}
	}
}

// remaining returns how much longer a member may hold a lease. Each lease is based on a tick (a log entry), and
// remaining considers only the ticks that are already in the log. A lease from a later tick does not matter, because it
// starts only after the member has applied all current entries. The result includes a margin, so it is valid on every
// node's clock.
func (g *grants) remaining(id string, now time.Time, largest time.Duration) time.Duration {
	m := g.members[id]
	var left time.Duration
	if m == nil || !m.hasNoInherited {
		left = leaseLeft(g.inherited, now, largest)
	}
	if m == nil {
		return left
	}
	for _, l := range m.processes {
		switch {
		case l.released:
		case l.requests > 0:
			return margin(largest)
		default:
			left = max(left, leaseLeft(l.granted, now, largest))
		}
	}
	return left
}

// leaseLeft returns how much longer a lease may last that was requested before the time in the argument since. The
// argument largest is the longest lease length.
func leaseLeft(since, now time.Time, largest time.Duration) time.Duration {
	passed := max(0, now.Sub(since))
	return max(0, margin(largest)-passed)
}
