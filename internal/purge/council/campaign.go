package council

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
)

// This file lets an election succeed that needs the vote of a node with a slow disk. That node syncs its term and its
// vote first. If this takes longer than raft's election timeout, each vote arrives after the next election has begun.

// campaigns counts this node's elections since it last had a lease.
type campaigns struct {
	mu    sync.Mutex
	term  uint64 // of the last one
	count int
}

// RequestVote implements raft.Transport. It asks again while the election lasts, because a slow voter answers a
// repeated request without a write.
func (c caller) RequestVote(
	id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse,
) error {
	s := c.s
	s.recordCampaign(q.Term)
	for {
		err := c.NetworkTransport.RequestVote(id, to, q, a)
		if err == nil || pause.For(s.ctx, s.o.Heartbeat/10) != nil ||
			s.raft.State() != raft.Candidate || s.raft.CurrentTerm() != q.Term {
			return err
		}
	}
}

// recordCampaign gives the next election more time if this one should fail: four heartbeats, and then eight.
func (s *replica) recordCampaign(term uint64) {
	c := &s.campaigns
	c.mu.Lock()
	defer c.mu.Unlock()
	if term != c.term {
		c.term, c.count = term, c.count+1
		s.setElectionTimeout(4 * min(c.count, 2))
	}
}

// endCampaigns restores the usual election timeout.
func (s *replica) endCampaigns() {
	c := &s.campaigns
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count > 0 {
		c.count = 0
		s.setElectionTimeout(1)
	}
}

func (s *replica) setElectionTimeout(heartbeats int) {
	config := s.raft.ReloadableConfig()
	config.ElectionTimeout = time.Duration(heartbeats)*s.o.Heartbeat + electionSlack
	if err := s.raft.ReloadConfig(config); err != nil {
		s.o.Log.Warn("changing the election timeout failed", "err", err)
	}
}
