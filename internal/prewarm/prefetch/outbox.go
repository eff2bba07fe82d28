package prefetch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"rookery/internal/lib/pause"
)

const (
	// meshPath receives messages.
	meshPath = "/prefetch"
	// maxItems is how much waits for one node. More is dropped.
	maxItems = 1024
	// sendPause lies between two messages to a node, so that a busy node sends few large ones.
	sendPause   = 4 * time.Millisecond
	sendTimeout = 2 * time.Second
	// absentFor is how long a node that has not accepted a message gets no others.
	absentFor = 10 * time.Second
)

// outbox collects what is to be sent to each node, and sends it in the background. Safe for concurrent use.
type outbox struct {
	tasks   *tasks
	deliver func(node string, m *message) error

	mu      sync.Mutex
	waiting map[string]*message // has an entry while a goroutine sends to the node
	absent  map[string]time.Time
}

// add lets fill add an item to the next message for the first of some nodes that is not absent. It returns false if
// there is none, or no room.
func (o *outbox) add(nodes []string, fill func(*message)) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.absent, func(_ string, since time.Time) bool { return time.Since(since) > absentFor })
	i := slices.IndexFunc(nodes, func(node string) bool { return o.absent[node].IsZero() })
	if i < 0 {
		return false
	}
	node := nodes[i]
	if o.waiting[node] == nil {
		o.waiting[node] = new(message)
		o.tasks.start(func() { o.send(node) })
	}
	hasRoom := o.waiting[node].items() < maxItems
	if hasRoom {
		fill(o.waiting[node])
	}
	return hasRoom
}

func (o *outbox) send(node string) {
	for m := o.take(node); m != nil; m = o.take(node) {
		if o.deliver(node, m) != nil {
			o.mu.Lock()
			o.absent[node] = time.Now()
			o.mu.Unlock()
		}
		if pause.For(o.tasks.ctx, sendPause) != nil {
			return
		}
	}
}

// take returns the next message for a node, or nil if its goroutine must end.
func (o *outbox) take(node string) *message {
	o.mu.Lock()
	defer o.mu.Unlock()
	m := o.waiting[node]
	if m.items() == 0 {
		delete(o.waiting, node)
		return nil
	}
	o.waiting[node] = new(message)
	return m
}

// tasks are the goroutines of a Prefetcher. Safe for concurrent use.
type tasks struct {
	ctx    context.Context
	cancel context.CancelFunc
	mu     sync.Mutex // goroutines start under it, and only while ctx has not ended
	all    sync.WaitGroup
}

func (t *tasks) start(task func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() == nil {
		t.all.Go(task)
	}
}

func (t *tasks) close() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.all.Wait()
}
