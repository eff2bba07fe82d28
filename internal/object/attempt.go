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
	// ReserveRoom waits for the memory for a document. The origin calls it when S3 begins to respond, on the goroutine
	// of the request, so a request that waits for S3 holds no memory.
	ReserveRoom func() error
}

// Queued tells the sender that the request begins or ends to wait for this node's own limits.
func (a Attempt) Queued(waits bool) {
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
	Clients func() bool

	since    atomic.Pointer[time.Time]
	refusals atomic.Int32
	isOver   atomic.Bool
	isKept   atomic.Bool

	mu       sync.Mutex
	watchers []*func()
}

// WhenAbandoned calls f once, as soon as no client waits for the read. f must not block or use w. After stop has
// returned, f is not running and is no longer called.
func (w *Wait) WhenAbandoned(f func()) (stop func()) {
	w.mu.Lock()
	w.watchers = append(w.watchers, &f)
	w.mu.Unlock()
	w.CheckClients()
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.watchers = slices.DeleteFunc(w.watchers, func(other *func()) bool { return other == &f })
	}
}

// Keep lets the read's requests go on when its clients have left.
func (w *Wait) Keep() { w.isKept.Store(true) }

// CheckClients must be called after a client has left. The caller must not hold a lock that Clients takes.
func (w *Wait) CheckClients() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.watchers) == 0 || w.isKept.Load() || w.HasClients() {
		return
	}
	for _, f := range w.watchers {
		(*f)()
	}
	w.watchers = nil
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
func (w *Wait) HasClients() bool { return w.Clients == nil || w.Clients() }

// End says that the read has given up on the first replica.
func (w *Wait) End() { w.isOver.Store(true) }

// IsOver reports whether End has been called. w may be nil.
func (w *Wait) IsOver() bool { return w != nil && w.isOver.Load() }
