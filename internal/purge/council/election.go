package council

import (
	"context"
	"sync"
	"time"
)

// election chooses the founder together with the other nodes, if the configuration names none. Only foundWhenReady
// uses it, so it has no lock.
type election struct {
	c        *Council
	proposer proposer

	since    time.Time // when this node first could have proposed
	next     time.Time // of the next attempt
	attempts int
}

func newElection(c *Council) *election {
	e := &election{c: c}
	e.proposer = c.newProposer(&c.acceptor, opPropose)
	return e
}

// isWon makes an attempt if it is this node's turn, and reports whether this node was chosen.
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

// isDue decides only how soon the nodes agree, not on whom. The default founder proposes at once. Without it, the
// others begin in the order of their names, so that they rarely compete. A node that another has proposed must find
// out whether it was chosen.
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

// newProposer returns this node's proposer for the ballots of one operation.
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

// requestVote returns another node's vote, or nil.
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
		// The node takes no part, as those of 0.3.0. So it counts for no other proposer.
		return &vote{Promised: q.Proposal.Ballot}
	}
	return a.Vote
}

// vote responds to a proposal. A node that has a council, or whose disk fails, gives no vote. An error means that this
// node never gives one.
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
