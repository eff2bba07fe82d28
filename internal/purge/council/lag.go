package council

import (
	"errors"
	"time"
)

// This file detects the members that delay purges, usually because of a slow disk. Every purge waits for such a member
// as long as the member has a lease, so the leader stops granting it leases. Without a lease, the member revalidates
// its hits with S3, and accepts no writes.

var errLagging = errors.New("the member applies the log too slowly")

// purgesMatterFor is how long after the latest purge the leader refuses leases to lagging members. While there are no
// purges, a lagging member delays nothing.
const purgesMatterFor = 10 * time.Minute

// lagAfter is how long a member may take to apply a log entry before the entry counts as late. Network round trips are
// not counted.
func (o *Options) lagAfter() time.Duration { return o.Heartbeat / 2 }

// lag measures whether a member keeps up with the log. When the member applies an entry late, the time that it took is
// added to a running total, the debt. Each timely entry reduces the debt a little. A member starts to count as lagging
// when its debt is high, and stops when the debt is zero. So a single pause does not make a member count as lagging,
// and a lagging member needs six timely entries to recover.
type lag struct {
	process   string       // the id of the member's process; a restart changes it, which resets the debt
	tick      confirmation // the index and commit time of the tick that is being measured; zero if there is none
	debt      time.Duration
	isLagging bool
}

// record updates the debt with the time that the member took for one entry.
func (l *lag) record(took time.Duration, o *Options) {
	step := o.lagAfter()
	if took > step {
		l.debt = min(l.debt+min(took, 5*step), 6*step)
	} else {
		l.debt = max(l.debt-step, 0)
	}
	l.isLagging = l.debt > 5*step || l.isLagging && l.debt > 0
}

// measured returns how long the member has taken so far to confirm the tick that is being measured. It subtracts three
// round trips, so that network distance alone does not make a member late. Sending the entry and announcing its commit
// need at most that many round trips.
func (m *contact) measured(now time.Time) time.Duration {
	return now.Sub(m.lag.tick.at) - 3*m.roundTrip
}

// endMeasurement stops timing the member's confirmation of a tick, and records the elapsed time in m.lag. It does
// nothing if no tick is being timed.
func (m *contact) endMeasurement(now time.Time, o *Options) {
	if m.lag.tick.number != 0 {
		m.lag.record(m.measured(now), o)
		m.lag.tick = confirmation{}
	}
}

// measure starts to time how long a member takes to confirm a tick (a log entry) that was just committed for the
// member's lease request. Only such ticks are timed. A member that is down or cut off requests no leases, and therefore
// does not count as lagging.
func (c *contacts) measure(id string, tick uint64, o *Options) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch m := c.of(id); {
	case m.lag.tick.number != 0:
	case m.confirmed.number >= tick:
		m.lag.record(0, o)
	default:
		m.lag.tick = confirmation{tick, c.now()}
	}
}

// recordRequest records that a member has requested a lease. If the tick of the member's earlier request is still
// unconfirmed after lagAfter, that tick counts as late. If saysItLags is true, the member itself has reported that it
// lags, and is marked as lagging without a measurement.
func (c *contacts) recordRequest(h holder, saysItLags bool, o *Options) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.of(h.member)
	if m.asked = c.now(); m.lag.process != h.process {
		m.lag = lag{process: h.process}
	}
	if now := c.now(); m.measured(now) > o.lagAfter() {
		m.endMeasurement(now, o)
	}
	if saysItLags {
		m.lag.isLagging, m.lag.debt = true, max(m.lag.debt, 2*o.lagAfter())
	}
}

// lagging returns the members to which the leader refuses leases because they apply the log too slowly. It returns no
// members if the leader itself lags, or if most of the responding members lag, because the fault is then not in
// individual members.
func (s *replica) lagging(f *leadership) map[string]bool {
	c, o := &f.contacts, s.o
	if hasSlowDisk, _ := s.ownLag.state(); hasSlowDisk || c.now().Sub(s.machine.lastPurge()) > purgesMatterFor {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	lagging, responding, now := map[string]bool{}, 1, c.now() // responding starts at 1, for the leader
	for id, m := range c.byID {
		// Skip the leader, and any member that has neither responded to raft nor asked for a lease lately. Both times
		// matter, because a member whose disk fails no longer responds to raft, but still asks for leases.
		if id == s.id || min(now.Sub(m.responded), now.Sub(m.asked)) > o.ReplaceAfter {
			continue
		}
		if responding++; m.lag.isLagging {
			lagging[id] = true
		}
	}
	if 2*len(lagging) > responding {
		return nil
	}
	return lagging
}

// fasterVoters returns the voters that stored their latest entries more than four times as fast as the leader. The
// argument write is the duration of the leader's own last disk write.
func (c *contacts) fasterVoters(voters []string, write time.Duration, o *Options) (faster []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range voters {
		m := c.byID[id]
		if m != nil && !m.lag.isLagging && m.stored > 0 && m.stored < write/4 &&
			c.now().Sub(m.responded) < o.Heartbeat {
			faster = append(faster, id)
		}
	}
	return faster
}
