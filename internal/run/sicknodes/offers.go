package sicknodes

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rookery/cluster"
	"rookery/internal/lib/pause"
	"rookery/internal/origin"
)

// The pause after a failed probe doubles from the first of these times to the second.
const firstProbePause, lastProbePause = 2 * time.Second, 8 * time.Second

// offers finds the buckets whose misses this node can fetch for others. A node without recent misses has not noticed
// an outage for all, so it sends a probe before it makes an offer. Only one goroutine may use it.
type offers struct {
	byOrigin map[*origin.Origin]*offer
	probers  sync.WaitGroup
}

// offer is the result of probing one origin.
type offer struct {
	hasResponded atomic.Bool
	cancel       context.CancelFunc
}

// update probes the origins of the wanted buckets, forgets all others, and returns the buckets that have responded.
func (s *offers) update(ctx context.Context, all map[string]*origin.Origin, wanted cluster.NameSet) cluster.NameSet {
	var names []string
	current := map[*origin.Origin]*offer{}
	for name, at := range all {
		if !wanted.Has(name) || !at.IsReachable() {
			continue
		}
		if current[at] == nil {
			current[at] = s.offerOf(ctx, at)
		}
		if current[at].hasResponded.Load() {
			names = append(names, name)
		}
	}
	for at, old := range s.byOrigin {
		if current[at] == nil {
			old.cancel()
		}
	}
	s.byOrigin = current
	return cluster.NameSetOf(names...)
}

// offerOf returns the offer for an origin. For a new one, it starts to probe until S3 responds or ctx ends.
func (s *offers) offerOf(ctx context.Context, at *origin.Origin) *offer {
	if known := s.byOrigin[at]; known != nil {
		return known
	}
	ctx, cancel := context.WithCancel(ctx)
	o := &offer{cancel: cancel}
	s.probers.Go(func() {
		for wait := firstProbePause; !at.Responds(ctx); wait = min(2*wait, lastProbePause) {
			if pause.For(ctx, wait) != nil {
				return
			}
		}
		o.hasResponded.Store(true)
	})
	return o
}
