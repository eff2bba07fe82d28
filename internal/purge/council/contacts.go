package council

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contacts records what the leader has received from each other member since its election. It is safe for concurrent
// use.
type contacts struct {
	now func() time.Time

	mu    sync.Mutex
	byID  map[string]*contact
	added time.Time // when the leader last began to add a member
}

// contact is the leader's record of one member.
type contact struct {
	// responded is when the member last responded to raft. It starts at the time of the previous leader's last tick.
	responded time.Time
	// asked is when the member last requested a lease. It starts at the time when this record was created.
	asked     time.Time
	roundTrip time.Duration // the member's shortest response time to raft; 0 before its first response
	stored    time.Duration // how long the member took to store its latest log entries; 0 before it has stored any

	isFollowed bool // true while a goroutine receives the member's confirmations
	confirmed  confirmation
	advanced   chan struct{} // closed at the member's next confirmation; nil if no goroutine waits for that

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
	// After a silence, restart the time since the last lease request: an unreachable member could not have sent one.
	if c.now().Sub(m.responded) > o.Heartbeat {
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
	// added a member. A new machine often replaces a machine that has just failed, so after an addition any member may
	// be down until it responds again.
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
