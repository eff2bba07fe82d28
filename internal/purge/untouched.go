package purge

import (
	"slices"
	"strings"

	"rookery/internal/object"
)

// Untouched is UntouchedUnder for all names of a bucket.
func (s *State) Untouched(bucket string, index object.PurgeIndex) bool {
	return s.UntouchedUnder(bucket, "", index)
}

// UntouchedUnder reports whether no purge, hard or soft, that is newer than the purge index can cover a name
// with the prefix. It is Judge for a list of names. Tag purges, merged marks, and purges of prefixes that
// are no longer recorded cover every prefix. The result is only reliable if the node held a lease
// before the call.
func (s *State) UntouchedUnder(bucket, prefix string, index object.PurgeIndex) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if index.Council != s.council || index.Applied < max(s.all.newest(), s.outerMerged(bucket, false)) {
		return false
	}
	b := s.buckets[bucket]
	if b == nil || index.Applied >= b.newest {
		return true
	}
	if index.Applied < max(b.merged, b.unnamed) || s.recent.earlier.mayCover(b.seed, prefix, index.Applied) {
		return false
	}
	return !s.recent.covers(bucket, prefix, index.Applied)
}

// maxRecent is how many purged names and prefixes are recorded, for all buckets together. They
// need 0.5 MiB with usual names, and 4 MiB with the longest.
const maxRecent = 4096

// recent is a ring with the latest purges of objects and prefixes. Lists need it, because the
// table has only the hashes of names.
type recent struct {
	purges  []recentPurge
	oldest  int        // index in purges
	earlier beginnings // of the objects that have left the ring
}

type recentPurge struct {
	Scope
	number uint64
}

// recordName records a scope within one bucket for UntouchedUnder. The caller holds mu.
func (s *State) recordName(scope Scope, number uint64) {
	if scope.Kind != Object && scope.Kind != Prefix {
		s.bucket(scope.Bucket).unnamed = number
		return
	}
	scope.Name = strings.Clone(scope.Name) // it may be a part of a whole request
	r, added := &s.recent, recentPurge{scope, number}
	if len(r.purges) < maxRecent {
		r.purges = append(r.purges, added)
		return
	}
	lost := r.purges[r.oldest]
	if b := s.bucket(lost.Bucket); lost.Kind == Object {
		r.earlier.add(b.seed, lost.Name, lost.number)
	} else {
		b.unnamed = max(b.unnamed, lost.number)
	}
	r.purges[r.oldest], r.oldest = added, (r.oldest+1)%maxRecent
}

// covers reports whether a purge with a number above after can cover a name with the prefix.
func (r *recent) covers(bucket, prefix string, after uint64) bool {
	for i := range slices.Backward(r.purges) {
		p := &r.purges[(r.oldest+i)%maxRecent]
		if p.number <= after {
			break
		}
		if p.Bucket == bucket &&
			(strings.HasPrefix(p.Name, prefix) || p.Kind == Prefix && strings.HasPrefix(prefix, p.Name)) {
			return true
		}
	}
	return false
}
