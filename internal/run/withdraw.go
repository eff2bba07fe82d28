package run

import (
	"slices"
	"sync/atomic"
	"time"

	"rookery/internal/config"
	"rookery/internal/config/reliance"
	"rookery/internal/purge"
	"rookery/internal/run/withdrawal"
	"rookery/internal/writes"
)

// refusals says why a node refuses writes. Safe for concurrent use.
type refusals struct {
	live   *current
	state  *purge.State
	writer atomic.Pointer[writes.Writer] // nil until the node is in its cluster
}

// forLease reports whether the node has no lease, and a bucket has writes that need one.
func (r *refusals) forLease() bool {
	if r.state.Leased(time.Now()) {
		return false
	}
	cfg, w := r.live.config(), r.writer.Load()
	isFull := w != nil && w.IsFull()
	for i := range cfg.Buckets {
		if b := &cfg.Buckets[i]; b.Writes && (isFull || reliance.OfAnyName(cfg, b.Name)) {
			return true
		}
	}
	return false
}

// forDisk reports whether the disk is too slow for writes.
func (r *refusals) forDisk() bool {
	w := r.writer.Load()
	return w != nil && w.HasSlowDisk() && hasWrites(r.live.config())
}

// newWithdrawal returns the watcher that takes the node out of its load balancer while it refuses writes. It must not
// run before the membership has joined.
func newWithdrawal(e env, r *refusals, m *membership) *withdrawal.Watcher {
	return withdrawal.New(withdrawal.Options{
		Name: e.cfg.Node.Name, StaysReady: e.cfg.Cluster.Weight == 0, Members: m.gossipMembers,
		Log: e.log, Metrics: e.metrics,
		Refuses:  func() bool { return r.forLease() || r.forDisk() },
		Announce: func(refuses bool) error { return m.cluster.SetRefusesWrites(refuses) },
	})
}

// readyForProbes returns what the probes of load balancers get.
func readyForProbes(life *lifecycle, w *withdrawal.Watcher) func() bool {
	return func() bool { return life.isReady() && !w.IsWithdrawn() }
}

func hasWrites(cfg *config.Config) bool {
	return slices.ContainsFunc(cfg.Buckets, func(b config.Bucket) bool { return b.Writes })
}
