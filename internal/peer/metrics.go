package peer

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"
)

// counters are the metrics of a node's client or server.
type counters struct {
	requests  *metrics.Counter
	bytes     *metrics.Counter
	clear     *metrics.Counter            // unencrypted body bytes; the field bytes counts them too
	unchecked *metrics.Counter            // body bytes sent without CRCs; the field clear counts them too
	errors    map[string]*metrics.Counter // keyed by the label that kindOf returns
	refused   [reasons]*metrics.Counter
}

// newCounters registers the metrics for a role, which is "client" or "server". The function open returns the current
// number of connections.
func newCounters(set *metrics.Set, role string, open func() float64) *counters {
	f := &counters{
		requests:  set.NewCounter(fmt.Sprintf(`rookery_peer_requests_total{role=%q}`, role)),
		bytes:     set.NewCounter(fmt.Sprintf(`rookery_peer_body_bytes_total{role=%q}`, role)),
		clear:     set.NewCounter(fmt.Sprintf(`rookery_peer_clear_bytes_total{role=%q}`, role)),
		unchecked: set.NewCounter(fmt.Sprintf(`rookery_peer_unchecked_bytes_total{role=%q}`, role)),
		errors:    make(map[string]*metrics.Counter),
	}
	for _, kind := range kinds() {
		f.errors[kind] = set.NewCounter(fmt.Sprintf(`rookery_peer_errors_total{role=%q,kind=%q}`, role, kind))
	}
	for why := refusedMalformed; why < reasons; why++ {
		f.refused[why] = set.NewCounter(fmt.Sprintf(`rookery_peer_refused_total{role=%q,reason=%q}`, role, why))
	}
	set.NewGauge(fmt.Sprintf(`rookery_peer_connections{role=%q}`, role), open)
	return f
}

// countBytes counts n body bytes that were transferred in a frame of the given type.
func (f *counters) countBytes(n int64, in frameType) {
	f.bytes.AddInt64(n)
	if in.isClear() {
		f.clear.AddInt64(n)
	}
	if in == frameUnchecked {
		f.unchecked.AddInt64(n)
	}
}

func (f *counters) fail(err error) { f.errors[kindOf(err)].Inc() }

func (f *counters) refuse(why reason) {
	if why >= reasons { // an unknown reason comes from a later protocol version
		why = refusedProtocol
	}
	f.refused[why].Inc()
}

// privateSet returns set, or a new metrics set if set is nil. The argument is nil for nodes without metrics, mostly in
// tests.
func privateSet(set *metrics.Set) *metrics.Set {
	if set == nil {
		return metrics.NewSet()
	}
	return set
}
