// Package withdrawal takes a node out of its load balancer while it refuses writes that most other nodes accept. Only
// the probes of readiness change: the node stays in the ring, and answers the requests that still reach it.
//
// Nodes announce through gossip that they refuse writes. If more than a third do, the fault is not theirs, and all stay
// ready for reads.
package withdrawal

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/cluster"
	"rookery/internal/lib/pause"
)

const (
	checkEvery = 500 * time.Millisecond
	// announceAfter keeps a starting node, and a short gap between two leases, out of gossip.
	announceAfter = 2 * time.Second
	// withdrawAfter is how long a node must have refused writes, as one of few, until it withdraws.
	withdrawAfter = 10 * time.Second
	// A node returns when it has been able to take writes for its back-off. That doubles with each withdrawal, and
	// starts again after a quiet time.
	firstBackOff, longestBackOff, quietTime = 5 * time.Second, 5 * time.Minute, 15 * time.Minute
)

// Options are the arguments of New. All are required.
type Options struct {
	Name string // of this node
	// StaysReady is for a node whose clients have no other one to turn to. It is never withdrawn.
	StaysReady bool
	// Refuses reports whether a bucket has writes, and this node cannot take them.
	Refuses func() bool
	// Members returns the nodes that gossip lists.
	Members func() []cluster.Member
	// Announce tells the other nodes whether this one refuses writes.
	Announce func(refuses bool) error
	Log      *slog.Logger
	Metrics  *metrics.Set
}

// Watcher decides whether a node is withdrawn. Only IsWithdrawn is safe for concurrent use.
type Watcher struct {
	o           Options
	isWithdrawn atomic.Bool

	tookAt    time.Time // when the node last could take writes
	refusedAt time.Time // when it last could not
	usualAt   time.Time // when it last could take them, or was one of many that could not
	backOff   time.Duration
	returned  time.Time
}

// New returns a Watcher of a node that is not withdrawn, and registers its gauges.
func New(o Options) *Watcher {
	now := time.Now()
	w := &Watcher{o: o, tookAt: now, usualAt: now}
	gauges := map[string]func() bool{"rookery_writes_refused": o.Refuses, "rookery_withdrawn": w.IsWithdrawn}
	for name, is := range gauges {
		o.Metrics.NewGauge(name, func() float64 {
			if is() {
				return 1
			}
			return 0
		})
	}
	return w
}

// IsWithdrawn reports whether the node should fail the probes of readiness.
func (w *Watcher) IsWithdrawn() bool { return w.isWithdrawn.Load() }

// Run watches the node until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	isAnnounced := false
	for pause.For(ctx, checkEvery) == nil {
		now := time.Now()
		w.check(now)
		// A node that waits for its back-off still counts for the third.
		if refuses := now.Sub(w.tookAt) >= announceAfter || w.IsWithdrawn(); refuses != isAnnounced {
			isAnnounced = refuses
			_ = w.o.Announce(refuses) // fails only if the node is closing
		}
	}
}

// check withdraws the node, or lets it return.
func (w *Watcher) check(now time.Time) {
	refuses := w.o.Refuses()
	if refuses {
		w.refusedAt = now
	} else {
		w.tookAt = now
	}
	isOneOfFew := !w.o.StaysReady && (refuses || w.IsWithdrawn()) && w.isOneOfFew()
	if !refuses || !isOneOfFew {
		w.usualAt = now
	}
	switch {
	case !w.IsWithdrawn() && now.Sub(w.usualAt) >= withdrawAfter:
		if w.backOff = min(2*w.backOff, longestBackOff); now.Sub(w.returned) > quietTime {
			w.backOff = firstBackOff
		}
		w.isWithdrawn.Store(true)
		w.o.Log.Warn("not ready: this node refuses writes that most others take", "returns_after", w.backOff)
	case w.IsWithdrawn() && (!isOneOfFew || now.Sub(w.refusedAt) >= w.backOff):
		w.returned = now
		w.isWithdrawn.Store(false)
		w.o.Log.Info("ready again", "refuses_writes", refuses)
	}
}

// isOneOfFew reports whether at most a third of the serving nodes refuse writes, if this one does.
func (w *Watcher) isOneOfFew() bool {
	serving, refusing := 1, 1
	for _, m := range w.o.Members() {
		if m.Name == w.o.Name || m.State != cluster.Ready || m.Weight == 0 { // no load balancer sends clients there
			continue
		}
		if serving++; m.RefusesWrites {
			refusing++
		}
	}
	return 3*refusing <= serving
}
