package purge

import (
	"strings"
	"sync"
	"sync/atomic"

	"rookery/internal/object"
)

// pending counts the writes through this node whose purge is not complete yet, by what they have
// changed.
type pending struct {
	writes atomic.Int64 // 0 nearly always, so that reads need no lock

	mu    sync.RWMutex
	names map[pendingName]int
}

// pendingName is an object, or everything if both are "".
type pendingName struct{ bucket, name string }

// AddPending records that objects were changed through this node, and that their purge is not
// complete. Any scope other than an Object stands for everything. The caller must call remove once,
// when the purge is complete and this node has applied it.
func (s *State) AddPending(orders []Order) (remove func()) {
	var names []pendingName
	for i := range orders {
		for _, scope := range orders[i].Scopes {
			if scope.Kind == Object {
				names = append(names, pendingName{scope.Bucket, scope.Name})
			} else {
				names = append(names, pendingName{})
			}
		}
	}
	s.pending.add(names, 1)
	return func() { s.pending.add(names, -1) }
}

func (p *pending) add(names []pendingName, delta int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.names == nil {
		p.names = make(map[pendingName]int)
	}
	for _, name := range names {
		if p.names[name] += delta; p.names[name] == 0 {
			delete(p.names, name)
		}
	}
	p.writes.Add(int64(delta))
}

// IsPending reports whether any node's cache may be outdated by a write through this node. It must
// be called before the marks are read.
func (s *State) IsPending(key object.Key) bool {
	p := &s.pending
	if p.writes.Load() == 0 {
		return false
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.names[pendingName{key.Bucket, key.Name}] > 0 || p.names[pendingName{}] > 0
}

// IsListPending is IsPending for the lists with a prefix.
func (s *State) IsListPending(bucket, prefix string) bool {
	p := &s.pending
	if p.writes.Load() == 0 {
		return false
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	for written := range p.names {
		if written == (pendingName{}) || written.bucket == bucket && strings.HasPrefix(written.name, prefix) {
			return true
		}
	}
	return false
}
