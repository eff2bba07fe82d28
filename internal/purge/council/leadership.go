package council

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/wakeup"
)

// leadership is one period in which this node is the leader. It records the leases that were granted during the period.
type leadership struct {
	id string // a random id of this period
	// open is set once this node has applied a log entry of its own term, and therefore also all entries that earlier
	// leaders committed. Until then, the state machine may lack the longest lease length that the earlier leaders have
	// granted.
	open atomic.Bool

	term  uint64
	began time.Time
	ctx   context.Context // ends with the leadership
	end   context.CancelFunc

	contacts contacts
	invited  map[string]time.Time // when each node outside this council was last invited; only govern uses it
	writers  writers

	mu       sync.Mutex // guards all below
	grants   grants
	removing map[string]bool
	gone     map[string]time.Time // when each missing member was first found missing from gossip
	late     map[string]time.Time // when the promotion of each member to voter last failed
}

// watchLeadership updates s.leadership whenever this node gains or loses the leadership. raft blocks until each
// notification is received, so none is missed.
func (s *replica) watchLeadership(notify <-chan bool) {
	for {
		select {
		case leads := <-notify:
			var now *leadership
			if leads {
				now = s.newLeadership()
			}
			if before := s.leadership.Swap(now); before != nil {
				before.end()
			}
			wakeup.Send(s.elected)
		case <-s.down:
			return
		}
	}
}

// newLeadership returns the record of a leadership that has just begun. It records raft's current term, which may
// already be higher than the term of the election that this node has just won. That is safe, because this node cannot
// be the leader in the higher term yet. To become the leader again, raft must first notify watchLeadership that the
// current leadership has ended, and watchLeadership receives nothing until newLeadership returns.
func (s *replica) newLeadership() *leadership {
	f := &leadership{
		id: rand.Text(), term: s.raft.CurrentTerm(), began: s.o.Now(),
		contacts: contacts{now: s.o.Now, byID: map[string]*contact{}},
		grants:   grants{inherited: *s.lastTick.Load(), members: map[string]*memberGrants{}},
		writers:  writers{horizons: map[string]uint64{}},
		removing: map[string]bool{}, gone: map[string]time.Time{}, late: map[string]time.Time{},
	}
	// Treat each member as if it had last responded at the time of the last tick, not at this election. Otherwise
	// repeated elections would keep postponing the replacement of a silent voter.
	for _, m := range s.members() {
		f.contacts.of(string(m.ID)).responded = f.grants.inherited
	}
	f.ctx, f.end = context.WithCancel(s.ctx)
	return f
}

// leaseLeft returns how much longer a member may hold a lease. It ignores the leases that future ticks will grant (see
// grants.remaining).
func (f *leadership) leaseLeft(id string, now time.Time, largest time.Duration) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.grants.remaining(id, now, largest)
}

// beginRequest records that a member's lease request is in progress, and returns a function to call when the request
// ends. It fails if the requesting node is not a member or is being removed. Call it before proposing the tick for the
// lease, for two reasons. A purge that is committed between the tick and the grant has to wait for this member. And the
// member must not be removed during that time.
func (f *leadership) beginRequest(h holder, s *replica) (answered func(), err error) {
	_, largest := s.machine.leases()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.removing[h.member] || !memberOf(s.members(), h.member) {
		return nil, errNotMember
	}
	l := f.grants.of(h)
	l.requests++
	f.grants.dropEnded(h, s.o.Now(), largest)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		l.requests--
	}, nil
}

// grant records that a member gets a lease now. It returns false if this leadership
// has ended.
func (f *leadership) grant(h holder, s *replica) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.leadership.Load() != f {
		return false
	}
	f.grants.of(h).granted = s.o.Now()
	return true
}

// beginRemoval stops granting leases to a member that is about to be removed. It does nothing and returns false if the
// member may still hold a lease.
func (f *leadership) beginRemoval(id string, now time.Time, largest time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.grants.remaining(id, now, largest) > 0 {
		return false
	}
	f.removing[id] = true
	return true
}

func (f *leadership) endRemoval(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.removing, id)
}

// recordVoteAttempt records whether an attempt to promote a member to voter succeeded.
func (f *leadership) recordVoteAttempt(id string, err error, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.late, id)
	if err != nil {
		f.late[id] = now
	}
}

// leads returns this node's current leadership. It returns errNotLeader if this node is not the leader, or has not yet
// applied all log entries of earlier leaders.
func (s *replica) leads() (*leadership, error) {
	if f := s.leadership.Load(); f != nil && f.open.Load() {
		return f, nil
	}
	return nil, errNotLeader
}

func memberOf(members []raft.Server, id string) bool {
	for _, m := range members {
		if string(m.ID) == id {
			return true
		}
	}
	return false
}
