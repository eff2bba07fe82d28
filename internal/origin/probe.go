package origin

import (
	"context"
	"slices"
	"time"

	"rookery/internal/origin/s3client"
)

// probeEvery is the interval between probes of a replica that has failed.
const probeEvery = time.Second

// probe runs until ctx ends. After a replica has failed, it probes the replica until a request or a probe succeeds. If
// a single key fails repeatedly, each failed request causes one probe, at most once a second.
func (o *Origin) probe(ctx context.Context, m *replica, every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		tick.Stop()
		select {
		case <-m.breaker.doubt:
		case <-ctx.Done():
			return
		}
		tick.Reset(every)
		for ill := true; ill; {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			ill = m.needsProbe() && o.probeOnce(ctx, m)
		}
	}
}

// needsProbe reports whether the replica should be probed: it has failed since its last success, it refuses the node's
// credentials, or its speed must be measured again.
func (m *replica) needsProbe() bool {
	return m.breaker.doubted() || m.client.Refused() != "" || m.unmeasured.Load()
}

// measure schedules a probe that measures the replica's speed within a second.
func (m *replica) measure() {
	if !m.unmeasured.Swap(true) {
		m.breaker.requestProbe()
	}
}

// probeOnce sends one probe, and reports whether more are needed.
func (o *Origin) probeOnce(ctx context.Context, m *replica) bool {
	var call s3client.Call
	if len(o.replicas) > 1 {
		call.Failover = m.breaker
	}
	m.unmeasured.Store(false)
	start := m.now()
	err := m.client.Probe(ctx, call)
	another := slices.ContainsFunc(o.replicas,
		func(other *replica) bool { return other != m && !other.breaker.doubted() })
	signal := signalOf(ctx, err)
	if m.isHealthy() && m.isThrottledAlone(err) {
		signal = silent
	}
	if m.breaker.current() != closed {
		m.speed.forget() // discard the measurements from the outage
	}
	if now := m.now(); signalOf(ctx, err) == good {
		m.recordHeaderLatency(now.Sub(start), now)
	}
	m.failsProbes.Store(signal >= bad)
	m.breaker.probed(signal, another)
	return !m.isHealthy() || signal != good
}

// Responds sends a probe to each replica until one succeeds, and reports whether one has. It skips replicas that are
// known to fail. The result does not count for the breakers.
func (o *Origin) Responds(ctx context.Context) bool {
	return slices.ContainsFunc(o.replicas, func(m *replica) bool { return m.respondsToProbe(ctx) })
}

// maxPardons limits how many times in a row checkByProbe may excuse a failure because a probe has succeeded. Without
// the limit, the breaker would never open for an S3 that responds to probes but fails all other requests.
// Refusals have no limit, because S3 may throttle all that is asked for now, and serve other keys.
const maxPardons = 20

// checkByProbe is called when a failure is about to open the breaker. It sends a probe, and returns the result that the
// breaker should count instead of that failure. If the probe succeeds, only some objects are broken, so the breaker
// must stay closed to keep the other objects readable.
func (m *replica) checkByProbe(ctx context.Context, failure error) error {
	if m.pardons.Load() >= maxPardons && !isThrottle(failure) {
		m.pardons.Store(0) // this failure opens the breaker; once it has closed, failures are excused again
		return failure
	}
	if m.isChecking.Swap(true) {
		return errNoSignal
	}
	defer m.isChecking.Store(false)
	ctx, cancel := context.WithTimeout(ctx, s3client.FailoverAfter)
	defer cancel()
	if signalOf(ctx, m.client.Probe(ctx, s3client.Call{})) == good {
		m.pardons.Add(1)
		return nil
	}
	return failure
}
