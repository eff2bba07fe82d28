package council

import (
	"fmt"
	"time"

	"rookery/internal/lib/pause"
)

// This file replaces a council whose voters are gone, if RecoverAfter is set. A node cannot distinguish voters that are
// gone from voters behind a network partition, so the old council may survive beside its replacement. invitation.go
// merges the two councils.

// lostAfter is how long a node must be without a leader, while most voters are missing, before it reports the quorum as
// lost.
const lostAfter = time.Minute

// recovery runs this node's part in choosing the founder of the next council. Only watchForLoss uses it.
type recovery struct {
	c        *Council
	proposer proposer
	next     time.Time // the time of this node's next ballot; zero until isDue schedules it

	chosen   string // the raft id of another node that the last ballot chose as the founder
	chosenAt time.Time
}

// watchForLoss runs until the Council closes. It records when this node last had a leader, and helps to found a new
// council if the current council is lost.
func (c *Council) watchForLoss() {
	var r *recovery
	for pause.For(c.closing, c.o.Heartbeat) == nil {
		if s, err := c.present(); err == nil && s.leader() != "" {
			c.ledAt.Store(new(c.o.Now()))
		}
		if c.o.NoVote || !c.isStranded() {
			r = nil
			continue
		}
		if r == nil {
			r = &recovery{c: c, proposer: c.newProposer(&c.recoverer, opRecover)}
		}
		r.step()
	}
}

// hasMissedQuorumFor reports whether this node has had no leader for at least the duration d, and gossip lists too few
// voters to elect a leader.
func (c *Council) hasMissedQuorumFor(d time.Duration) bool {
	own, s, err := c.current()
	switch {
	case err != nil || c.o.Now().Sub(*c.ledAt.Load()) < d:
		return false
	case s == nil:
		return own.council == [16]byte{}
	}
	return !s.heard() && !s.quorumIsUp()
}

// isStranded reports whether this node treats its council as lost, because it has had no quorum for RecoverAfter.
func (c *Council) isStranded() bool {
	return c.o.RecoverAfter > 0 && c.hasMissedQuorumFor(c.o.RecoverAfter)
}

// step runs a ballot if it is this node's turn, and founds the council if this node is chosen.
func (r *recovery) step() {
	c := r.c
	own, _, err := c.current()
	if err != nil || !r.isDue(own) {
		return
	}
	if c.o.Now().Sub(r.chosenAt) > c.o.RecoverAfter {
		r.proposer.failedFounder = r.chosen
	}
	founder, err := r.proposer.attempt()
	r.next = time.Time{}
	switch {
	case err != nil:
		c.diskFails(err)
	case founder == c.id && c.isStranded():
		a := c.successorOf(own)
		if err := c.move(own.council, a, true); err != nil {
			c.o.Log.Error("founding a council in place of the lost one failed", "err", err)
			return
		}
		c.o.Log.Warn("founded a council in place of the lost one (cluster.recover_after)",
			"council", fmt.Sprintf("%x", a.council))
	case founder != "" && founder != r.chosen:
		r.chosen, r.chosenAt = founder, c.o.Now()
	}
}

// isDue reports whether it is this node's turn to run a ballot. The nodes take turns in the order of their names, so
// that they rarely compete. A node without a council cannot check whether the voters are running, so it runs no ballot
// while any running node has a council.
func (r *recovery) isDue(own membership) bool {
	const mostTurns = 8
	c, turns := r.c, 0
	for _, m := range c.directory() {
		hasCouncil := m.Council != [16]byte{}
		switch {
		case !m.isPresent() || m.NoVote:
		case hasCouncil && own.council == [16]byte{}:
			return false
		case m.Name < c.o.Name && m.Council == own.council:
			turns++
		}
	}
	if r.next.IsZero() {
		r.next = c.o.Now().Add(time.Duration(2*min(turns, mostTurns)) * c.o.Heartbeat)
	}
	return !c.o.Now().Before(r.next)
}

// voteForRecovery responds to a proposal for the next council's founder. The response has a vote only if this node may
// vote and treats its council as lost.
func (c *Council) voteForRecovery(p *proposal) (*response, error) {
	switch {
	case p == nil:
		return nil, errEntry
	case c.o.NoVote || !c.isStranded():
		return &response{}, nil
	}
	return c.voteWith(&c.recoverer, p), nil
}
