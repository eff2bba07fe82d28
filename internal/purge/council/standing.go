package council

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// standing is the information that a node needs to track a purge. It lists the members, and says how long each member
// may still hold a lease without having applied the purge. A standing is valid for the purges up to the log index in
// its field Applied.
type standing struct {
	Members []string // raft ids
	// Waits maps each member to the longest time that a purge has to wait for that member. The time counts from when
	// the standing is received.
	Waits   map[string]time.Duration `json:",omitempty"`
	Largest time.Duration            // the length of the longest lease that may still be valid
	Applied uint64                   // the leader's applied index
	// Leader is the leader's raft id, and Leadership is the id of its period as leader.
	Leader, Leadership string `json:",omitempty"`
	// Confirmed holds the highest log index that each member has reported as applied, in the order of Members.
	Confirmed []confirmed `json:",omitempty"`
}

// confirmed is the wire form of a confirmation: the log index that a member has applied, and how long ago the member
// reported that index.
type confirmed struct {
	Number uint64 `json:"n,omitempty"`
	Ago    int64  `json:"ms,omitempty"` // milliseconds
}

// wait returns how long a purge must wait for a member that does not confirm the purge.
func (st *standing) wait(id string) time.Duration {
	if wait, ok := st.Waits[id]; ok {
		return wait
	}
	return margin(st.Largest)
}

// standing returns the leader's current list of members, with the confirmation and the remaining lease time of each. It
// returns errNotLeader if the leadership f has ended.
func (s *replica) standing(f *leadership) (*standing, error) {
	st := &standing{
		Applied: s.o.State.PurgeIndex().Applied, Leader: s.id, Leadership: f.id, Waits: make(map[string]time.Duration),
	}
	// Check that this node is still the leader, and do so after reading the applied index. Otherwise the index might
	// include ticks of a later leader, and f has no record of the leases that those ticks granted.
	if s.raft.State() != raft.Leader || s.leadership.Load() != f {
		return nil, errNotLeader
	}
	_, st.Largest = s.machine.leases()
	now := s.o.Now()
	for _, m := range s.members() {
		id := string(m.ID)
		st.Members = append(st.Members, id)
		st.Waits[id] = f.leaseLeft(id, now, st.Largest)
		var told confirmed
		if last := f.contacts.confirmation(id); last.number > 0 {
			told = confirmed{last.number, max(0, now.Sub(last.at).Milliseconds())}
		}
		st.Confirmed = append(st.Confirmed, told)
	}
	return st, nil
}

// ownStanding builds a standing (the members that a purge must wait for, and for how long) from this node's own state,
// without asking a leader. The result is sufficient for a purge that this node has applied, for two reasons. First,
// every node that might have served the purged objects was a member at the purge's log index. Second, the log up to
// that index records the length of every lease that was granted before the purge.
func (s *replica) ownStanding() *standing {
	_, largest := s.machine.leases()
	st := &standing{Largest: largest}
	for _, m := range s.members() {
		st.Members = append(st.Members, string(m.ID))
	}
	return st
}

// fetchStanding asks the leader for the standing: the members, their confirmations, and how long their leases may last.
func (s *replica) fetchStanding(ctx context.Context) (*standing, error) {
	a, err := s.callLeader(ctx, &request{Op: opStanding})
	if err == nil && a.Standing == nil {
		err = errFrame
	}
	if err != nil {
		return nil, err
	}
	return a.Standing, nil
}
