package council

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contacts records what a leader has received from each other member during one leadership. It is safe for concurrent
// use.
type contacts struct {
	now func() time.Time

	mu    sync.Mutex
	byID  map[string]*contact
	added time.Time // when the leader last began to add a member
}

// contact is the leader's record of one member.
type contact struct {
	responded time.Time     // when it last responded to raft; initially the time of the previous leader's last tick
	asked     time.Time     // when it last requested a lease; initially when the record was created
	roundTrip time.Duration // its shortest response time to raft; 0 before the first response
	stored    time.Duration // how long it took to store its latest entries; 0 before the first

	isFollowed bool // a goroutine receives its confirmations
	confirmed  confirmation
	advanced   chan struct{} // closed at the next confirmation; nil if nobody waits

	lag lag
}

// of returns the record of a member, and creates it if there is none. The caller holds mu.
func (c *contacts) of(id string) *contact {
	if c.byID[id] == nil {
		c.byID[id] = &contact{responded: c.now(), asked: c.now()}
	}
	return c.byID[id]
}

// recordResponse records a member's response to raft.
func (c *contacts) recordResponse(id string, took time.Duration, hadEntries bool, o *Options) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m, took := c.of(id), max(took, 1)
	if c.now().Sub(m.responded) > o.Heartbeat { // the member was unreachable, so it could not have requested a lease
		m.asked = c.now()
	}
	if m.responded = c.now(); m.roundTrip == 0 || took < m.roundTrip {
		m.roundTrip = took
	}
	if hadEntries {
		m.stored = took
	}
}

// recordAddition records that the leader is about to add a member.
func (c *contacts) recordAddition() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.added = c.now()
}

// silence describes for how long a member has not responded to raft.
type silence struct {
	lasts time.Duration
	// isUnproven is set if the member has never responded to this leader, or has not responded since the leader last
	// added a member. The addition matters because a new machine often replaces one that has just failed, so any member
	// that has not responded since may be down.
	isUnproven bool
	unasked    time.Duration // time since the member's last lease request
}

// silences returns, for each member except this node, how long it has not responded to raft. It also drops the records
// of former members.
func (c *contacts) silences(members []raft.Server, self string) map[string]silence {
	c.mu.Lock()
	defer c.mu.Unlock()
	silent, now := make(map[string]silence, len(members)), c.now()
	for _, m := range members {
		if id := string(m.ID); id != self {
			record := c.of(id)
			silent[id] = silence{
				lasts: now.Sub(record.responded), unasked: now.Sub(record.asked),
				isUnproven: record.roundTrip == 0 || record.responded.Before(c.added),
			}
		}
	}
	maps.DeleteFunc(c.byID, func(id string, m *contact) bool {
		_, isMember := silent[id]
		return !isMember && !m.isFollowed
	})
	return silent
}
