package node

import (
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// maxSkipped limits how many nodes are remembered. Each needs about 100 bytes.
const maxSkipped = 1024

// skippedNodes remembers which nodes did not answer lately, so that their successors served their keys. The
// successors have stored these objects, but a node does not learn from the ring that it was skipped. So
// each node that skipped it tells it with the next request, and the node then asks its successors before
// S3. Safe for concurrent use.
type skippedNodes struct {
	now func() time.Time

	mu    sync.Mutex
	nodes cache.LRU[string, time.Time] // when each node was last skipped

	// self is when this node last learned that it may have been skipped, in nanoseconds; 0
	// for never.
	self atomic.Int64
}

func newSkippedNodes(now func() time.Time) *skippedNodes {
	return &skippedNodes{now: now, nodes: cache.LRU[string, time.Time]{Max: maxSkipped}}
}

// unreachable records that this node could not reach another. This node may be the one that
// others cannot reach, so it counts as skipped too.
func (s *skippedNodes) unreachable(node string) {
	s.addSelf()
	s.add(node)
}

// add records that a successor serves a node's keys.
func (s *skippedNodes) add(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes.Add(node, s.now())
}

// flag returns the request with PassedOver set if the node was skipped lately. Every request carries the
// flag, because one may be lost, or the node may restart.
func (s *skippedNodes) flag(node string, req *object.ReadRequest) *object.ReadRequest {
	s.mu.Lock()
	at, ok := s.nodes.Get(node)
	s.mu.Unlock()
	if !ok || s.now().Sub(at) >= timing.SkippedFor {
		return req
	}
	marked := *req
	marked.PassedOver = true
	return &marked
}

// addSelf records that other nodes may have served this node's keys.
func (s *skippedNodes) addSelf() { s.self.Store(s.now().UnixNano()) }

// hasSelf reports whether other nodes may have served this node's keys lately.
func (s *skippedNodes) hasSelf() bool {
	self := s.self.Load()
	return self != 0 && s.now().Sub(time.Unix(0, self)) < timing.SkippedFor
}

// lagging remembers which nodes have not applied which purge. Safe for concurrent use.
type lagging struct {
	now func() time.Time

	mu    sync.Mutex
	nodes map[string]lag // by name
}

type lag struct {
	mark  object.PurgeIndex // not applied by the node
	until time.Time
}

func newLagging(now func() time.Time) *lagging {
	return &lagging{now: now, nodes: make(map[string]lag)}
}

// add records that a node has not applied a purge.
func (l *lagging) add(node string, mark object.PurgeIndex) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nodes[node] = lag{mark, l.now().Add(timing.LaggingFor)}
}

// has reports whether a node failed to apply this purge, or an earlier one, a moment ago.
func (l *lagging) has(node string, mark object.PurgeIndex) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.nodes[node]
	return ok && e.mark.Council == mark.Council && e.mark.Applied <= mark.Applied && l.now().Before(e.until)
}
