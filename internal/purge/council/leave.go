package council

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
)

// Leave waits until this node is no longer a voter. The leader moves the vote to
// another member as soon as gossip marks this node as draining. If no other member
// can vote, Leave returns at once and the node keeps its vote. The node remains a
// member, so that it can restart.
func (c *Council) Leave(ctx context.Context) error {
	for {
		s, err := c.present()
		if err != nil {
			return nil // a node without a replica has no vote to hand over
		}
		if !s.votes() {
			return nil
		}
		if c.isLastMember(s) {
			return nil
		}
		if pause.For(ctx, c.o.Heartbeat/10) != nil {
			return fmt.Errorf("transfer the vote: %w", ctx.Err())
		}
	}
}

// votes reports whether this node is a voter.
func (s *replica) votes() bool {
	for _, m := range s.members() {
		if string(m.ID) == s.id {
			return m.Suffrage == raft.Voter
		}
	}
	return false
}

// isLastMember reports whether this node is the only live member that is allowed to vote.
func (c *Council) isLastMember(s *replica) bool {
	for _, n := range c.directory() {
		if n.RaftID != c.id && n.isPresent() && !n.NoVote && memberOf(s.members(), n.RaftID) {
			return false
		}
	}
	return true
}

// Forget removes a member that is gone for good, so that purges no longer wait for that member. Forget returns when the
// removal is committed, which can take until the member's last lease has ended.
func (c *Council) Forget(ctx context.Context, name string) error {
	s, err := c.present()
	if err != nil {
		return err
	}
	leader := s.leader()
	switch leader {
	case "":
		err = errNotLeader
	case c.id:
		err = s.forget(ctx, name)
	default:
		_, err = s.call(ctx, leader, &request{Op: opForget, Name: name})
	}
	if err != nil {
		return fmt.Errorf("forget %s: %w", name, err)
	}
	return nil
}

// forget removes all members with the given node name. If this node is not the leader, it returns errNotLeader.
func (s *replica) forget(ctx context.Context, name string) error {
	f, err := s.leads()
	if err != nil {
		return err
	}
	found := false
	for _, m := range s.members() {
		if nameOf(string(m.ID)) != name {
			continue
		}
		found = true
		if n, ok := s.view(f).nodes[name]; ok && n.RaftID == string(m.ID) && n.Council == s.own.council && !n.Failed {
			return ErrAlive
		}
		if err := s.removeGone(ctx, f, string(m.ID)); err != nil {
			return err
		}
	}
	if !found {
		return ErrNoMember
	}
	return nil
}

// removeGone waits until a member can no longer hold a lease, and then removes it.
func (s *replica) removeGone(ctx context.Context, f *leadership, id string) error {
	for {
		_, largest := s.machine.leases()
		if f.beginRemoval(id, s.o.Now(), largest) {
			break
		}
		if pause.For(ctx, s.o.tickDelay()) != nil {
			return ctx.Err()
		}
		if s.leadership.Load() != f {
			return errNotLeader
		}
	}
	done := make(chan error, 1)
	// Remove the member in a goroutine, because the removal may outlive ctx, and the member must get no lease until the
	// removal ends.
	if !s.spawn(func() {
		defer f.endRemoval(id)
		done <- s.raft.RemoveServer(raft.ServerID(id), 0, s.o.Heartbeat).Error()
	}) {
		return errClosed
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
