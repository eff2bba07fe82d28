package council

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/purge"
)

// inviteOthers concurrently invites the nodes that belong to no council, or to a predecessor of this council. With
// RecoverAfter it also invites the nodes of all other councils, and each of them decides whether to join.
//
// inviteOthers waits until the first invitation to each node has finished, so that nodes that start together are added
// in the order of the numbers in their names. hasWaited is true if it sent any first invitation. Repeated invitations
// run in the background, so that an unreachable node delays nothing.
func (s *replica) inviteOthers(f *leadership, v *view) (hasWaited bool) {
	var first sync.WaitGroup
	defer first.Wait()
	now, invited := s.o.Now(), make(map[string]time.Time)
	for _, n := range v.nodes {
		isFree := n.Council == [16]byte{} || s.own.succeeds(n.Council) || s.o.RecoverAfter > 0
		if !n.isPresent() || n.RaftID == s.id || n.Council == s.own.council || !isFree {
			continue
		}
		send := func() {
			if err := s.invite(n.RaftID); err != nil {
				s.o.Log.Debug("cannot invite a node to the council", "node", n.Name, "error", err)
			}
		}
		last, isKnown := f.invited[n.RaftID]
		switch {
		case !isKnown:
			first.Go(send)
			last, hasWaited = now, true
		case now.Sub(last) >= s.o.Heartbeat/2:
			s.spawn(send)
			last = now
		}
		invited[n.RaftID] = last
	}
	f.invited = invited
	return hasWaited
}

// invite asks one node to join this council.
func (s *replica) invite(id string) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.o.Heartbeat)
	defer cancel()
	conn, err := s.host.connect(ctx, id, hello{purpose: forInvite, council: s.own.council})
	if err != nil {
		return err
	}
	defer conn.Close()
	a, err := roundTrip(ctx, conn, &request{Op: opInvite, Before: s.own.encode()})
	if err != nil {
		return err
	}
	return a.err()
}

// invited handles an invitation to join a council. A node whose own council has had a leader within the last lease
// length normally refuses. It leaves such a working council only if RecoverAfter is set.
func (c *Council) invited(before []byte) error {
	a, err := decodeMembership(before)
	if err != nil || a.council == ([16]byte{}) {
		return fmt.Errorf("%w: invitation", errEntry)
	}
	own, s, err := c.current()
	switch {
	case err != nil:
		return err
	case c.isYielding.Load():
		return ErrLeader
	case own.council == a.council && s != nil:
		return nil
	case own.council != ([16]byte{}) && own.council != a.council && !c.prefers(a, own):
		return errOtherCouncil
	case s != nil && s.heard():
		if c.o.RecoverAfter > 0 && c.isYielding.CompareAndSwap(false, true) {
			c.spawn(func() { c.yield(s, a) })
		}
		return ErrLeader
	}
	c.o.Log.Info("joining a council", "council", fmt.Sprintf("%x", a.council))
	return c.move(own.council, a.after(own), false)
}

// prefers reports whether this node should leave its own council for the other council, which has a leader. The node
// always moves to a successor of its own council. With RecoverAfter, it also moves to an unrelated council if that
// council has a lower id, or if the node's own council is lost. A node never returns to a council that it has left,
// because it has deleted the record of its votes there.
func (c *Council) prefers(other, own membership) bool {
	switch {
	case own.succeeds(other.council):
		return false
	case other.succeeds(own.council):
		return true
	}
	return c.o.RecoverAfter > 0 && (bytes.Compare(other.council[:], own.council[:]) < 0 || c.isStranded())
}

// yield makes this node leave a working council and join another. It stops the node's replica, and then waits for the
// end of every lease that the old council may have granted with this node's help. During the wait the node keeps
// announcing the old council in gossip. This keeps the new council's purges from completing, because no purge completes
// while a node of another council is running.
func (c *Council) yield(s *replica, to membership) {
	defer c.isYielding.Store(false)
	c.o.Log.Warn("two councils have met: this node leaves its own", "council", fmt.Sprintf("%x", to.council))
	_, largest := s.machine.leases()
	c.moving <- struct{}{}
	_, err := c.stopReplica(s.own.council)
	<-c.moving
	if err != nil {
		return
	}
	c.o.State.Revoke()
	if pause.For(c.closing, margin(largest)) != nil {
		return
	}
	// The new council has missed the purges of the old one. A soft purge of everything makes the nodes revalidate each
	// object with S3, and keeps the cached bytes.
	missed := purge.Order{ID: rand.Text(), Soft: true, Scopes: []purge.Scope{{Kind: purge.All}}}
	if err := c.queue.add([]purge.Order{missed}); err != nil {
		c.diskFails(err)
		to = s.own // stay in the old council until the next invitation
	}
	if err := c.move(s.own.council, to.after(s.own), false); err != nil {
		c.o.Log.Error("joining the other council failed", "err", err)
	}
}

// heard reports whether this node has a leader, or had contact with a leader so recently that leases from that leader
// may still be valid.
func (s *replica) heard() bool {
	if s.leader() != "" {
		return true
	}
	_, largest := s.machine.leases()
	return s.o.Now().Sub(s.raft.LastContact()) < margin(largest)
}
