package serve

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

const (
	// uncountedBytes is the size up to which a request holds nothing: the buffers of its connection are as large.
	uncountedBytes = 8 << 10
	// smallBytes is the size up to which a request does not wait behind larger ones.
	smallBytes = 64 << 10
	// memoryWait is how long a request waits for memory. It is longer than minSlowWait, so the request outlasts every
	// client that had stalled before it arrived.
	memoryWait = minSlowWait + 5*time.Second
	// shedEvery is the interval at which the next request in line looks for stalled clients.
	shedEvery = 250 * time.Millisecond
)

// thirds is the part of the budget that may be in use after a request has got its bytes.
type thirds int64

const (
	ifPlenty thirds = 1 + iota // for a request that can do without
	ifNew                      // for a large request that holds little yet
	ifAny                      // for small requests, and for those that must finish to free their memory
)

// memory is the budget for the bytes that requests keep in memory: bodies that are read whole, and responses that are
// built. If it is short, stalled clients lose their bytes. Then requests wait, and the newest is served first, so that
// a long queue does not delay the requests that arrive later. Safe for concurrent use.
type memory struct {
	max     int64 // 0: no limit
	slow    *SlowReaders
	refused *metrics.Counter

	mu      sync.Mutex // also guards each change of Limits.held
	used    int64
	waiting [ifAny + 1][]*claim // the newest is the last
}

// claim is a request that waits until it holds total bytes.
type claim struct {
	of      *Limits
	total   int64
	within  thirds
	granted chan struct{}
}

func newMemory(maxBytes int64, slow *SlowReaders, set *metrics.Set) *memory {
	m := &memory{max: maxBytes, slow: slow}
	m.refused = set.GetOrCreateCounter(`rookery_limits_hit_total{limit="request_memory"}`)
	set.NewGauge("rookery_request_memory_bytes", func() float64 {
		m.mu.Lock()
		defer m.mu.Unlock()
		return float64(m.used)
	})
	return m
}

// claimOf returns a claim that fits into an empty budget, however large the request is.
func (m *memory) claimOf(l *Limits, total int64) *claim {
	c := &claim{of: l, total: total, within: ifNew}
	if m.max > 0 {
		c.total = min(total, m.limit(ifNew))
	}
	if total <= smallBytes || l.isInner || l.held.Load() > smallBytes {
		c.within = ifAny
	}
	return c
}

func (m *memory) limit(part thirds) int64 { return m.max / 3 * int64(part) }

// await waits until a claim is granted.
func (m *memory) await(ctx context.Context, c *claim) error {
	if m.takeOrQueue(c) {
		return nil
	}
	defer m.dequeue(c)
	limited, cancel := context.WithTimeout(ctx, memoryWait)
	defer cancel()
	waiter := &SlowReader{limits: c.of, end: cancel} // it holds a place among the requests under way
	m.slow.Enter(waiter)
	defer m.slow.Leave(waiter)
	tick := time.NewTicker(shedEvery)
	defer tick.Stop()
	for {
		select {
		case <-c.granted:
			return nil
		case <-tick.C:
			m.shedIfNext(c)
		case <-limited.Done():
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return m.refuse(c.total)
		}
	}
}

func (m *memory) refuse(bytes int64) error {
	m.refused.Inc()
	return fmt.Errorf("no memory for %d bytes of a request: %w", bytes, errNoRoom)
}

// take grants a claim if that needs no wait.
func (m *memory) take(c *claim) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.takeFromStalled(c)
}

func (m *memory) takeOrQueue(c *claim) (isTaken bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.takeFromStalled(c) {
		return true
	}
	c.granted = make(chan struct{})
	m.waiting[c.within] = append(m.waiting[c.within], c)
	return false
}

func (m *memory) dequeue(c *claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting[c.within] = slices.DeleteFunc(m.waiting[c.within], func(other *claim) bool { return other == c })
	m.grant()
}

func (m *memory) shedIfNext(c *claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if line := m.waiting[c.within]; len(line) > 0 && line[len(line)-1] == c && m.takeFromStalled(c) {
		m.pop(c.within)
	}
}

// set makes a request hold total bytes, even beyond the budget.
func (m *memory) set(l *Limits, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used += total - l.held.Swap(total)
	m.grant()
}

// The callers of the functions below hold mu.

func (m *memory) takeIfFree(c *claim) bool {
	if m.max > 0 && m.used+c.total-c.of.held.Load() > m.limit(c.within) {
		return false
	}
	m.used += c.total - c.of.held.Swap(c.total)
	return true
}

// takeFromStalled ends stalled requests until a claim fits. Their bytes count as free at once.
func (m *memory) takeFromStalled(c *claim) bool {
	holds := func(r *SlowReader) bool { return r.limits != nil && r.limits != c.of && r.limits.held.Load() > 0 }
	for !m.takeIfFree(c) {
		if c.within == ifPlenty {
			return false
		}
		stalled, found := m.slow.endSlowest(holds)
		if !found {
			return false
		}
		m.used -= stalled.held.Swap(0) // its exchange is not reused before, because releasing the bytes needs mu
	}
	return true
}

// grant gives free bytes to the requests that wait.
func (m *memory) grant() {
	for _, part := range [...]thirds{ifAny, ifNew} {
		for line := &m.waiting[part]; len(*line) > 0 && m.takeIfFree((*line)[len(*line)-1]); {
			m.pop(part)
		}
	}
}

// pop wakes the newest request of a line.
func (m *memory) pop(part thirds) {
	line := m.waiting[part]
	last := len(line) - 1
	close(line[last].granted)
	m.waiting[part] = slices.Delete(line, last, last+1)
}
