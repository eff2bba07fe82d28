// Package host holds the resources that all parts of a node share: its name, store, rings and goroutines.
package host

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/store"
)

// Host holds a node's shared resources, and each component of the node embeds it. Do not add methods to Host, or fields
// that refer to a component.
type Host struct {
	Name    string // the node's name in the ring
	Store   *store.Store
	Rings   *Rings
	Gate    *flight.Gate // limits the reads that wait for S3 or another node
	Tasks   *Tasks
	Now     func() time.Time
	Log     *slog.Logger
	Metrics *metrics.Set
}

// Tasks owns the node's goroutines, except those of package flight. Safe for concurrent use.
type Tasks struct {
	Context context.Context // canceled when Stop is called
	cancel  context.CancelFunc

	// mu serializes Start and Stop, so that no goroutine starts after Stop. Callers of Start may hold their own lock.
	mu      sync.Mutex
	running sync.WaitGroup
}

// NewTasks returns a Tasks with no running goroutines.
func NewTasks() *Tasks {
	t := new(Tasks)
	t.Context, t.cancel = context.WithCancel(context.Background())
	return t
}

// Start calls f in a goroutine, unless Stop has been called. It reports whether it has started the goroutine.
func (t *Tasks) Start(f func()) bool {
	if !t.Begin() {
		return false
	}
	go func() { defer t.End(); f() }()
	return true
}

// Begin makes Wait wait for a call of End, unless Stop has been called. It reports whether the work may begin.
func (t *Tasks) Begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Context.Err() != nil {
		return false
	}
	t.running.Add(1)
	return true
}

// End ends the work that Begin has allowed.
func (t *Tasks) End() { t.running.Done() }

// Stop cancels Context, after which Start starts no more goroutines.
func (t *Tasks) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cancel()
}

// Wait waits until all goroutines have ended. Call Stop first.
func (t *Tasks) Wait() { t.running.Wait() }

// Backlog limits the concurrency of one kind of optional background work. Safe for concurrent use.
type Backlog struct {
	Max int

	mu   sync.Mutex
	busy map[work]bool
}

type work struct {
	key     object.Hash
	version object.Version
}

// Start calls f in a goroutine that t owns. It does nothing if the backlog is full, or is already running work for this
// key and version. The version may be zero.
func (l *Backlog) Start(t *Tasks, key object.Key, v object.Version, f func()) {
	own := work{key.Hash(), v}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.busy == nil {
		l.busy = make(map[work]bool)
	}
	if l.busy[own] || len(l.busy) == l.Max {
		return
	}
	isStarted := t.Start(func() {
		f()
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.busy, own)
	})
	if isStarted {
		l.busy[own] = true
	}
}

// Len returns the number of goroutines that the backlog is running.
func (l *Backlog) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.busy)
}

// LogDamage logs that an object's bytes contradict the checksum in the field sum.
func (h *Host) LogDamage(key object.Key, sum object.Field) {
	h.Log.Warn("the bytes from S3 contradict the object's checksum, so no node keeps them",
		"key", key.String(), "header", sum.Name, "checksum", sum.Value)
}
