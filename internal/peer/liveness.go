package peer

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

// silenceMemory is how long the client sends no requests to a node that has stopped responding. After that time, one
// request is sent to the node as a probe, and all other requests skip the node until the probe has ended. So a hung
// node delays only one request at a time.
const silenceMemory = time.Second

// errSilent is returned for a request to a node that has recently stopped responding.
var errSilent = fmt.Errorf("%w: the node was silent a moment ago", object.ErrUnreachable)

// liveness records each node's last sign of life, and which nodes are silent (have stopped responding). A sign of life
// is a frame that proves that the node is running now: a frameWelcome, a frameHead, or any other frame that the client
// had to wait for. A frame that could be read without waiting proves nothing, because it may have been in the socket
// for a long time. liveness is safe for concurrent use.
type liveness struct {
	now func() time.Time
	log *slog.Logger

	mu    sync.Mutex
	nodes map[string]*nodeLiveness

	found   *metrics.Counter // times that a node became silent
	skipped *metrics.Counter // requests that were not sent to a silent node
}

// nodeLiveness is the state of one node. liveness.mu guards it.
type nodeLiveness struct {
	heard   time.Time // last sign of life
	silent  bool
	until   time.Time // when the next probe may be sent
	probing bool      // a probe is in progress
}

func newLiveness(now func() time.Time, log *slog.Logger, set *metrics.Set) *liveness {
	v := &liveness{
		now: now, log: log, nodes: make(map[string]*nodeLiveness),
		found:   set.NewCounter("rookery_peer_silences_total"),
		skipped: set.NewCounter("rookery_peer_skipped_requests_total"),
	}
	set.NewGauge("rookery_peer_silent_nodes", func() float64 { return float64(v.silent()) })
	return v
}

func (v *liveness) of(node string) *nodeLiveness {
	n := v.nodes[node]
	if n == nil {
		n = &nodeLiveness{}
		v.nodes[node] = n
	}
	return n
}

// admit returns errSilent if no request may be sent to node, because the node has stopped responding. If admit returns
// probe as true, the request tests whether the node has recovered, and the caller must call probed when the request has
// ended.
func (v *liveness) admit(node string) (probe bool, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	n := v.of(node)
	switch {
	case !n.silent:
		return false, nil
	case n.probing || v.now().Before(n.until):
		v.skipped.Inc()
		return false, errSilent
	}
	n.probing = true
	return true, nil
}

// probed records the end of a probe, which is the one request that admit lets through to an unresponsive node. If the
// node has still not responded, the next request may be another probe.
func (v *liveness) probed(node string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.of(node).probing = false
}

// heard records that a node has just responded. If the node was marked as unresponsive, heard clears the mark, so that
// the node gets requests again.
func (v *liveness) heard(node string) {
	now := v.now()
	v.mu.Lock()
	defer v.mu.Unlock()
	n := v.of(node)
	n.heard, n.silent = now, false
}

// alive reports whether node has responded on any connection after the given time. If it has, a timeout means only that
// one of the two nodes is busy.
func (v *liveness) alive(node string, since time.Time) bool { return v.last(node).After(since) }

// last returns the time of a node's last sign of life, or zero.
func (v *liveness) last(node string) time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.of(node).heard
}

// lost marks a node as unresponsive (silent). It logs the cause, unless the node was already marked.
func (v *liveness) lost(node string, why error) {
	v.mu.Lock()
	n := v.of(node)
	news := !n.silent
	n.silent, n.until = true, v.now().Add(silenceMemory)
	v.mu.Unlock()
	if news {
		v.found.Inc()
		v.log.Warn("a node does not respond, using other nodes instead", "peer", node, "err", why)
	}
}

func (v *liveness) silent() (count int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, n := range v.nodes {
		if n.silent {
			count++
		}
	}
	return count
}
