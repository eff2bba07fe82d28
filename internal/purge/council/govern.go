package council

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// govern adjusts the members and voters while this node is the leader. It runs when
// gossip or the leadership changes, and at least once per heartbeat.
func (s *replica) govern() {
	for {
		changed := s.o.Changed()
		again := s.o.Heartbeat
		if f := s.leadership.Load(); f != nil && s.governOnce(f) {
			again = s.o.Heartbeat / 100
		}
		timer := time.NewTimer(again)
		select {
		case <-changed:
		case <-s.elected:
		case <-timer.C:
		case <-s.ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// governOnce makes the next membership change, if one is due. It reports whether the caller should check for another
// change soon.
func (s *replica) governOnce(f *leadership) (again bool) {
	if !f.open.Load() && s.proposeTick(s.ctx, f, raft.Log{Data: encodeTick(s.o.Lease)}).err != nil {
		return false
	}
	s.mergeMarks()
	v := s.view(f)
	if s.inviteOthers(f, v) {
		v = s.view(f)
	}
	next := v.plan()
	if next.verb == nothing {
		return false
	}
	if next.verb == add {
		f.contacts.recordAddition()
	}
	err := s.execute(next)
	s.notices.committed()
	if next.verb == promote {
		f.recordVoteAttempt(next.id, err, s.o.Now())
	}
	if err != nil {
		s.o.Log.Debug("cannot change the members yet", "member", next.id, "error", err)
	} else if next.verb != transfer {
		s.o.Log.Info("members changed", "what", verbNames[next.verb], "member", next.id)
	}
	if next.verb == remove {
		f.endRemoval(next.id)
	}
	return err == nil
}

var verbNames = [...]string{
	add: "added", promote: "promoted to voter", demote: "demoted to non-voter", remove: "removed",
	relieve: "made the leader, because this node is slow or cannot be reached",
}

// view collects the state that the leader needs to plan the next membership change.
func (s *replica) view(f *leadership) *view {
	now := s.o.Now()
	_, largest := s.machine.leases()
	v := &view{
		largest: largest, self: s.id, council: s.own.council, members: s.members(), o: s.o,
		nodes: make(map[string]Member), gone: make(map[string]time.Duration), late: make(map[string]time.Duration),
		stopLeases: func(id string) bool { return f.beginRemoval(id, now, largest) },
	}
	for _, n := range s.host.directory() {
		v.nodes[n.Name] = n
	}
	v.silent, v.lagging = f.contacts.silences(v.members, s.id), s.lagging(f)
	v.faster = f.contacts.fasterVoters(v.voters(), s.ownLag.slowWrite(), s.o)
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, at := range f.late {
		v.late[id] = now.Sub(at)
	}
	for _, m := range v.members {
		id := string(m.ID)
		n, ok := v.nodes[nameOf(id)]
		if id == s.id || ok && !n.Failed && (n.RaftID == id && n.Council == v.council || n.RaftID == "") {
			delete(f.gone, id)
			continue
		}
		if f.gone[id].IsZero() {
			f.gone[id] = now
		}
		v.gone[id] = now.Sub(f.gone[id])
	}
	return v
}

// execute carries out a planned change. raft refuses the change if its configuration is modified concurrently.
func (s *replica) execute(next memberChange) error {
	limit := s.o.Heartbeat
	id := raft.ServerID(next.id)
	prev := s.raft.GetConfiguration().Index()
	switch next.verb {
	case add:
		return s.raft.AddNonvoter(id, raft.ServerAddress(id), prev, limit).Error()
	case promote:
		return s.promote(id, prev)
	case demote:
		return s.demote(id, prev)
	case remove:
		return s.raft.RemoveServer(id, prev, limit).Error()
	case transfer:
		return s.transferLeadership(s.raft.LeadershipTransfer)
	case relieve:
		return s.transferLeadership(func() raft.Future {
			return s.raft.LeadershipTransferToServer(id, raft.ServerAddress(id))
		})
	}
	return nil
}

// promote makes a member a voter, once it has caught up.
func (s *replica) promote(id raft.ServerID, prev uint64) error {
	if err := s.caughtUp(string(id)); err != nil {
		return err
	}
	// Work around a stall in raft (v1.8): raft ignores the new voter's acknowledgement if it arrives before raft has
	// registered the member as a voter. If the quorum needs that acknowledgement, nothing is committed until another
	// log entry is proposed. The regular ticks for leases cannot end the stall, because they are blocked too. So
	// propose an extra tick if the promotion takes longer than a heartbeat.
	nudge := time.AfterFunc(s.o.Heartbeat, func() {
		s.spawn(func() { s.raft.Apply(encodeTick(s.o.Lease), s.o.Heartbeat) })
	})
	defer nudge.Stop()
	return s.raft.AddVoter(id, raft.ServerAddress(id), prev, s.o.Heartbeat).Error()
}

var errQuorumAtRisk = errors.New("most of the other voters do not respond")

// demote takes a member's vote, if a majority of the other voters responds now. raft uses a new set of voters as soon
// as it has appended the change. If that set had no running majority, no leader could commit the change or undo it. The
// plan cannot rule that out, because a voter that has just failed still looks healthy.
func (s *replica) demote(id raft.ServerID, prev uint64) error {
	others := slices.DeleteFunc(slices.Clone(s.members()), func(m raft.Server) bool {
		return m.Suffrage != raft.Voter || m.ID == id
	})
	if !s.majorityResponds(others) {
		return errQuorumAtRisk
	}
	return s.raft.DemoteVoter(id, prev, s.o.Heartbeat).Error()
}

// majorityResponds reports whether most of the given members respond to a request within a heartbeat.
func (s *replica) majorityResponds(members []raft.Server) bool {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(s.ctx, s.o.Heartbeat)
	defer cancel()
	results := make(chan error, len(members))
	for _, m := range members {
		calls.Go(func() {
			var err error
			if string(m.ID) != s.id {
				_, err = s.call(ctx, string(m.ID), &request{Op: opApplied})
			}
			results <- err
		})
	}
	responses := 0
	for range members {
		if <-results == nil {
			responses++
		}
		if 2*responses > len(members) {
			return true
		}
	}
	return false
}

// transferLeadership makes another voter the leader. It also returns when s.ctx ends, because raft may never report a
// result if it shuts down during the transfer.
func (s *replica) transferLeadership(begin func() raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- begin().Error() }()
	select {
	case err := <-done:
		return err
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

var errBehind = errors.New("the member's log is behind")

// caughtUp waits briefly for a member to apply as much of the log as this node has, and returns an error if the member
// stays behind. Such a member must not become a voter: commits would stall as soon as the quorum needed its vote.
func (s *replica) caughtUp(id string) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.o.Heartbeat)
	defer cancel()
	q := &request{Op: opApplied, Number: s.o.State.PurgeIndex().Applied, Wait: s.o.Heartbeat / 2}
	a, err := s.call(ctx, id, q)
	if err == nil && a.Number < q.Number {
		err = errBehind
	}
	return err
}
