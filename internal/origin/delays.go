package origin

import (
	"context"
	"slices"
	"time"

	"rookery/internal/origin/s3client"
)

// LongDelay is the response time above which a node suspects a fault in its network path to S3. Even a store on another
// continent responds sooner.
const LongDelay = 500 * time.Millisecond

const (
	// Each response that takes LongDelay or more raises the score of a replica, up to maxDelayScore, and each faster
	// response lowers the score. The replica counts as delayed while its score is at least delayedScore.
	delayedScore, maxDelayScore = 3, 4
	// delayedFor is how long a replica can count as delayed after its last late response.
	delayedFor = 30 * time.Second
)

// IsDelayed reports whether most recent responses of a replica have taken longer than LongDelay.
func (o *Origin) IsDelayed() bool {
	return slices.ContainsFunc(o.replicas, func(m *replica) bool { return m.speed.isDelayed(m.now()) })
}

// TimeProbe returns how long S3 takes to respond to a probe. All nodes send the same probe, so their times are
// comparable. TimeProbe normally returns the time of the first working replica. If ChoosesReplicas is true, it returns
// the time of the fastest replica. The probes do not affect the breakers.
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

// respondsToProbe sends a probe, and reports whether the probe has succeeded. If the replica is already known to fail,
// respondsToProbe returns false without a probe.
func (m *replica) respondsToProbe(ctx context.Context) bool {
	return m.isHealthy() && m.client.Refused() == "" && signalOf(ctx, m.client.Probe(ctx, s3client.Call{})) == good
}
