package council

import (
	"context"
	"time"

	"rookery/internal/purge"
)

// commitTimeout is how long a purge looks for a leader that can commit it.
func (o *Options) commitTimeout() time.Duration { return 4 * o.Heartbeat }

// commit sends a batch to the leader until it is committed. The leader may change
// meanwhile.
func (s *replica) commit(ctx context.Context, batch []purge.Order) (*answer, error) {
	ctx, cancel := context.WithTimeout(ctx, s.c.o.commitTimeout())
	defer cancel()
	stop := context.AfterFunc(s.ctx, cancel)
	defer stop()
	entries := [][]byte{encodeOrders(batch)}
	why := errNotLeader
	for {
		a, err := s.send(ctx, entries)
		if err == nil && len(a.Outcomes) != len(batch) {
			err = errEntry
		}
		if err == nil {
			return a, nil
		}
		if ctx.Err() == nil {
			why = err
		}
		if !pause(ctx, s.c.o.Heartbeat/20) {
			return nil, why
		}
	}
}

// send sends entries to the leader, which may be this node.
func (s *replica) send(ctx context.Context, entries [][]byte) (*answer, error) {
	ctx, cancel := context.WithTimeout(ctx, s.c.o.commitTimeout()/2) // leaves time to try another leader
	defer cancel()
	switch leader := s.leader(); leader {
	case "":
		return nil, errNotLeader
	case s.c.id:
		return s.propose(ctx, entries)
	default:
		return s.call(ctx, leader, &request{Op: opPurge, Entries: entries})
	}
}

// propose commits entries of orders. Only the leader can.
func (s *replica) propose(ctx context.Context, entries [][]byte) (*answer, error) {
	f := s.leadership.Load()
	if f == nil {
		return nil, errNotLeader
	}
	a := new(answer)
	for _, e := range entries {
		if _, err := decodeAny(e); err != nil {
			return nil, err
		}
		_, response, err := s.apply(ctx, e)
		if err != nil {
			return nil, err
		}
		outcomes, ok := response.([]outcome)
		if !ok {
			return nil, errEntry
		}
		a.Outcomes = append(a.Outcomes, outcomes...)
	}
	if s.leadership.Load() != f { // another leader may have granted leases since
		return nil, errNotLeader
	}
	// Read the members after the commit: a node that joins later applies these
	// orders before it can get a lease.
	st := s.standing(f)
	a.Standing = &st
	return a, nil
}
