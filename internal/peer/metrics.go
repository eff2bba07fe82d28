package peer

import (
	"fmt"

	"github.com/VictoriaMetrics/metrics"
)

// counters are the metrics of a node's client or server.
type counters struct {
	requests  *metrics.Counter
	bytes     *metrics.Counter
	clear     *metrics.Counter            // bytes sent outside of TLS; also counted in bytes
	unchecked *metrics.Counter            // the part of clear that was sent without CRCs
	errors    map[string]*metrics.Counter // by kind
	refused   [reasons]*metrics.Counter
}

// newCounters registers the metrics of role. open returns its number of connections.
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

// countBytes counts bytes of bodies.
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
	if why >= reasons { // from a later protocol version
		why = refusedProtocol
	}
	f.refused[why].Inc()
}

// privateSet returns a new set if set is nil, for nodes without metrics, mostly in tests.
func privateSet(set *metrics.Set) *metrics.Set {
	if set == nil {
		return metrics.NewSet()
	}
	return set
}
