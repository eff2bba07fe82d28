package council

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
	"rookery/internal/purge"
)

// PurgeWritten purges the objects of a write that S3 has completed, as Council.PurgeMany does. Claim must have
// succeeded for the buckets before the write. isCovered is true if no node with a lease can still serve what it cached
// from the buckets before the write. That is the case once all reports are complete. Without complete reports, it can
// also be reached by waiting for 14.3 s, or for almost three leases if that is longer, so the call may take longer than
// wait.
func (r Register) PurgeWritten(
	ctx context.Context, buckets []string, orders []purge.Order, wait time.Duration,
) (reports []*Report, isCovered bool, err error) {
	if err := checkOrders(orders); err != nil {
		return nil, false, err
	}
	c, err := r.Council()
	if err != nil {
		return nil, false, err
	}
	s, err := c.present()
	if err != nil {
		return nil, false, err
	}
	// The order of these steps matters. First, count the purge as uncommitted before the wait begins, so that the
	// horizon that this node reports to the leader cannot advance until the purge is committed. Second, check the lease
	// before the claims: if the leader has dropped this node's claims, a node with a lease is certain to have applied
	// that change.
	remove := c.uncommitted.add()
	canCover := c.o.State.Leased(c.o.Now()) && s.machine.facts().hasClaims(s.id, buckets) && c.leadersObeyHorizons(s)
	_, largest := s.machine.leases()
	began, covering := c.o.Now(), margin(writerWait(largest))
	if canCover {
		wait = max(wait, covering)
	}
	reports, err = c.submit(ctx, s, orders, began, wait)
	remove()
	if err != nil {
		return nil, false, err
	}
	c.awaitReports(ctx, reports, began, wait)
	if !slices.ContainsFunc(reports, func(r *Report) bool { return !r.Complete }) {
		return reports, true, nil
	}
	return reports, canCover && c.pauseUntil(ctx, began.Add(covering)) == nil && c.leadersObeyHorizons(s), nil
}

// leadersObeyHorizons reports whether, according to gossip, every possible leader takes this node's unpurged writes
// into account when it grants leases (see horizon.go). Two kinds of leader do not: the leader of a second council,
// which has no record of this node's claims, and a leader that runs 0.6.0.
func (c *Council) leadersObeyHorizons(s *replica) bool {
	if s.ctx.Err() != nil || len(c.inOtherCouncils(s.own.council)) > 0 {
		return false
	}
	listed := map[string]bool{}
	for _, m := range c.directory() {
		if m.IgnoresHorizons {
			return false
		}
		listed[m.Name] = true
	}
	return !slices.ContainsFunc(s.members(), func(m raft.Server) bool {
		return m.Suffrage == raft.Voter && !listed[nameOf(string(m.ID))]
	})
}

// pauseUntil waits until this node's clock reaches end. It returns an error if ctx ends or the Council closes first.
func (c *Council) pauseUntil(ctx context.Context, end time.Time) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(c.closing, cancel)
	defer stop()
	for c.o.Now().Before(end) {
		if err := pause.For(ctx, max(end.Sub(c.o.Now()), time.Millisecond)); err != nil {
			return err
		}
	}
	return nil
}
