package object

import (
	"errors"
	"sync"
	"sync/atomic"
)

// RequestKind says what a read request to the origin is for. If requests have to wait, the higher kind goes first.
type RequestKind int8

// The kinds of requests. Package origin has the rules for each.
const (
	// KindAhead is a parallel part or a read-ahead that no reader waits for yet.
	KindAhead RequestKind = iota - 2
	// KindBackground is the node's own work, such as prewarming.
	KindBackground
	// KindFirst is a request for a client whose response has not begun.
	KindFirst
	// KindRest is a request for the rest of a body. Its client has the status already, so a failure cuts the body.
	KindRest
	// KindResume is KindRest after a GET of the body has failed.
	KindResume
)

// ErrNoSpare is wrapped in the error of a request of KindAhead that got no spare connection, or had to give it back.
var ErrNoSpare = errors.New("no spare connection to the origin")

// Priority is the kind of the requests of one fetch, which changes as readers join and leave. The zero value and nil
// are KindFirst. Safe for concurrent use.
type Priority struct {
	kind atomic.Int32

	mu      sync.Mutex    // held while kind is changed
	changed chan struct{} // nil if no request waits
}

// NewPriority returns a priority that begins with a kind.
func NewPriority(k RequestKind) *Priority {
	p := new(Priority)
	p.kind.Store(int32(k))
	return p
}

// Kind returns the present kind.
func (p *Priority) Kind() RequestKind {
	if p == nil {
		return KindFirst
	}
	return RequestKind(p.kind.Load())
}

// Watch returns the present kind, and a channel that its next change closes.
func (p *Priority) Watch() (RequestKind, <-chan struct{}) {
	if p == nil {
		return KindFirst, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.Kind(), p.changed
}

// Set changes the kind.
func (p *Priority) Set(k RequestKind) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.set(k)
}

// Raise changes the kind, unless it is higher already.
func (p *Priority) Raise(k RequestKind) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.set(max(k, p.Kind()))
}

// Replace changes the kind to k if it equals the parameter old.
func (p *Priority) Replace(old, k RequestKind) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Kind() == old {
		p.set(k)
	}
}

func (p *Priority) set(k RequestKind) {
	if p.kind.Swap(int32(k)) != int32(k) && p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}
