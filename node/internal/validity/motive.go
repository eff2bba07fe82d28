package validity

import (
	"rookery/internal/object"
	"rookery/internal/purge"
)

// Motive describes why the node sends a request to S3 for a key. cached is the info to revalidate, or nil.
func (v *Rules) Motive(key object.Key, cause object.Cause, cached *object.Info) object.Motive {
	return object.Motive{Cause: cause, Cached: cached, Rules: v.Freshness(key)}
}

// CauseOfMiss returns why a reader that found no usable info must send a request to S3. isPurged is true if the reader
// found an info that had been purged.
func (v *Rules) CauseOfMiss(key object.Key, isPurged bool) object.Cause {
	switch {
	case isPurged:
		return object.CauseChanged
	case !v.Store.Accepts(key, 0):
		return object.CauseDisk
	}
	return object.CauseUncached
}

// CauseOfRevalidation returns why a reader must revalidate a stored info. Every expired info gives object.CauseExpired,
// whether the info's TTL came from a header or from a setting. Where the file states no freshness, the cause is
// object.CauseConfirmed unless the request would also be sent under the advised TTL. isWhole is as for ConfirmsOpen.
func (v *Rules) CauseOfRevalidation(
	req *object.ReadRequest, s *Stored, isLeased bool, isWhole func() bool,
) object.Cause {
	life := s.rules.Advised().Lifetime(s.Info)
	switch {
	case IsSuspect(s.Info), req.Suspect == s.Info.Version, v.CheckPurges(req.Key, s.Info) != purge.Alive:
		return object.CauseChanged
	case s.Age >= life.Fresh:
		return object.CauseExpired
	case !isLeased:
		return object.CauseNoLease
	case life.For(s.Age, req.CacheControl) == object.UseNot && !req.CacheControl.IsStrongRead():
		return object.CauseRequested
	case !req.Accepts(s.Info): // the request needs the object's checksums, which a partial info lacks
		return object.CauseUncached
	case !s.rules.IsStated() && !v.ConfirmsOpen(req, s.Info, life, s.Age, isWhole):
		return object.CauseConfirmed
	}
	return object.CauseHead
}
