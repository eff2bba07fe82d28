package purge

import (
	"math"

	"rookery/internal/object"
)

// ConfirmAll is a limit for MergeMarks that makes all older objects Suspect, but keeps the marks, so dead bytes
// stay dead.
const ConfirmAll uint64 = math.MaxUint64

// Distrust makes this node treat some buckets as if they had a merged mark at its newest index, until the next call. It
// bridges the time until the council has committed such a mark. The caller must not change the set afterwards.
func (s *State) Distrust(buckets map[string]bool) {
	defer s.change()()
	s.distrusted = buckets
	s.publish()
}

// outerMerged returns the merged mark that applies to a bucket besides its own. The caller holds mu.
func (s *State) outerMerged(bucket string) uint64 {
	if s.distrusted[bucket] || s.distrusted[object.Every] {
		return s.applied
	}
	if every := s.buckets[object.Every]; every != nil {
		return every.merged
	}
	return 0
}

// IsMergedSince reports whether a bucket has a merged mark above a purge index, or the council has changed.
func (s *State) IsMergedSince(bucket string, index object.PurgeIndex) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	merged := s.outerMerged(bucket)
	if b := s.buckets[bucket]; b != nil {
		merged = max(merged, b.merged)
	}
	return index.Council != s.council || index.Applied < merged
}
