package origin

import (
	"context"
	"slices"
	"sync"
	"time"
)

// LongDelay is the time until S3's response from which a node's path to S3 may be at fault. A store on another
// continent responds sooner.
const LongDelay = 500 * time.Millisecond

const (
	// Each late response raises the score of a replica, up to maxDelayScore, and each prompt one lowers it. The replica
	// is delayed from delayedScore on.
	delayedScore, maxDelayScore = 3, 4
	// delayedFor is how long the last late response counts.
	delayedFor = 30 * time.Second
)

// delays notices that most responses of a replica take longer than LongDelay. Safe for concurrent use.
type delays struct {
	mu     sync.Mutex
	score  int
	lateAt time.Time
}

// count counts a request, unless it has failed.
func (d *delays) count(start, end time.Time, signal healthSignal) {
	if signal != good {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if end.Sub(start) < LongDelay {
		d.score = max(d.score-1, 0)
		return
	}
	d.score, d.lateAt = min(d.score+1, maxDelayScore), end
}

func (d *delays) areLong(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.score >= delayedScore && now.Sub(d.lateAt) < delayedFor
}

// IsDelayed reports whether most recent responses of a replica have taken longer than LongDelay.
func (o *Origin) IsDelayed() bool {
	return slices.ContainsFunc(o.replicas, func(m *replica) bool { return m.delays.areLong(m.now()) })
}

// TimeProbe returns how long S3 takes to respond to a probe, which is the same request on all nodes. It probes the
// first replica that works or, if reads may choose, the fastest. The result does not count for the breakers.
func (o *Origin) TimeProbe(ctx context.Context) (took time.Duration, hasResponded bool) {
	for _, m := range o.replicas {
		start := m.now()
		if !m.respondsToProbe(ctx) {
			continue
		}
		if own := m.now().Sub(start); !hasResponded || own < took {
			took, hasResponded = own, true
		}
		if !o.ChoosesReplicas() {
			break
		}
	}
	return took, hasResponded
}

// respondsToProbe sends a probe, unless the replica is known to fail, and reports whether it has succeeded.
func (m *replica) respondsToProbe(ctx context.Context) bool {
	return m.isHealthy() && m.client.Refused() == "" && signalOf(ctx, m.client.Probe(ctx)) == good
}
