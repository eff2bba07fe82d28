package council

import (
	"context"
	"time"
)

// standing is what a node needs to track a purge: the members, which of them can hold
// no lease, and the longest lease that may run.
type standing struct {
	Members   []string // raft ids
	Leaseless []string
	Largest   time.Duration
	Applied   uint64 // by the leader
}

func (s *replica) standing(f *leadership) standing {
	_, largest := s.machine.leases()
	now := s.c.o.Now()
	st := standing{Largest: largest, Applied: s.c.o.State.Note().Applied}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range s.members() {
		id := string(m.ID)
		st.Members = append(st.Members, id)
		if f.leaseless(id, now, largest) {
			st.Leaseless = append(st.Leaseless, id)
		}
	}
	return st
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

// askStanding gets the standing from the leader.
func (s *replica) askStanding(ctx context.Context) (*standing, error) {
	leader := s.leader()
	if leader == s.c.id {
		f, err := s.leads()
		if err != nil {
			return nil, err
		}
		st := s.standing(f)
		return &st, nil
	}
	if leader == "" {
		return nil, errNotLeader
	}
	a, err := s.call(ctx, leader, &request{Op: opStanding})
	if err == nil && a.Standing == nil {
		err = errFrame
	}
	return a.Standing, err
}
