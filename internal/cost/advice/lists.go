package advice

import (
	"fmt"
	"time"

	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// longestLists is the largest value of cache.lists.
const longestLists = 24 * time.Hour

// cachedLists returns the remedy for the repeated lists of a bucket that does not become exclusive. It advises the
// longer TTL if the shorter one is set already, or would save less than half as much.
func cachedLists(s *Settings, c savings.Caused) (remedy, bool) {
	isShortEnough := s.Lists < savings.AdvisedShared && 2*c.ExclusiveOnly <= c.Avoidable
	r := remedy{setting: "cache.lists", action: "Set buckets[].cache.lists: 1h", givesUp: s.riskOfLists("an hour")}
	switch {
	case s.IsImmutable, s.IsFollowed:
	case isShortEnough:
		r.action, r.givesUp, r.saving = "Set buckets[].cache.lists: 5m", s.riskOfLists("five minutes"), sharedCost
	default:
		r.action += " if every change of the bucket sends a purge or an event of S3, or may stay unseen for an hour"
		if s.Lists >= savings.AdvisedShared { // the rest was counted before that was set
			r.saving = func(rates *savings.Rates, cause object.Cause, c savings.Caused) float64 {
				return avoidableCost(rates, cause, c) - sharedCost(rates, cause, c)
			}
		}
	}
	return r, s.Lists < savings.AdvisedArchiveLists && !s.AsksForPermissions
}

// riskOfLists returns what cached lists of an age give up.
func (s *Settings) riskOfLists(age string) string {
	if s.IsFollowed {
		return "A listing is old until the event of a change has arrived, and may be " + age + " old if the origin " +
			"loses that event. Do not set it if a tool commits or deletes by what it lists."
	}
	risk := "Unless a purge or an event of S3 reports a change, listings may be " + age + " old. " +
		"Do not set it if a tool commits or deletes by what it lists."
	hasTTL := s.HasProfileRules || s.hasRule((*object.Freshness).HasTTL)
	if !hasTTL || s.IsImmutable || s.IsExclusive {
		return risk
	}
	return risk + " Readers of ranges, such as GDAL, learn of an overwrite from a listing, " +
		"so they can mix two versions of an object."
}

// noteOnLists returns a sentence if a bucket has many repeated lists that the advice leaves out, and otherwise "".
func (in *Input) noteOnLists(b *bucket, s *Settings) string {
	const cause = object.CauseRepeatedList
	repeated, rates := b.total.Caused(cause), in.Prices.Rates()
	if repeated.Requests < LeastRequests {
		return ""
	}
	if s.MemoryForLists > 0 {
		return fmt.Sprintf("Not all repeated listings fit into memory, and advice for %s counts only those that do. "+
			"To cache all, each node needs cache.memory: %dMiB.", b.name, s.MemoryForLists>>20)
	}
	cost, large := rates.Cost(cause, repeated), largeShare*b.cost(&rates)
	saved := avoidableCost(&rates, cause, repeated)
	if saved >= large || cost-saved <= large || s.Lists >= longestLists || s.AsksForPermissions {
		return ""
	}
	return fmt.Sprintf("Listings that repeated an unchanged page in %s cost %s, but most came after a write, or "+
		"about an hour or more apart. A longer buckets[].cache.lists, up to 24h, saves those that repeat within it. %s",
		b.name, in.amount(cost), s.riskOfLists("that"))
}
