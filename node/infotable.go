package node

import (
	"sync"
	"sync/atomic"

	"rookery/internal/lib/machine"
	"rookery/internal/object"
)

// infoFetches has the requests to S3 that are under way and are no chunk fetches yet. It decides whether a reader joins
// one or starts one. It does not send them: the callback resolve does. Safe for concurrent use.
type infoFetches struct {
	base
	transitions *machine.Counts // may be nil
	// resolve is the goroutine of each fetch. It publishes the fetch, removes it, and releases one reference.
	resolve func(f *infoFetch, key object.Key)

	requests requestClock
	// These count the asides and transfers of all keys. They are usually 0, and then there is nothing to look up.
	asideCount, transferCount atomic.Int64

	// mu also guards the fields of infoFetch that say so.
	mu    sync.Mutex
	byKey map[object.Hash]keyRequests
}

// keyRequests are the requests that are under way for one key.
type keyRequests struct {
	latest    *infoFetch   // the others are reached by its prev; may be nil
	asides    []*infoFetch // those without an answer; see asides.go
	transfers []*transfer  // see transfers.go
}

// newInfoFetches returns a table whose resolve is not set yet.
func newInfoFetches(b base, transitions *machine.Counts) *infoFetches {
	infoStates.List(transitions)
	return &infoFetches{
		base: b, transitions: transitions,
		byKey: make(map[object.Hash]keyRequests),
	}
}

// put replaces the requests of a key. The caller holds mu.
func (t *infoFetches) put(key object.Hash, r keyRequests) {
	if r.latest == nil && len(r.asides) == 0 && len(r.transfers) == 0 {
		delete(t.byKey, key)
	} else {
		t.byKey[key] = r
	}
}

// isLatest reports whether no later info fetch has replaced this one, except one that waits for its answer.
// Only the latest info fetch may change what is stored.
func (t *infoFetches) isLatest(f *infoFetch, key object.Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.byKey[key.Hash()].latest
	return now == f || now != nil && now.prev == f
}

// remove removes an info fetch, so that the next reader starts a new one.
func (t *infoFetches) remove(f *infoFetch, key object.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	hash := key.Hash()
	if r := t.byKey[hash]; r.latest == f {
		r.latest = nil
		t.put(hash, r)
	}
}
