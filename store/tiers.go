package store

import (
	"rookery/internal/object"
)

// UseTiers sets the function that returns the tiers of a key's bucket. nil allows all tiers for all keys. of must not
// block or call the store. UseTiers must not be called concurrently with itself.
//
// The records of a key without the disk are kept in the hot set (memory.go). Those that it has on the disk from an
// earlier time are neither read nor copied forward. A key whose tiers change loses what it has in memory.
func (s *Store) UseTiers(of func(object.Key) object.Tiers) {
	var next *tiersOf
	if of != nil {
		next = (*tiersOf)(&of)
	}
	before := s.tiers.Swap(next)
	if before == next || s.hot.cache == nil {
		return
	}
	for hash, o := range s.hot.cache.All() {
		if was, is := before.get(o.key), next.get(o.key); was.NoMemory != is.NoMemory || was.NoDisk != is.NoDisk {
			s.hot.cache.Invalidate(hash)
		}
	}
}

// tiersOf is the argument of UseTiers.
type tiersOf func(object.Key) object.Tiers

func (f *tiersOf) get(key object.Key) object.Tiers {
	if f == nil {
		return object.Tiers{}
	}
	return (*f)(key)
}

// isOffDisk reports whether the key's records must not be on the disk.
func (s *Store) isOffDisk(key object.Key) bool { return s.tiers.Load().get(key).NoDisk }

// usableFor is usable, and returns nil for a key without the disk too.
func (s *Store) usableFor(key object.Key) *index {
	if s.isOffDisk(key) {
		return nil
	}
	return s.usable()
}

// FitsHot reports whether the hot set may keep the key's object if it has size bytes.
func (s *Store) FitsHot(key object.Key, size int64) bool {
	return s.hot.cache != nil && size <= s.opt.HotObjectBytes && !s.tiers.Load().get(key).NoMemory
}

// Accepts reports whether the records of the key's object can be stored at present, if it has size bytes.
func (s *Store) Accepts(key object.Key, size int64) bool {
	if s.isOffDisk(key) {
		return s.FitsHot(key, size)
	}
	return s.Healthy() == nil
}

// unindex deletes the index entry of an info that the key has on the disk from an earlier time. The node is about to
// learn more about the object, and must not return to that info if the bucket gets the disk again.
func (s *Store) unindex(key object.Key) {
	ix := s.usable()
	if ix == nil {
		return
	}
	var scratch [maxEntryKey]byte
	entryKey := infoKey(scratch[:0], key.Hash())
	mu := s.stripe(entryKey)
	mu.Lock()
	defer mu.Unlock()
	var values [maxEntryBytes]byte
	if _, err := ix.get(values[:0], entryKey); err == nil && ix.delete(entryKey) != nil {
		s.counts.writeErrors.Inc()
	}
}
