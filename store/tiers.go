package store

import (
	"sync/atomic"

	"rookery/internal/object"
)

// UseTiers sets the function that tells which tiers (the disk and the memory) a key's bucket may use. A nil function
// allows all tiers for all keys. The function must not block or call the store. UseTiers must not be called
// concurrently with itself.
//
// The records of a key that may not use the disk are kept in the hot set (memory.go). If such a key still has older
// records on the disk, the store never reads those records, and an eviction does not copy them. When a key's tiers
// change, its entry in the hot set is dropped.
func (s *Store) UseTiers(of func(object.Key) object.Tiers) {
	var next *tiersOf
	if of != nil {
		next = (*tiersOf)(&of)
	}
	if before := s.tiers.of.Swap(next); before != next {
		s.hot.dropWhere(func(key object.Key) bool {
			was, is := before.get(key), next.get(key)
			return was.NoMemory != is.NoMemory || was.NoDisk != is.NoDisk
		})
	}
}

// Accepts reports whether the store can currently keep the records of an object with this key and size.
func (s *Store) Accepts(key object.Key, size int64) bool {
	if s.tiers.isOffDisk(key) {
		return s.FitsHot(key, size)
	}
	return s.Healthy() == nil
}

// tiers says for each key whether it may use the disk and the memory. It is safe for concurrent use.
type tiers struct {
	of atomic.Pointer[tiersOf] // nil means that every key may use the disk and the memory
}

// isOffDisk reports whether the key's records must not be on the disk.
func (t *tiers) isOffDisk(key object.Key) bool { return t.of.Load().get(key).NoDisk }

// isOffMemory reports whether the key must not be in the hot set.
func (t *tiers) isOffMemory(key object.Key) bool { return t.of.Load().get(key).NoMemory }

// tiersOf is the type of the function that is passed to UseTiers.
type tiersOf func(object.Key) object.Tiers

func (f *tiersOf) get(key object.Key) object.Tiers {
	if f == nil {
		return object.Tiers{}
	}
	return (*f)(key)
}
