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
// whether the info's lifetime came from a header or from a setting. Only a request that a chosen lifetime would have
// saved gives object.CauseConfirmed. isWhole is as for ConfirmsOpen.
func (v *Rules) CauseOfRevalidation(
	req *object.ReadRequest, s *Stored, isLeased bool, isWhole func() bool,
) object.Cause {
	switch {
	case IsSuspect(s.Info), req.Suspect == s.Info.Version, v.CheckPurges(req.Key, s.Info) != purge.Alive:
		return object.CauseChanged
	case s.Age >= s.Life.Fresh:
		return object.CauseExpired
	case !isLeased:
		return object.CauseNoLease
	case s.Life.For(s.Age, req.CacheControl) == object.UseNot && !req.CacheControl.IsConfirming():
		return object.CauseRequested
	case !req.Accepts(s.Info): // the request needs the object's checksums, which a partial info lacks
		return object.CauseUncached
	case req.Purpose == object.ToOpen && req.Range.Kind != object.Whole:
		return object.CauseConfirmed
	case req.CacheControl.IsConfirming() && !v.ConfirmsOpen(req, s.Info, s.Life, s.Age, isWhole):
		return object.CauseConfirmed
	}
	return object.CauseHead
}
