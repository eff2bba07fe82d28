package council

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// standing is what a node needs to track a purge: the members, and how long each of them may
// hold a lease without having applied it. It is valid for purges up to Applied.
type standing struct {
	Members []string // raft ids
	// Waits is the remaining wait for each member, from when the standing is received. A leader
	// of 0.2.0 sends none.
	Waits map[string]time.Duration `json:",omitempty"`
	// Leaseless are the members without a wait. Nodes of 0.2.0 read only this.
	Leaseless []string
	Largest   time.Duration // the longest lease that may run
	Applied   uint64        // by the leader
	// Leader is a raft id, and Leadership the id of its leadership. A leader of 0.2.0 sends neither.
	Leader, Leadership string `json:",omitempty"`
	// Confirmed has each member's highest confirmation, in the order of Members. A leader of 0.4.0 collects none.
	Confirmed []confirmed `json:",omitempty"`
}

// confirmed is a confirmation in a standing.
type confirmed struct {
	Number uint64 `json:"n,omitempty"`
	Ago    int64  `json:"ms,omitempty"` // milliseconds
}

// wait returns how long a purge waits for a member that does not report it.
func (st *standing) wait(id string) time.Duration {
	if wait, ok := st.Waits[id]; ok {
		return wait
	}
	if slices.Contains(st.Leaseless, id) {
		return 0
	}
	return margin(st.Largest)
}

// standing returns the standing in a leadership, or errNotLeader if that has ended.
func (s *replica) standing(f *leadership) (*standing, error) {
	st := &standing{
		Applied: s.o.State.Note().Applied, Leader: s.id, Leadership: f.id, Waits: make(map[string]time.Duration),
	}
	if s.raft.State() != raft.Leader || s.leadership.Load() != f { // Applied may cover ticks of a later leader
		return nil, errNotLeader
	}
	_, st.Largest = s.machine.leases()
	now := s.o.Now()
	for _, m := range s.members() {
		id := string(m.ID)
		st.Members = append(st.Members, id)
		if st.Waits[id] = f.leaseLeft(id, now, st.Largest); st.Waits[id] == 0 {
			st.Leaseless = append(st.Leaseless, id)
		}
		var told confirmed
		if last := f.contacts.confirmation(id); last.number > 0 {
			told = confirmed{last.number, max(0, now.Sub(last.at).Milliseconds())}
		}
		st.Confirmed = append(st.Confirmed, told)
	}
	return st, nil
}

// ownStanding returns the standing without asking a leader. It is sufficient for purges
// that this node has applied: every node that might have served the purged objects was
// a member then, and the length of every lease granted before is in the log.
func (s *replica) ownStanding() *standing {
	_, largest := s.machine.leases()
	st := &standing{Largest: largest}
	for _, m := range s.members() {
		st.Members = append(st.Members, string(m.ID))
	}
	return st
}

// fetchStanding gets the standing from the leader.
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
