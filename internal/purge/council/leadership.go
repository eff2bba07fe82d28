package council

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// leadership is one period in which this node is the leader. It records the leases
// that were granted in it.
type leadership struct {
	id string // random
	// open is set once this node has applied an entry of its own term, and with it all entries that earlier leaders
	// committed. Only then does the state machine have the length of the longest lease that those leaders may have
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
	gone     map[string]time.Time // when a member was first missing
	late     map[string]time.Time // when a member last failed to become a voter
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
			select {
			case s.elected <- struct{}{}:
			default:
			}
		case <-s.down:
			return
		}
	}
}

// newLeadership returns the record of a leadership that has just begun. It reads raft's current term, which may already
// be higher than the term of the election that this node has just won. Recording that higher term is safe, because this
// node cannot be acting as the leader in it: before raft could start another leadership, it would have to notify
// watchLeadership that this one has ended, and watchLeadership is still busy with this call.
func (s *replica) newLeadership() *leadership {
	f := &leadership{
		id: rand.Text(), term: s.raft.CurrentTerm(), began: s.o.Now(),
		contacts: contacts{now: s.o.Now, byID: map[string]*contact{}},
		grants:   grants{inherited: *s.lastTick.Load(), members: map[string]*memberGrants{}},
		writers:  writers{horizons: map[string]uint64{}},
		removing: map[string]bool{}, gone: map[string]time.Time{}, late: map[string]time.Time{},
	}
	// Count each member's silence from the last tick, so that repeated elections do not keep postponing the replacement
	// of a silent voter.
	for _, m := range s.members() {
		f.contacts.of(string(m.ID)).responded = f.grants.inherited
	}
	f.ctx, f.end = context.WithCancel(s.ctx)
	return f
}

// leaseLeft returns how much longer a member may hold a lease. It considers only the leases whose ticks are already in
// the log.
func (f *leadership) leaseLeft(id string, now time.Time, largest time.Duration) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.grants.remaining(id, now, largest)
}

// beginRequest records that a member's lease request is in progress, and returns a function to call when the request
// ends. It fails if the node is not a member or is being removed. It must be called before the tick is proposed: a
// purge that is committed between the tick and the grant has to wait for this member, and the member must not be
// removed meanwhile.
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

// leads returns this node's leadership, or errNotLeader if it is not the leader or has
// not applied all entries of earlier leaders yet.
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
