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
// from the buckets before the write. Normally the write is covered because all of its purges are complete. If some stay
// incomplete, PurgeWritten may instead cover the write by waiting for 14.3 s, or for almost three leases if that is
// longer. The call may therefore take longer than the argument wait.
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
	// The order of the next steps matters. First, count the purge as uncommitted before the wait begins. This keeps the
	// node's horizon (see horizon.go) from advancing until the purge is committed. Second, check the lease before
	// checking the claims (this node's announcements of writes to the buckets). The leader may have dropped the claims,
	// and only a node with a lease is certain to have applied that change.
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
// into account when it grants leases (see horizon.go). The leader of a second council ignores these writes, because it
// has no record that this node is writing. A voter that gossip does not list may belong to such a council.
func (c *Council) leadersObeyHorizons(s *replica) bool {
	if s.ctx.Err() != nil || len(c.inOtherCouncils(s.own.council)) > 0 {
		return false
	}
	listed := map[string]bool{}
	for _, m := range c.directory() {
		listed[m.Name] = true
	}
	return !slices.ContainsFunc(s.members(), func(m raft.Server) bool {
		return m.Suffrage == raft.Voter && !listed[nameOf(string(m.ID))]
	})
}

// pauseUntil waits until this node's clock reaches the time end. It returns an error if ctx ends or the Council closes
// first.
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
