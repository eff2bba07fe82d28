package store

import (
	"sync"

	"rookery/internal/object"
)

// door admits objects above the average size to a nearly full hot set only when they are offered a second
// time, because each would displace several small objects, and most are read only once.
type door struct {
	mu      sync.Mutex
	offered returns // large objects that were not admitted
	objects average
}

// admits reports whether an object of n bytes that is not in the hot set may be added. max is the size of
// the hot set in bytes.
func (d *door) admits(hash object.Hash, n, max int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.objects.add(n)
	if !d.objects.exceeded(n) || d.offered.has(hash[:]) {
		return true
	}
	d.offered.add(hash[:], n, max)
	return false
}
