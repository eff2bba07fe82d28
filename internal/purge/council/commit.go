package council

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
	"rookery/internal/purge"
)

// commitTimeout is the minimum time for which a purge keeps trying to reach a leader.
func (o *Options) commitTimeout() time.Duration { return 4 * o.Heartbeat }

// commit sends a batch of purges to the leader, and retries until the batch is committed, even if the leader changes.
// It tries for at least commitTimeout. If the argument wait is longer, commit tries for up to that long, but only while
// gossip lists a quorum as running.
func (s *replica) commit(ctx context.Context, batch []purge.Order, wait time.Duration) (*response, error) {
	began := s.o.Now()
	ctx, cancel := context.WithTimeout(ctx, max(wait, s.o.commitTimeout()))
	defer cancel()
	stop := context.AfterFunc(s.ctx, cancel)
	defer stop()
	q := &request{Op: opPurge, Entries: [][]byte{encodeOrders(batch)}}
	// Ask the leader to delay its response briefly, so that the response can usually report that all members have
	// applied the purge.
	if hold := s.o.Heartbeat / 20; wait > 2*hold {
		q.Wait = hold
	}
	if details := encodeDetails(batch, s.o.HasEvents); details != nil {
		q.Details = [][]byte{details}
	}
	why := errNotLeader
	for {
		a, err := s.send(ctx, q)
		if err == nil && len(a.Outcomes) != len(batch) {
			err = errEntry
		}
		if err == nil {
			return a, nil
		}
		if ctx.Err() == nil {
			why = err
		}
		late := s.o.Now().Sub(began) >= s.o.commitTimeout()
		if late && !s.quorumIsUp() || pause.For(ctx, s.o.Heartbeat/20) != nil {
			return nil, why
		}
	}
}

// send sends entries to the leader.
func (s *replica) send(ctx context.Context, q *request) (*response, error) {
	ctx, cancel := context.WithTimeout(ctx, s.o.commitTimeout()/2) // use half, to leave time for a retry
	defer cancel()
	return s.callLeader(ctx, q)
}

// callLeader sends a request to the leader, which may be this node. It gives up as soon as another node becomes the
// leader. A leader that hangs keeps its connections open, so the request would not fail by itself.
func (s *replica) callLeader(ctx context.Context, q *request) (*response, error) {
	leader := s.leader()
	switch leader {
	case "":
		return &response{}, errNotLeader
	case s.id:
		return s.handle(ctx, s.id, q)
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		for pause.For(ctx, s.o.Heartbeat/20) == nil {
			if now := s.leader(); now != leader && now != "" {
				cancel()
			}
		}
	})
	return s.call(ctx, leader, q)
}

// quorumIsUp reports whether gossip lists a majority of the voters as running, so that they
// can elect a leader.
func (s *replica) quorumIsUp() bool {
	running := make(map[string]bool)
	for _, n := range s.host.directory() {
		running[n.RaftID] = !n.Failed && n.Council == s.own.council
	}
	voters, up := 0, 0
	for _, m := range s.members() {
		if m.Suffrage != raft.Voter {
			continue
		}
		voters++
		if running[string(m.ID)] {
			up++
		}
	}
	return 2*up > voters
}

// propose commits the purge entries of a request. It returns errNotLeader unless this node is the leader.
func (s *replica) propose(ctx context.Context, q *request) (*response, error) {
	f := s.leadership.Load()
	if f == nil {
		return nil, errNotLeader
	}
	a, last := new(response), uint64(0)
	for i, e := range q.Entries {
		if _, err := decodeAny(e); err != nil {
			return nil, err
		}
		entry := raft.Log{Data: e}
		if i < len(q.Details) {
			entry.Extensions = q.Details[i]
		}
		number, result, err := s.apply(ctx, entry)
		if err != nil {
			return nil, err
		}
		outcomes, ok := result.([]outcome)
		if !ok {
			return nil, errEntry
		}
		a.Outcomes, last = append(a.Outcomes, outcomes...), number
	}
	if q.Wait > 0 {
		holding, cancel := context.WithTimeout(ctx, q.Wait)
		defer cancel()
		s.awaitConfirmations(holding, f, last)
	}
	// Read the list of members (in the standing) only after the commit. A node that joins later is missing from the
	// list. The purge need not wait for such a node, because the node must apply this purge before it can get a lease.
	var err error
	a.Standing, err = s.standing(f)
	return a, err
}
