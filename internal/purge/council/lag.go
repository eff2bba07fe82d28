package council

import (
	"errors"
	"time"
)

// This file finds the members that delay purges, usually because of a slow disk. Each purge waits for such a member
// while it has a lease, so the leader grants it none. The member then has S3 confirm its hits, and takes no writes.

var errLagging = errors.New("the member applies the log too slowly")

// purgesMatterFor is how long after a purge a lagging member gets no lease. Without purges it delays nothing.
const purgesMatterFor = 10 * time.Minute

// lagAfter is the time for a log entry from which a member is late, apart from the round trips.
func (o *Options) lagAfter() time.Duration { return o.Heartbeat / 2 }

// lag measures whether a member keeps up. Late entries add their time to a debt, and timely ones pay a little back. So
// a single pause does not make a member lag, and a lagging one needs six timely entries.
type lag struct {
	process   string       // a restarted node starts without debt
	tick      confirmation // the tick that is being measured, and its commit; zero if there is none
	debt      time.Duration
	isLagging bool
}

// record counts an entry.
func (l *lag) record(took time.Duration, o *Options) {
	step := o.lagAfter()
	if took > step {
		l.debt = min(l.debt+min(took, 5*step), 6*step)
	} else {
		l.debt = max(l.debt-step, 0)
	}
	l.isLagging = l.debt > 5*step || l.isLagging && l.debt > 0
}

// measured returns how long the member has taken so far for the tick. Distance alone makes no member late: an entry and
// the notice of its commit take up to three round trips.
func (m *contact) measured(now time.Time) time.Duration {
	return now.Sub(m.lag.tick.at) - 3*m.roundTrip
}

// endMeasurement counts the tick that is being measured, if there is one.
func (m *contact) endMeasurement(now time.Time, o *Options) {
	if m.lag.tick.number != 0 {
		m.lag.record(m.measured(now), o)
		m.lag.tick = confirmation{}
	}
}

// measure starts to measure how long a member takes to confirm a tick that was just committed for its lease request.
// So a member that is down or cut off collects no debt.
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

// recordRequest counts an earlier tick as late if a process asks for a lease again without having confirmed it. It also
// takes the process's own word that it lags.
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

// lagging returns the members that get no lease. There are none if the leader or most of the responding members lag,
// because the fault is then elsewhere.
func (s *replica) lagging(f *leadership) map[string]bool {
	c, o := &f.contacts, s.o
	if hasSlowDisk, _ := s.ownLag.state(); hasSlowDisk || c.now().Sub(s.machine.lastPurge()) > purgesMatterFor {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	lagging, responding, now := map[string]bool{}, 1, c.now() // the leader
	for id, m := range c.byID {
		// A member whose disk fails no longer responds to raft, but still asks for leases.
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

// fasterVoters returns the voters that store entries four times as fast as a write of the leader.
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
