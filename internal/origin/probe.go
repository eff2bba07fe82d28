package origin

import (
	"context"
	"slices"
	"time"

	"rookery/internal/origin/s3client"
)

// probeEvery is the interval of probes for a replica that has failed.
const probeEvery = time.Second

// probe sends probes to a replica from its first failure until a request or a probe succeeds. It
// stops when ctx ends. A single key that fails repeatedly causes one probe for each request, at
// most one a second.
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

// needsProbe reports whether a failure is still unexplained, or the replica is to be measured.
func (m *replica) needsProbe() bool {
	return m.breaker.doubted() || m.client.Refused() != "" || m.unmeasured.Load()
}

// measure lets the prober measure the replica within a second.
func (m *replica) measure() {
	if !m.unmeasured.Swap(true) {
		m.breaker.requestProbe()
	}
}

// probeOnce sends one probe, and reports whether more are needed.
func (o *Origin) probeOnce(ctx context.Context, m *replica) bool {
	asking := ctx
	if len(o.replicas) > 1 {
		asking = s3client.WithFailover(ctx, m.breaker)
	}
	m.unmeasured.Store(false)
	start := m.now()
	err := m.client.Probe(asking)
	another := slices.ContainsFunc(o.replicas,
		func(other *replica) bool { return other != m && !other.breaker.doubted() })
	signal := signalOf(ctx, err)
	if m.breaker.current() != closed {
		m.speed.forget() // what was measured during the failure
	}
	m.timeHeader(ctx, start, err)
	m.breaker.probed(signal, another)
	if m.breaker.current() != closed {
		m.slots.forgetFailures() // its 503s were those of a failure, not of too many requests
		return true
	}
	return signal != good
}

// Responds sends a probe to each replica until one succeeds, and reports whether one has. It skips replicas that are
// known to fail. The result does not count for the breakers.
func (o *Origin) Responds(ctx context.Context) bool {
	return slices.ContainsFunc(o.replicas, func(m *replica) bool { return m.respondsToProbe(ctx) })
}

// maxPardons limits how often in a row a probe keeps the breaker closed. An S3 may fail all requests but probes.
const maxPardons = 20

// checkByProbe is called for the failure that would open the breaker, and returns the result to count in its place. If
// S3 responds to a probe, only some objects are broken, and the others must stay readable.
func (m *replica) checkByProbe(ctx context.Context, failure error) error {
	if m.pardons.Load() >= maxPardons {
		return failure
	}
	if m.isChecking.Swap(true) {
		return errNoSignal
	}
	defer m.isChecking.Store(false)
	ctx, cancel := context.WithTimeout(ctx, s3client.FailoverAfter)
	defer cancel()
	if signalOf(ctx, m.client.Probe(ctx)) == good {
		m.pardons.Add(1)
		return nil
	}
	return failure
}
