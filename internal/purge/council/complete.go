package council

import (
	"context"
	"errors"

	"rookery/internal/object"
)

// AwaitComplete waits until all purges up to the committed log index upTo are complete, no matter which node received
// them. After an error, such as a change of the leader, the caller may try again.
func (c *Council) AwaitComplete(ctx context.Context, upTo object.PurgeIndex) error {
	s, err := c.present()
	if err != nil {
		return err
	}
	if s.own.council != upTo.Council {
		return errOtherCouncil
	}
	_, largest := s.machine.leases()
	ctx, cancel := context.WithTimeout(ctx, margin(largest)+c.o.commitTimeout())
	defer cancel()
	stop := context.AfterFunc(s.ctx, cancel)
	defer stop()
	// Ask the leader to wait for completion, so that the index is tracked only once even if many nodes wait for it.
	_, err = s.callLeader(ctx, &request{Op: opComplete, Number: upTo.Applied})
	if err == nil && len(c.inOtherCouncils(s.own.council)) > 0 {
		return errTwoCouncils
	}
	return err
}

var errLeaderBehind = errors.New("the leader has not applied the entry yet")

// awaitComplete waits until the purges up to the given log index are complete.
func (s *replica) awaitComplete(ctx context.Context, number uint64) error {
	if err := s.o.State.Await(ctx, object.PurgeIndex{Council: s.own.council, Applied: number}); err != nil {
		return err
	}
	st, err := s.fetchStanding(ctx)
	if err != nil {
		return err
	}
	if st.Applied < number {
		return errLeaderBehind
	}
	p := s.tracker.watch(s.own.council, number, st)
	if !s.tracker.await(ctx, p) {
		return ctx.Err()
	}
	return nil
}
