package advice

import "rookery/internal/object"

// lostUpdates is the risk that any TTL brings to programs that write.
const lostUpdates = "A TTL can lose updates: " +
	"a program that reads an old version and writes it back erases a change that was made directly at S3."

// lacksTTL reports whether the file states no freshness for some of the bucket's names, apart from no_store.
func (s *Settings) lacksTTL() bool { return s.hasRule(isUnstated) }

func isUnstated(f *object.Freshness) bool {
	stored := *f
	stored.Unstored = false
	return !stored.IsStated()
}

// firstTTL returns the line that gives these names a TTL. A section cannot have both ttl and a default.
func (s *Settings) firstTTL() string {
	switch {
	case !isUnstated(&s.Freshness):
		return "buckets[].cache.rules[].ttl: 1h in place of a rule's default of 0s"
	case s.Freshness.Default == 0:
		return "buckets[].cache.ttl: 1h in place of the default of 0s"
	}
	return "buckets[].cache.ttl: 1h"
}

// withFirstTTL completes a remedy that saves no request for a name without a TTL.
func (s *Settings) withFirstTTL(r remedy, cause object.Cause, hasChanges bool) remedy {
	setsTTL := r.setting == "cache.profile" || r.isLifetime && cause != object.CauseHead && cause != object.CauseMissing
	switch {
	case setsTTL, cause == object.CauseWritten, cause == object.CauseRepeatedList:
	case hasChanges && !r.isLifetime:
		r.action += ". That saves requests only with a profile, or with a TTL for the keys that are never overwritten"
	default:
		r.action += ". Without a TTL each read is revalidated, so also set " + s.firstTTL()
		if r.givesUp += " With that TTL, readers may get an old version for an hour."; !r.isLifetime {
			r.givesUp += " " + lostUpdates
		}
	}
	return r
}
