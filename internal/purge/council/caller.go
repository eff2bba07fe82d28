package council

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
)

// caller wraps raft's transport, and retries failed calls itself after a short delay. raft's own retries would double
// their delay after every failed call, up to ten seconds. That is too long, because a member that comes back gets no
// lease until the leader calls that member. The wrapper also passes the members' responses on to replica.notices and
// leadership.contacts.
type caller struct {
	*raft.NetworkTransport
	s *replica
}

// maxCallBytes limits the entries of one call, which must end within the transport's timeout. raft allows a snapshot
// one timeout for as many bytes, so both reach a member over a link of 1 Mbit/s.
const maxCallBytes = raft.DefaultTimeoutScale

// AppendEntries implements raft.Transport. raft limits only the number of a request's entries, so a large request is
// sent in several calls. The response is that of the last call, or of the first one that the member refuses.
func (c caller) AppendEntries(
	id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse,
) error {
	if q.PrevLogEntry == 0 && len(q.Entries) == 0 {
		c.s.delayHeartbeat(string(id))
	}
	for q != nil {
		var part *raft.AppendEntriesRequest
		part, q = splitRequest(q)
		if err := c.call(id, to, part, a); err != nil || !a.Success {
			return err
		}
	}
	return nil
}

// splitRequest returns a request for the first entries of q, at least one and otherwise at most maxCallBytes, and a
// request for the others. rest is nil if there are no others.
func splitRequest(q *raft.AppendEntriesRequest) (first, rest *raft.AppendEntriesRequest) {
	size := 0
	for i, entry := range q.Entries {
		size += len(entry.Data) + len(entry.Extensions)
		if i == 0 || size <= maxCallBytes {
			continue
		}
		first, rest = new(*q), new(*q)
		last := q.Entries[i-1]
		// The member must not commit entries of its own log that this call has not compared with the leader's.
		first.Entries, first.LeaderCommitIndex = q.Entries[:i], min(q.LeaderCommitIndex, last.Index)
		rest.Entries, rest.PrevLogEntry, rest.PrevLogTerm = q.Entries[i:], last.Index, last.Term
		return first, rest
	}
	return q, nil
}

// call sends one request. It retries until the member responds or is removed, or until this node is no longer the
// leader. Retrying is safe, because members accept entries that they already have.
func (c caller) call(
	id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse,
) error {
	longest := c.s.o.Heartbeat / 2 // the interval of raft's heartbeats
	for wait := 10 * time.Millisecond; ; wait = min(2*wait, longest) {
		sent := c.s.o.Now()
		err := c.NetworkTransport.AppendEntries(id, to, q, a)
		if err == nil {
			c.s.responded(string(id), c.s.o.Now().Sub(sent), len(q.Entries) > 0)
		}
		if err == nil && a.Success {
			c.s.notices.acknowledged(id, q)
		}
		if err == nil || pause.For(c.s.ctx, wait) != nil || !c.s.leadsIn(q.Term, string(id)) {
			return err
		}
	}
}

// delayHeartbeat delays a heartbeat to a non-voter, to reduce the leader's work. raft sends each member up to ten
// heartbeats a second, and sending them is most of the work of an idle leader with many members. The delay is safe,
// because a non-voter starts no election.
func (s *replica) delayHeartbeat(id string) {
	f := s.leadership.Load()
	if f == nil || !slices.Contains(s.members(), raft.Server{
		Suffrage: raft.Nonvoter, ID: raft.ServerID(id), Address: raft.ServerAddress(id),
	}) {
		return
	}
	_ = pause.For(f.ctx, s.o.Heartbeat/4) // ignore the error: raft notices the end of the leadership itself
}

// leadsIn reports whether this node is still the leader in the given term, and id is still a member.
func (s *replica) leadsIn(term uint64, id string) bool {
	return s.leadership.Load() != nil && s.raft.CurrentTerm() == term && memberOf(s.members(), id)
}
