package purge

import (
	"maps"
	"slices"
)

// Buckets returns the sorted names of the buckets that have had purges.
func (s *State) Buckets() []string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Sorted(maps.Keys(s.buckets))
}

// CountMarks returns how many purge marks of prefixes and tags a bucket has, and how many soft ones of
// objects. These are the marks that MergeMarks can merge.
func (s *State) CountMarks(bucket string) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if b := s.buckets[bucket]; b != nil {
		return b.count()
	}
	return 0
}

// CountAllMarks returns the sum of CountMarks for all buckets.
func (s *State) CountAllMarks() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	n := 0
	for _, b := range s.buckets {
		n += b.count()
	}
	return n
}

// Oldest returns the lowest number of the bucket's marks, or 0 if there are none. MergeMarks needs at least this
// number to merge a mark. Oldest reads all of the bucket's marks.
func (s *State) Oldest(bucket string) uint64 {
	s.writing.Lock()
	defer s.writing.Unlock()
	var oldest uint64
	if b := s.buckets[bucket]; b != nil {
		b.each(func(m mark) bool {
			if oldest == 0 || m.newest() < oldest {
				oldest = m.newest()
			}
			return true
		})
	}
	return oldest
}

// MarkToKeep returns the lowest merged mark that leaves at most keep of the bucket's marks, or
// 0 if nothing needs to be merged. It sorts all of the bucket's marks.
func (s *State) MarkToKeep(bucket string, keep int) uint64 {
	s.writing.Lock()
	defer s.writing.Unlock()
	b := s.buckets[bucket]
	if b == nil || b.count() <= keep {
		return 0
	}
	numbers := make([]uint64, 0, b.count())
	b.each(func(m mark) bool {
		numbers = append(numbers, m.newest())
		return true
	})
	slices.Sort(numbers)
	return numbers[len(numbers)-1-max(keep, 0)]
}
