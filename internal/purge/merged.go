package purge

import (
	"maps"
	"math"
	"slices"

	"rookery/internal/object"
)

// ConfirmAll is a limit for MergeMarks that makes all older objects Suspect, but keeps the marks, so dead bytes
// stay dead.
const ConfirmAll uint64 = math.MaxUint64

const (
	// otherCause stands in place of a writer for the merged marks that nobody can settle.
	otherCause = ""
	// maxCauses limits a bucket's causes, because a writer that never returns would stay among them for ever.
	maxCauses = 256
)

// raiseMerged adds a merged mark for some writers, or for another cause if there are none.
func (b *bucketMarks) raiseMerged(number uint64, writers []string) {
	b.merged, b.newest = max(b.merged, number), max(b.newest, number)
	if len(writers) == 0 {
		writers = []string{otherCause}
	}
	for _, writer := range writers {
		b.causes[writer] = max(b.causes[writer], number)
	}
	if len(b.causes) > maxCauses {
		b.causes = map[string]uint64{otherCause: b.merged}
	}
}

// mergedMark returns the bucket's highest merged mark. In an outage of S3, settled marks do not count.
func (b *bucketMarks) mergedMark(inOutage bool) uint64 {
	if inOutage {
		return slices.Max(slices.Collect(maps.Values(b.causes)))
	}
	return b.merged
}

// Settle records that this state has the purges for which a writer's merged marks up to a number stood. Older objects
// stay Suspect, but not for JudgeInOutage. writer must not be empty.
func (s *State) Settle(writer string, upTo uint64) {
	defer s.change()()
	for _, b := range s.buckets {
		if b.causes[writer] <= upTo {
			delete(b.causes, writer)
		}
	}
}

// CanSettle reports whether Settle would have an effect.
func (s *State) CanSettle(writer string, upTo uint64) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, b := range s.buckets {
		if number, ok := b.causes[writer]; ok && number <= upTo {
			return true
		}
	}
	return false
}

// Distrust makes this node treat some buckets as if they had a merged mark at its newest index, until the next call. It
// bridges the time until the council has committed such a mark. The caller must not change the set afterwards.
func (s *State) Distrust(buckets map[string]bool) {
	defer s.change()()
	s.distrusted = buckets
	s.publish()
}

// outerMerged returns the merged mark that applies to a bucket besides its own. The caller holds mu.
func (s *State) outerMerged(bucket string, inOutage bool) uint64 {
	if s.distrusted[bucket] || s.distrusted[object.Every] {
		return s.applied
	}
	if every := s.buckets[object.Every]; every != nil {
		return every.mergedMark(inOutage)
	}
	return 0
}

// IsMergedSince reports whether a bucket has a merged mark above a purge index, or the council has changed.
func (s *State) IsMergedSince(bucket string, index object.PurgeIndex) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	merged := s.outerMerged(bucket, false)
	if b := s.buckets[bucket]; b != nil {
		merged = max(merged, b.merged)
	}
	return index.Council != s.council || index.Applied < merged
}
