package council

import (
	"sync"

	"github.com/hashicorp/raft"
)

// notices tells followers about a commit at once, because every purge waits until all members have applied it. raft
// itself would send the commit index only with the next entry, or after its CommitTimeout.
//
// A notice is an AppendEntries request without entries, like the request that raft sends after CommitTimeout. A notice
// refers to the last entry that the follower has acknowledged, and commits no later entry. A lost, delayed or reordered
// notice therefore does no harm (Raft paper, figure 2).
type notices struct {
	raft    *raft.Raft
	network *raft.NetworkTransport

	mu        sync.Mutex // guards all below
	term      uint64
	followers map[raft.ServerID]*follower // the state of each follower in the term above
	closed    bool
	sending   sync.WaitGroup
}

// follower is the leader's record of how much of the log one member has acknowledged in one term.
type follower struct {
	// notice is the template for the member's next notice. Its PrevLogEntry is the last entry that the member has
	// acknowledged, and its LeaderCommitIndex is the highest commit index that was sent to the member.
	notice raft.AppendEntriesRequest
	busy   bool // true while a notice is being sent to the member
}

// acknowledged records that a member has accepted one of raft's AppendEntries requests.
func (n *notices) acknowledged(id raft.ServerID, q *raft.AppendEntriesRequest) {
	notice := *q
	if len(q.Entries) > 0 {
		last := q.Entries[len(q.Entries)-1]
		notice.PrevLogEntry, notice.PrevLogTerm, notice.Entries = last.Index, last.Term, nil
	}
	if notice.PrevLogEntry == 0 { // ignore a heartbeat, because it says nothing about the member's log
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if q.Term < n.term {
		return
	}
	if q.Term > n.term {
		n.term, n.followers = q.Term, make(map[raft.ServerID]*follower)
	}
	f := n.followers[id]
	if f == nil {
		f = new(follower)
		n.followers[id] = f
	}
	notice.LeaderCommitIndex = max(min(q.LeaderCommitIndex, notice.PrevLogEntry), f.notice.LeaderCommitIndex)
	f.notice = notice
	n.start(id, f)
}

// committed tells the followers the new commit index. Call it after the commit index has advanced.
func (n *notices) committed() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, f := range n.followers {
		n.start(id, f)
	}
}

// start sends the commit index to a follower in the background. It does nothing if the follower has no newer commit to
// learn, or if a notice is already being sent to it. The caller holds mu.
func (n *notices) start(id raft.ServerID, f *follower) {
	if f.busy {
		return
	}
	q := n.next(f)
	if q == nil {
		return
	}
	f.busy = true
	n.sending.Go(func() {
		// Ignore an error, because raft also sends the commit index itself.
		_ = n.network.AppendEntries(id, raft.ServerAddress(id), q, new(raft.AppendEntriesResponse))
		n.mu.Lock()
		defer n.mu.Unlock()
		f.busy = false
		n.start(id, f)
	})
}

// next returns the request that tells a follower a newer commit index, or nil if there is nothing to tell. The caller
// holds mu.
func (n *notices) next(f *follower) *raft.AppendEntriesRequest {
	commit := min(n.raft.CommitIndex(), f.notice.PrevLogEntry)
	// Check the term after reading the commit index. If the term has changed, the commit index may refer to other
	// entries than those that the follower has acknowledged, and must not be sent.
	if n.closed || commit <= f.notice.LeaderCommitIndex || n.raft.CurrentTerm() != f.notice.Term {
		return nil
	}
	f.notice.LeaderCommitIndex = commit
	q := f.notice
	return &q
}

// close waits for the notices that are being sent. The caller must close raft's network first.
func (n *notices) close() {
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	n.sending.Wait()
}
