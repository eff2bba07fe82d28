package council

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
)

// This file lets an election succeed even if it needs the vote of a node with a slow disk. A voter syncs its term and
// its vote to disk before it responds. If the sync takes longer than raft's usual election timeout, each vote would
// arrive only after the next election has begun.

// campaigns counts the elections that this node has started since it last had a lease, and lengthens raft's election
// timeout accordingly. It is safe for concurrent use.
type campaigns struct {
	o *Options

	mu    sync.Mutex
	raft  *raft.Raft
	term  uint64 // the term of the latest election that this node has started
	count int
}

// RequestVote implements raft.Transport. It repeats a failed request as long as the election lasts, because the request
// may have timed out while a slow voter was syncing its vote. Once the vote is on its disk, that voter can respond to
// the repeated request at once.
func (c caller) RequestVote(
	id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse,
) error {
	s := c.s
	s.campaigns.record(q.Term)
	for {
		err := c.NetworkTransport.RequestVote(id, to, q, a)
		if err == nil || pause.For(s.ctx, s.o.Heartbeat/10) != nil ||
			s.raft.State() != raft.Candidate || s.raft.CurrentTerm() != q.Term {
			return err
		}
	}
}

// RequestPreVote implements raft.WithPreVote. It delays the request if this node has failed to win an election and has
// just voted for another candidate. The delay gives the other candidate time (campaigns.patience) to finish its
// election. Otherwise two candidates would keep interrupting each other's elections.
func (c caller) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse,
) error {
	if patience := c.s.campaigns.patience(); patience > 0 {
		// Count the delay from LastContact, which raft updates when this node grants a vote.
		if err := pause.For(c.s.ctx, patience-time.Since(c.s.raft.LastContact())); err != nil {
			return err
		}
	}
	return c.NetworkTransport.RequestPreVote(id, to, q, a)
}

// attach sets the raft instance whose timeout c controls. It must be called before raft's first election.
func (c *campaigns) attach(r *raft.Raft) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raft = r
}

// patience returns the time to allow for an election. The time depends on how many of this node's elections have
// failed: it is 0 after none, four heartbeats after one, and eight heartbeats after two or more.
func (c *campaigns) patience() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.patienceLocked()
}

func (c *campaigns) patienceLocked() time.Duration {
	return time.Duration(4*min(c.count, 2)) * c.o.Heartbeat
}

// record notes that this node has started an election in the given term. It lengthens the timeout for the next
// election, in case the current election fails.
func (c *campaigns) record(term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term != c.term && c.raft != nil {
		c.term, c.count = term, c.count+1
		c.setTimeout(c.patienceLocked())
	}
}

// end restores the usual election timeout.
func (c *campaigns) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count > 0 {
		c.count = 0
		c.setTimeout(c.o.Heartbeat)
	}
}

// setTimeout sets raft's election timeout. The caller holds mu.
func (c *campaigns) setTimeout(d time.Duration) {
	config := c.raft.ReloadableConfig()
	config.ElectionTimeout = d + electionSlack
	if err := c.raft.ReloadConfig(config); err != nil {
		c.o.Log.Warn("changing the election timeout failed", "err", err)
	}
}
