package advice

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// This file has the advice for buckets whose objects change at S3.

// followedLifetime is the TTL of the profile followed.
const followedLifetime = time.Hour

// followedProfile returns the remedy for a bucket with other writers, whose store may send events.
func followedProfile(cause object.Cause, s *Settings) (remedy, bool) {
	r := remedy{
		setting: "cache.profile", action: "If the origin is MinIO, set buckets[].cache.profile: followed",
		givesUp: "A read can be old until the origin's event arrives, or for an hour if the origin drops it. " +
			lostUpdates + " Such a program needs If-Match.",
	}
	if s.HasQueue {
		r.action = "If the configured SQS queue gets all events of the bucket, set buckets[].cache.profile: followed"
	}
	if cause != object.CauseConfirmed && cause != object.CauseHead && cause != object.CauseMissing {
		r.bound = "up to " // the ledger counts what a day would have saved
	}
	isShort := func(f *object.Freshness) bool { return f.Advised().Lifetime(&object.Info{}).Fresh < followedLifetime }
	helps := cause != object.CauseExpired || s.hasRule(isShort)
	if !helps || !s.HasQueue && !s.MayStream || s.IsImmutable || s.IsExclusive {
		return r, false
	}
	return s.withoutOverrides(r, cause)
}

// mendedSubscription is the remedy for a followed bucket that has fallen back.
var mendedSubscription = remedy{
	setting: "cache.profile", bound: "up to ",
	action: "The bucket has buckets[].cache.profile: followed, but the cluster does not follow it now, " +
		"so each read is revalidated. Repair its subscription to the origin's events: " +
		"rookery status says what is wrong",
	givesUp: "Nothing more than the profile does.",
}

// whyNoLifetime returns the note for requests that only a TTL for changing objects would save.
func (s *Settings) whyNoLifetime() string {
	const why = "No TTL is advised, because the nodes have seen objects change there."
	if s.HasQueue || s.MayStream {
		return why
	}
	return why + " The profile followed is made for that, but needs an SQS queue with the bucket's events."
}

// hasChanges reports whether the nodes have seen a cached object changed, deleted or purged.
func hasChanges(c *savings.Counts) bool {
	return c.Caused(object.CauseChanged).Requests > 0 || c[savings.UnseenChanges] > 0
}

// unchangedFolders returns the folders for which a rule would match no name that the nodes have seen change.
func (b *bucket) unchangedFolders(s *Settings) map[string]savings.Counts {
	if hasChanges(&b.rest) || s.HasProfileRules {
		return nil
	}
	unchanged := maps.Clone(b.byFolder)
	for folder, counts := range b.byFolder {
		if strings.Contains(folder, "*") { // its pattern would match other folders
			delete(unchanged, folder)
		}
		for end := len(folder); end > 0 && hasChanges(&counts); end = strings.LastIndexByte(folder[:end-1], '/') + 1 {
			delete(unchanged, folder[:end])
		}
	}
	for i := range s.Rules { // advice never repeats a present setting
		delete(unchanged, strings.TrimSuffix(s.Rules[i].Match, "*"))
	}
	return unchanged
}

var keyInRule = strings.NewReplacer(
	"buckets[].cache.freshness.", "buckets[].cache.rules[].freshness.",
	"buckets[].cache.ttl", "buckets[].cache.rules[].ttl")

// onlyIn limits a TTL to some folders.
func (r remedy) onlyIn(folders []string) remedy {
	r.setting = "cache.rules"
	r.action = "The nodes have seen objects change, but none under " + quotedList(folders) +
		". Add a rule for each such prefix, as with match: " + strconv.Quote(folders[0]+"*") + ". " +
		keyInRule.Replace(r.action)
	return r
}
