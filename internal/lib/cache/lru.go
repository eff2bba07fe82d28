package cache

import (
	"cmp"
	"math"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// LRU is a cache that evicts exactly the least recently used entry. The zero value is empty and
// has no bound. It is not safe for concurrent use, and must not be copied after its first use.
type LRU[K comparable, V any] struct {
	// Max, if set before the first Add, is the largest number of entries. With 0 the owner bounds the cache by
	// RemoveOldest.
	Max int
	// Removed, if set before the first Add, is called for each entry that is evicted, removed or
	// cleared, but not for a value that Add replaces.
	Removed func(K, V)

	entries *simplelru.LRU[K, V] // nil until the first Add
}

// Add stores value under key, as the most recently used entry.
func (c *LRU[K, V]) Add(key K, value V) {
	if c.entries == nil {
		c.entries, _ = simplelru.NewLRU(cmp.Or(c.Max, math.MaxInt), c.Removed) // fails only for a negative Max
	}
	c.entries.Add(key, value)
}

// Get returns the value of key, and makes it the most recently used entry.
func (c *LRU[K, V]) Get(key K) (value V, ok bool) {
	if c.entries == nil {
		return value, false
	}
	return c.entries.Get(key)
}

// Remove removes the entry of key, if there is one.
func (c *LRU[K, V]) Remove(key K) {
	if c.entries != nil {
		c.entries.Remove(key)
	}
}

// RemoveOldest removes the least recently used entry, if there is one.
func (c *LRU[K, V]) RemoveOldest() {
	if c.entries != nil {
		c.entries.RemoveOldest()
	}
}

// Clear removes all entries.
func (c *LRU[K, V]) Clear() {
	if c.entries != nil {
		c.entries.Purge()
	}
}

// Len returns the number of entries.
func (c *LRU[K, V]) Len() int {
	if c.entries == nil {
		return 0
	}
	return c.entries.Len()
}
