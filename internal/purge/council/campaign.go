package council

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
)

// This file lets an election succeed that needs the vote of a node with a slow disk. That node syncs its term and its
// vote first. If this takes longer than raft's election timeout, each vote arrives after the next election has begun.

// campaigns counts this node's elections since it last had a lease, and sets raft's election timeout. It is safe for
// concurrent use.
type campaigns struct {
	o *Options

	mu    sync.Mutex
	raft  *raft.Raft
	term  uint64 // of the last one
	count int
}

// RequestVote implements raft.Transport. It asks again while the election lasts, because a slow voter answers a
// repeated request without a write.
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

// RequestPreVote implements raft.WithPreVote. After a failed election, a node that has just voted for another one gives
// that one as much time as itself. Otherwise two candidates would keep ending each other's elections.
func (c caller) RequestPreVote(
	id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse,
) error {
	if patience := c.s.campaigns.patience(); patience > 0 {
		// raft counts a granted vote as a contact.
		if err := pause.For(c.s.ctx, patience-time.Since(c.s.raft.LastContact())); err != nil {
			return err
		}
	}
	return c.NetworkTransport.RequestPreVote(id, to, q, a)
}

// attach must be called before raft's first election.
func (c *campaigns) attach(r *raft.Raft) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raft = r
}

// patience returns how long an election gets after this node's failed ones: four heartbeats, and then eight.
func (c *campaigns) patience() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.patienceLocked()
}

func (c *campaigns) patienceLocked() time.Duration {
	return time.Duration(4*min(c.count, 2)) * c.o.Heartbeat
}

// record gives the next election more time if this one should fail.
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

// setTimeout is for callers that hold mu.
func (c *campaigns) setTimeout(d time.Duration) {
	config := c.raft.ReloadableConfig()
	config.ElectionTimeout = d + electionSlack
	if err := c.raft.ReloadConfig(config); err != nil {
		c.o.Log.Warn("changing the election timeout failed", "err", err)
	}
}
