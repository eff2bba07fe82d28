package council

import "time"

// holder identifies one process of a member. The raft id is not enough, because a member keeps it across a restart, and
// messages from its earlier process may still arrive.
type holder struct {
	member  string // raft id
	process string // "" for nodes that run 0.2.0, which never release a lease
}

// holding is a leader's record of the lease of one process.
type holding struct {
	requests int       // lease requests in progress
	granted  time.Time // the last grant; zero if there was none
	released bool      // the process has given up its lease for good
}

// grants records which members may hold a lease, during one leadership. The leadership's mu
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

// release records that a process holds no lease, and will not use any that it is granted later. The member then holds
// no lease from an earlier leader either, because such a lease belonged to this process or to one that ended before it.
func (g *grants) release(h holder) {
	g.of(h).released = true
	g.member(h.member).hasNoInherited = true
}

// dropEnded deletes the records of the member's other processes once their leases have ended, so that records do not
// pile up with each restart. The record of h must exist.
func (g *grants) dropEnded(h holder, now time.Time, largest time.Duration) {
	m := g.members[h.member]
	for process, l := range m.processes {
		if process != h.process && l.requests == 0 && leaseLeft(l.granted, now, largest) == 0 {
			delete(m.processes, process)
		}
	}
}

// remaining returns how much longer a member may hold a lease. It considers only the leases whose ticks are already in
// the log, because a lease from a later tick starts only after the member has applied all current entries. The duration
// includes a margin, so it is valid on every node's clock.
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

// leaseLeft returns how much longer a lease may last if it was requested before since. largest is the longest lease.
func leaseLeft(since, now time.Time, largest time.Duration) time.Duration {
	passed := max(0, now.Sub(since))
	return max(0, margin(largest)-passed)
}
