package council

import (
	"context"
	"sync"
	"time"
)

// election runs this node's part in choosing the council's founder, if the configuration names no founder. It needs no
// lock, because only foundWhenReady uses it.
type election struct {
	c        *Council
	proposer proposer

	since    time.Time // when this node first became eligible to propose a founder
	next     time.Time // the earliest time at which this node runs its next ballot
	attempts int
}

func newElection(c *Council) *election {
	e := &election{c: c}
	e.proposer = c.newProposer(&c.acceptor, opPropose)
	return e
}

// isWon runs a ballot if it is this node's turn, and reports whether this node was chosen as the founder.
func (e *election) isWon() bool {
	now := e.c.o.Now()
	if !e.isDue(now) {
		return false
	}
	founder, err := e.proposer.attempt()
	if err != nil {
		e.c.diskFails(err)
	}
	e.attempts++
	e.next = e.c.o.Now().Add(time.Duration(min(e.attempts, 50)) * e.c.o.Heartbeat / 10)
	return founder == e.c.id
}

// isDue reports whether this node should run a ballot now. The default founder runs a ballot at once. If gossip does
// not list the default founder, the other nodes begin one after another in the order of their names, so that they
// rarely compete. A node that has accepted a proposal naming itself also runs a ballot at once, to find out whether it
// was chosen. This timing affects only how soon the nodes agree; they choose the same founder in any case.
func (e *election) isDue(now time.Time) bool {
	o := &e.c.o
	if now.Before(e.next) {
		return false
	}
	if own, _ := e.c.acceptor.receive(proposal{}); o.Founder || own.Accepted.Founder == e.c.id {
		return true
	}
	var wait time.Duration
	for _, m := range e.c.directory() {
		if m.NoVote {
			continue
		}
		if m.Name == o.DefaultFounder {
			return false
		}
		if m.Name < o.Name && m.isPresent() {
			wait += 3 * o.Heartbeat
		}
	}
	if e.since.IsZero() {
		e.since = now
	}
	return now.Sub(e.since) >= wait
}

// newProposer returns a proposer that sends its proposals as requests of the operation op.
func (c *Council) newProposer(own *acceptor, op string) proposer {
	send := func(p proposal) []vote { return c.propose(op, p) }
	return proposer{id: c.id, quorum: c.o.Expect, own: own, sendToOthers: send}
}

// propose sends a proposal to all other nodes, and returns their votes.
func (c *Council) propose(op string, p proposal) (votes []vote) {
	var mu sync.Mutex
	var sent sync.WaitGroup
	for _, m := range c.directory() {
		if !m.isPresent() || m.Name == c.o.Name {
			continue
		}
		sent.Go(func() {
			if v := c.requestVote(m.RaftID, &request{Op: op, Proposal: &p}); v != nil {
				mu.Lock()
				defer mu.Unlock()
				votes = append(votes, *v)
			}
		})
	}
	sent.Wait()
	return votes
}

// requestVote sends a proposal to another node and returns that node's vote, or nil if no vote arrives.
func (c *Council) requestVote(id string, q *request) *vote {
	ctx, cancel := context.WithTimeout(c.closing, helloTimeout)
	defer cancel()
	conn, err := c.connect(ctx, id, hello{purpose: forInvite})
	if err != nil {
		return nil
	}
	defer conn.Close()
	a, err := roundTrip(ctx, conn, q)
	switch {
	case err != nil:
		return nil
	case a.err() != nil && c.o.Founder && q.Op == opPropose:
		// The other node takes no part in ballots, for example because it has cluster.founder, so it will never
		// vote for a competing proposer. This node is the default founder, and may therefore safely count the other
		// node as agreeing.
		return &vote{Promised: q.Proposal.Ballot}
	}
	return a.Vote
}

// vote responds to a proposal for the first council's founder. The response has no vote if this node already has a
// council, or if its disk fails. vote returns an error only to say that this node never takes part in choosing a
// founder.
func (c *Council) vote(p *proposal) (*response, error) {
	if p == nil || !c.o.Elect {
		return nil, errEntry
	}
	if own, _, err := c.current(); err != nil || own.council != ([16]byte{}) {
		return &response{}, nil //nolint:nilerr // see above
	}
	return c.voteWith(&c.acceptor, p), nil
}

func (c *Council) voteWith(a *acceptor, p *proposal) *response {
	v, err := a.receive(*p)
	if err != nil {
		c.diskFails(err)
		return &response{}
	}
	return &response{Vote: &v}
}
