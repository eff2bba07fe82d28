package council

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
)

// foundWhenReady founds the council once the expected nodes are running. It stops if another council invites this node
// first.
func (c *Council) foundWhenReady() {
	isChosen, poll := func() bool { return true }, c.o.Heartbeat
	if c.o.Elect {
		isChosen, poll = newElection(c).isWon, c.o.Heartbeat/10
	}
	for {
		changed := c.o.Changed()
		if _, err := c.present(); !errors.Is(err, ErrNoCouncil) {
			return
		}
		if c.tryFound(isChosen) {
			return
		}
		timer := time.NewTimer(poll)
		select {
		case <-changed:
		case <-timer.C:
		case <-c.closing.Done():
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// tryFound founds the council if the expected nodes are running and this node is chosen as the founder. It reports
// whether the node now has a council.
func (c *Council) tryFound(isChosen func() bool) bool {
	own, _, err := c.current()
	switch {
	// This node has already founded a council, but its disk failed before the replica started. Start the replica now.
	case err == nil && own.council != ([16]byte{}):
		return c.move(own.council, own, true) == nil
	case !c.mayFound() || !isChosen():
		return false
	}
	a := membership{}
	rand.Read(a.council[:]) // never fails
	if err := c.move([16]byte{}, a, true); err != nil {
		c.o.Log.Error("cannot found the council", "error", err)
		return false
	}
	c.o.Log.Info("founded the council", "council", fmt.Sprintf("%x", a.council))
	return true
}

// mayFound reports whether the expected number of nodes is running, and no node that gossip lists belongs to a council.
func (c *Council) mayFound() bool {
	there := 0
	for _, m := range c.directory() {
		if m.Council != ([16]byte{}) {
			return false
		}
		if m.isPresent() {
			there++
		}
	}
	return there >= c.o.Expect
}

// Found starts a new council, with this node as its only voter, after the old council has permanently lost its quorum.
// It returns ErrLeader if the old council has a leader. Otherwise it waits until every lease that the old council
// granted has ended, and fails if a leader appears meanwhile.
//
// The nodes of the old council join the new one, unless they still have a leader. They revalidate cached objects with
// S3 before serving them.
func (c *Council) Found(ctx context.Context) error {
	own, s, err := c.current()
	if err != nil {
		return err
	}
	a := c.successorOf(own)
	// A node without a replica cannot see whether an earlier council still has a leader. Pause for one lease, so that
	// such a leader has time to invite this node.
	if s == nil && len(a.before) > 0 && pause.For(ctx, margin(c.o.Lease)) != nil {
		return ctx.Err()
	}
	if s != nil {
		if s.leader() != "" {
			return ErrLeader
		}
		_, largest := s.machine.leases()
		if pause.For(ctx, margin(max(largest, c.o.Lease))) != nil {
			return ctx.Err()
		}
		if s.heard() { // another leader was elected meanwhile
			return ErrLeader
		}
	}
	if err := c.move(own.council, a, true); err != nil {
		return fmt.Errorf("found a council: %w", err)
	}
	c.o.Log.Warn("founded a new council on request", "council", fmt.Sprintf("%x", a.council))
	return nil
}

// successorOf returns the membership of a new council, with this node's current council as the predecessor. If this
// node has no council, all councils that gossip lists become predecessors, because the node may have belonged to one of
// them before it lost its disk.
func (c *Council) successorOf(own membership) membership {
	a := membership{}
	rand.Read(a.council[:]) // never fails
	if own.council == ([16]byte{}) {
		for _, m := range c.directory() {
			own.before = append(own.before, m.Council)
		}
	}
	return a.after(own)
}

// replacedVoters returns the names of the voters that now have a different disk, according to gossip. isLost is true if
// the council has no leader and can never elect one, because too many voters have lost their disks. Voters that are
// merely down do not count as lost, because they may return.
func (s *replica) replacedVoters() (names []string, isLost bool) {
	nodes, voters := s.host.directory(), 0
	for _, m := range s.members() {
		if m.Suffrage != raft.Voter {
			continue
		}
		voters++
		id := string(m.ID)
		hasAnotherDisk := func(n Member) bool { return n.Name == nameOf(id) && n.RaftID != "" && n.RaftID != id }
		if slices.ContainsFunc(nodes, hasAnotherDisk) {
			names = append(names, nameOf(id))
		}
	}
	slices.Sort(names)
	return names, len(names) > 0 && voters-len(names) <= voters/2 && s.leader() == ""
}
