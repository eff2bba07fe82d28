package sicknodes

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/cluster"
	"rookery/internal/lib/pause"
	"rookery/internal/origin"
)

const (
	// pathPause is the pause between two probes of a path. If their results move no misses between nodes, as when S3
	// is slow for all, the pause quadruples up to longestPathPause, because S3 bills each probe.
	pathPause, longestPathPause = 2 * time.Second, 64 * time.Second
	// fastFactor is how many times faster than a delayed node another one must be.
	fastFactor = 4
	// A path is fast if it has had leastProbes, and the last keptProbes were all fast. So if S3 recovers for all nodes,
	// the first one to notice does not take over from the others.
	leastProbes, keptProbes = 3, 8
	// never is the time of a probe that has failed.
	never time.Duration = math.MaxInt64
)

// paths measures this node's paths to the buckets that are delayed for it or for another owner. Nodes compare probes,
// because their clients may read objects that take different times. Only one goroutine may use it.
type paths struct {
	byOrigin map[*origin.Origin]*path
	probers  sync.WaitGroup
}

// path has the times of the last probes of one origin. Safe for concurrent use.
type path struct {
	cancel context.CancelFunc
	// matters says that others fetch this node's misses, or that it may fetch theirs.
	matters atomic.Bool

	mu    sync.Mutex
	times []time.Duration
}

// update returns this node's complaints about delays. It probes the origins that they need, and forgets all others.
// relieved has the buckets whose misses other nodes fetch for this one, so that only probes can show a recovery.
func (s *paths) update(
	ctx context.Context, all map[string]*origin.Origin, others owners, relieved cluster.NameSet,
) (own cluster.Complaints) {
	current := map[*origin.Origin]*path{}
	for name, at := range all {
		isSuspect := len(others) > 0 && (at.IsDelayed() || relieved.Has(name))
		othersDelay := others.shortestDelay(name)
		if !isSuspect && othersDelay == 0 {
			continue
		}
		if current[at] == nil {
			current[at] = s.pathTo(ctx, at)
		}
		current[at].matters.Store(relieved.Has(name) || current[at].wasWithin(othersDelay/fastFactor))
		if delay := current[at].delay(); isSuspect && delay > 0 {
			own.Delayed, own.Delay = own.Delayed|cluster.NameSetOf(name), min(cmp.Or(own.Delay, delay), delay)
		} else if at.IsReachable() && current[at].isAlwaysWithin(othersDelay/fastFactor) {
			own.Prompt |= cluster.NameSetOf(name)
		}
	}
	for at, old := range s.byOrigin {
		if current[at] == nil {
			old.cancel()
		}
	}
	s.byOrigin = current
	return own
}

// pathTo returns the path to an origin. For a new one, it starts to probe until ctx ends.
func (s *paths) pathTo(ctx context.Context, at *origin.Origin) *path {
	if known := s.byOrigin[at]; known != nil {
		return known
	}
	ctx, cancel := context.WithCancel(ctx)
	p := &path{cancel: cancel}
	s.probers.Go(func() { p.probe(ctx, at.TimeProbe) })
	return p
}

// probe measures the path until ctx ends.
func (p *path) probe(ctx context.Context, timeProbe func(context.Context) (time.Duration, bool)) {
	for wait := pathPause; ; wait = min(4*wait, longestPathPause) {
		p.add(timeProbe(ctx))
		for waited := time.Duration(0); waited < wait; waited += pathPause {
			if pause.For(ctx, pathPause) != nil {
				return
			}
			if p.matters.Load() {
				wait = pathPause
			}
		}
	}
}

func (p *path) add(took time.Duration, hasResponded bool) {
	if !hasResponded {
		took = never
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.times = append(p.times[max(0, len(p.times)+1-keptProbes):], took)
}

// delay returns the time of the last probe that has got a response, or 0 if that was not long. It is rounded down to
// origin.LongDelay times a power of two, so that it seldom changes the gossip.
func (p *path) delay() (rounded time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, took := range slices.Backward(p.times) {
		if took == never {
			continue
		}
		for step := origin.LongDelay; step <= took; step *= 2 {
			rounded = step
		}
		break
	}
	return rounded
}

// wasWithin reports whether the last probe took less than limit.
func (p *path) wasWithin(limit time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.times) > 0 && p.times[len(p.times)-1] < limit
}

// isAlwaysWithin reports whether there were enough probes, and all took less than limit.
func (p *path) isAlwaysWithin(limit time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.times) >= leastProbes && slices.Max(p.times) < limit
}
