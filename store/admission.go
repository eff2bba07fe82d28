package store

import (
	"sync"

	"rookery/internal/object"
)

// admissionFilter decides which objects enter a nearly full hot set. It admits an object of more than the average size
// only when the object is offered to the hot set a second time, because a large object displaces several small ones,
// and most large objects are read only once.
type admissionFilter struct {
	mu       sync.Mutex
	rejected rejectedSet // large objects that were not admitted
	objects  average
}

// admits reports whether a new object of n bytes may be added to the hot set. max is the hot set's size in bytes.
func (a *admissionFilter) admits(hash object.Hash, n, max int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.objects.add(n)
	if !a.objects.exceeded(n) || a.rejected.has(hash[:]) {
		return true
	}
	a.rejected.add(hash[:], n, max)
	return false
}
