package object

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Attempt is all that the sender of one read request tells the origin. Each field may be nil.
type Attempt struct {
	Priority *Priority
	Motive   *Motive          // why the request is sent, for the savings ledger
	Wait     *Wait            // set if the sender retries the read when S3 throttles it
	OnQueued func(waits bool) // see Queued
	Sender   Sender           // owns the request's context; without it, the origin derives one if it needs to
	// ReserveRoom waits for the memory for a document. The origin calls it when S3 begins to respond, on the goroutine
	// of the request, so a request that waits for S3 holds no memory.
	ReserveRoom func() error
	// SkipsEntries is called when a list has arrived. If it returns true, the document gets no Entries.
	SkipsEntries func() bool
}

// Sender is the origin's handle on the attempt that it is sending. Safe for concurrent use.
type Sender interface {
	// Cancel ends the attempt's context with the given cause. It does not block.
	Cancel(cause error)
	// Queued is called by Attempt.Queued.
	Queued(waits bool)
}

// Queued tells the sender that the request begins or ends to wait for this node's own limits.
func (a Attempt) Queued(waits bool) {
	if a.Sender != nil {
		a.Sender.Queued(waits)
	}
	if a.OnQueued != nil {
		a.OnQueued(waits)
	}
}

// ErrAbandoned is wrapped in the error of a request that was cancelled before its response, because its clients had
// left. A reader that has arrived since then sends another request.
var ErrAbandoned = errors.New("no client waits for the response")

// Wait is what the attempts of one read share while they wait for S3. The zero value is ready to use.
type Wait struct {
	// Clients reports whether a client still waits for the read; nil means that one does. Set it before the first
	// attempt.
	Clients interface{ HasClients() bool }

	since    atomic.Pointer[time.Time]
	refusals atomic.Int32
	isOver   atomic.Bool
	isKept   atomic.Bool

	mu       sync.Mutex
	requests []Abandonable
	first    [1]Abandonable // the initial storage of requests, which saves an allocation
}

// Abandonable is a request that may end when its clients have left.
type Abandonable interface {
	// Abandon is called when no client waits for the request. It must not block or use the Wait.
	Abandon()
}

// Add makes w call r.Abandon once, as soon as no client waits for the read.
func (w *Wait) Add(r Abandonable) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.requests == nil {
		w.requests = w.first[:0]
	}
	w.requests = append(w.requests, r)
	w.checkClients()
}

// Remove undoes Add. After it has returned, r.Abandon is not running and is no longer called.
func (w *Wait) Remove(r Abandonable) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.requests, r); i >= 0 {
		w.requests = slices.Delete(w.requests, i, i+1)
	}
}

// Keep lets the read's requests go on when its clients have left.
func (w *Wait) Keep() { w.isKept.Store(true) }

// CheckClients must be called after a client has left. The caller must not hold a lock that Clients takes.
func (w *Wait) CheckClients() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checkClients()
}

// checkClients is CheckClients for callers that hold mu.
func (w *Wait) checkClients() {
	if len(w.requests) == 0 || w.isKept.Load() || w.HasClients() {
		return
	}
	for _, r := range w.requests {
		r.Abandon()
	}
	w.requests = nil
}

// Refuse counts a refusal of the read. since is when S3 began to refuse its key; only the first call's counts.
func (w *Wait) Refuse(since time.Time) {
	w.since.CompareAndSwap(nil, &since)
	w.refusals.Add(1)
}

// Refusals returns what Refuse has recorded.
func (w *Wait) Refusals() (since time.Time, count int) {
	if first := w.since.Load(); first != nil {
		since = *first
	}
	return since, int(w.refusals.Load())
}

// HasClients reports whether a client still waits for the read.
func (w *Wait) HasClients() bool { return w.Clients == nil || w.Clients.HasClients() }

// End says that the read has given up on the first replica.
func (w *Wait) End() { w.isOver.Store(true) }

// IsOver reports whether End has been called. w may be nil.
func (w *Wait) IsOver() bool { return w != nil && w.isOver.Load() }
