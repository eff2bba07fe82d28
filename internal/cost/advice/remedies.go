package advice

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/lib/duration"
	"rookery/internal/object"
)

// remedy is the way to save the requests of a cause.
type remedy struct {
	subject string // the requests, as the subject of a sentence
	setting string
	action  string // a sentence without its full stop, and with the whole path of each key
	givesUp string
	bound   string // "up to " if saving is an upper bound
	// isLifetime says that the remedy lets readers get old versions of objects that are overwritten at S3.
	isLifetime bool
	// saving returns how much of the cost of some requests it saves.
	saving func(r *savings.Rates, cause object.Cause, c savings.Caused) float64
}

// subjects has the causes that may get advice.
var subjects = map[object.Cause]string{
	object.CauseEvicted:      "Reads of evicted objects",
	object.CauseWritten:      "First reads of uploads",
	object.CauseExpired:      "Revalidations of unchanged objects",
	object.CauseMaxAge:       "Revalidations of unchanged objects with a max-age or Expires of their own",
	object.CauseNoCache:      "Revalidations of unchanged objects with Cache-Control: no-cache or max-age=0",
	object.CauseNoLifetime:   "Revalidations of unchanged objects with a TTL of 0",
	object.CauseConfirmed:    "Revalidations of keys for which no TTL is set",
	object.CauseHead:         "Revalidations for clients' HEADs and ranges",
	object.CauseRequested:    "Requests that clients' Cache-Control has caused",
	object.CausePermission:   "Checks of clients' own signatures",
	object.CauseNoStore:      "Reads of objects whose own headers forbid caching",
	object.CauseExcluded:     "Reads of objects that no_store, max_size or tiers keep out of the cache",
	object.CauseMissing:      "Requests for missing objects",
	object.CauseRepeatedList: "Listings that repeated an unchanged page",
}

// remediesFor returns the remedies for a cause that the bucket does not have yet, the safest first.
func remediesFor(cause object.Cause, s *Settings, b *bucket, f *forecast.Counts) (all []remedy) {
	add := func(r remedy, ok bool) {
		if ok {
			all = append(all, r.completed(cause, s, b))
		}
	}
	switch isOfLifetime := slices.Contains(lifetimeCauses, cause); {
	case cause == object.CauseEvicted:
		add(largerDisks(f), true)
	case cause == object.CauseRepeatedList && b.mayBeExclusive(s):
		add(exclusiveProfile(cause, s))
	case cause == object.CauseRepeatedList:
		add(cachedLists(s, b.total.Caused(cause)))
	case !isOfLifetime:
		add(otherRemedy(cause, s))
	case s.IsFollowed:
		add(mendedSubscription, s.HasFallenBack && slices.Contains(fallbackCauses, cause))
	case cause == object.CauseConfirmed && !s.lacksTTL(): // these were counted before a TTL was set
	case b.mayBeExclusive(s):
		add(exclusiveProfile(cause, s))
		if !s.IsExclusive {
			add(lifetime(cause, s))
		}
	default:
		r, isNeeded := lifetime(cause, s)
		if isNeeded {
			add(followedProfile(cause, s))
		}
		add(r, isNeeded)
	}
	return all
}

// completed fills in the parts that all remedies have.
func (r remedy) completed(cause object.Cause, s *Settings, b *bucket) remedy {
	if s.lacksTTL() {
		r = s.withFirstTTL(r, cause, hasChanges(&b.total))
	}
	if r.subject = subjects[cause]; r.saving == nil {
		r.saving = avoidableCost
	}
	return r
}

// fallbackCauses are the causes of the requests that a followed bucket sends because it has fallen back.
var fallbackCauses = []object.Cause{object.CauseNoLifetime, object.CauseMissing}

// lifetimeCauses are the causes of the requests for objects that a profile or a TTL saves.
var lifetimeCauses = []object.Cause{
	object.CauseConfirmed, object.CauseExpired, object.CauseMaxAge, object.CauseNoCache, object.CauseNoLifetime,
	object.CauseHead, object.CauseMissing,
}

// lifetime returns the remedy for a cause that needs no profile.
func lifetime(cause object.Cause, s *Settings) (remedy, bool) {
	r, ok := longerLifetime(cause, s)
	r.saving, r.isLifetime = sharedCost, cause != object.CauseMissing
	switch cause {
	case object.CauseMissing:
		r, ok = s.withHigherTTL(r, ok, savings.AdvisedShared)
		ok = ok && s.mayCacheAbsences()
	case object.CauseMaxAge, object.CauseNoCache:
		r, ok = s.withHigherTTL(r, ok, savings.AdvisedLifetime)
	}
	if r, ok = s.withHigherCap(r, ok, cause); r.isLifetime {
		r.givesUp += " " + lostUpdates
	}
	if r.setting == "cache."+s.ttlKey() && cause != object.CauseMissing && !s.Freshness.Immutable {
		r.action += ". If no writer ever overwrites these objects, also set buckets[].cache.freshness.immutable: " +
			"true, so that HEADs and ranges do not revalidate them earlier"
	}
	return r, ok
}

// ttlKey returns the key of the bucket's cache section that lengthens its TTL. A section cannot have both.
func (s *Settings) ttlKey() string {
	hasDefault := s.Freshness.Basis == object.Fallback && !s.Freshness.IsPreset
	if hasDefault || slices.Contains(s.OwnKeys, "freshness.default") {
		return "freshness.default"
	}
	return "ttl"
}

// mayCacheAbsences reports whether negative_404 has an effect, given a long enough ttl.
func (s *Settings) mayCacheAbsences() bool {
	f := s.Freshness
	f.Basis, f.Default, f.NotFound = object.UpperBound, savings.AdvisedShared, savings.AdvisedShared
	return f.NegativeTTL(http.StatusNotFound) > 0
}

// withHigherTTL adds a higher ttl to a remedy whose own key that bound would cap. isNeeded is as for withHigherCap.
func (s *Settings) withHigherTTL(r remedy, isNeeded bool, ttl time.Duration) (remedy, bool) {
	if !s.hasRule(func(f *object.Freshness) bool { return f.Basis == object.UpperBound && f.Default < ttl }) {
		return r, isNeeded
	}
	change := "buckets[].cache.ttl to " + duration.Format(ttl) + " wherever it limits these objects"
	if isNeeded {
		r.action += ". Also raise " + change
	} else {
		r.setting, r.action = "cache.ttl", "Raise "+change
	}
	if !r.isLifetime {
		r.givesUp += " Readers may also get an old version of an object for that long."
	}
	r.isLifetime = true
	return r, true
}

func avoidableCost(r *savings.Rates, cause object.Cause, c savings.Caused) float64 {
	return r.Cost(cause, c) * c.Avoidable / float64(max(c.Requests, 1))
}

// sharedCost is avoidableCost for a bucket that does not become exclusive.
func sharedCost(r *savings.Rates, cause object.Cause, c savings.Caused) float64 {
	c.Avoidable -= c.ExclusiveOnly
	return avoidableCost(r, cause, c)
}

// capsLifetime reports whether a max.fresh would keep the advised TTL from saving a cause's requests.
func (s *Settings) capsLifetime(cause object.Cause) bool {
	switch cause {
	case object.CauseConfirmed, object.CauseHead, object.CauseMissing, object.CauseRepeatedList:
		return false
	}
	return s.hasRule(func(f *object.Freshness) bool {
		return f.Max.Fresh != nil && *f.Max.Fresh < savings.AdvisedLifetime
	})
}

const shorterRule = ". A rule that sets a shorter TTL for these objects has to go too"

// withHigherCap adds a higher max.fresh to a remedy that needs it. isNeeded is false if the bucket has that remedy.
func (s *Settings) withHigherCap(r remedy, isNeeded bool, cause object.Cause) (remedy, bool) {
	if !s.capsLifetime(cause) {
		return r, isNeeded
	}
	const change = "buckets[].cache.freshness.max.fresh to 24h wherever it limits these objects"
	if isNeeded {
		r.action += ". Also raise " + change
		return r, true
	}
	r.setting, r.action, r.givesUp = "cache.freshness.max.fresh", "Raise "+change, dayLate
	if len(s.Rules) > 0 {
		r.action += shorterRule
	}
	return r, true
}

// exclusiveProfile returns the remedy for a bucket whose every write may go through the cluster.
func exclusiveProfile(cause object.Cause, s *Settings) (remedy, bool) {
	return s.withoutOverrides(remedy{
		setting: "cache.profile",
		action:  "If all writers use the cluster, set buckets[].cache.profile: exclusive",
		givesUp: "If anything writes directly to S3, readers may get its objects a day late, and listings an hour " +
			"late. That can cause loss of data, for example if a backup tool deletes by an old listing.",
	}, cause)
}

// withoutOverrides adds to the advice for a profile the changes without which it would not save a cause's requests.
func (s *Settings) withoutOverrides(r remedy, cause object.Cause) (remedy, bool) {
	keys := s.overridingKeys(cause)
	isShort, named := len(keys) > 0, "buckets[].cache."+strings.Join(keys, " and buckets[].cache.")
	switch {
	case !s.IsExclusive && isShort:
		r.action += ", and remove " + named + ", which would override it"
	case isShort:
		r.setting, r.action = "cache."+keys[0], "Remove "+named+", which overrides the bucket's profile"
	}
	if len(s.Rules) > 0 && cause != object.CauseRepeatedList {
		r.action += shorterRule
	}
	return s.withHigherCap(r, !s.IsExclusive || isShort, cause)
}

// overridingKeys returns the bucket's own keys that would keep a profile from saving a cause's requests.
func (s *Settings) overridingKeys(cause object.Cause) (keys []string) {
	add := func(key string, isShort bool) {
		if isShort && slices.Contains(s.OwnKeys, key) {
			keys = append(keys, key)
		}
	}
	switch f := &s.Freshness; {
	case cause == object.CauseHead:
		add("freshness.on_head", f.OnHead != object.ConfirmNever)
	case cause == object.CauseMissing:
		add("freshness.negative_404", f.NotFound < savings.AdvisedExclusive)
		add("ttl", f.Default < savings.AdvisedExclusive)
	case cause == object.CauseRepeatedList:
		add("lists", s.Lists < savings.AdvisedExclusive)
	case f.Override.Fresh != nil && slices.Contains(s.OwnKeys, "freshness.override.fresh"):
		add("freshness.override.fresh", *f.Override.Fresh < savings.AdvisedLifetime)
		add("ttl", f.Default < savings.AdvisedLifetime)
	default:
		add(s.ttlKey(), f.Default < savings.AdvisedLifetime)
	}
	return keys
}

const dayLate = "Unless a purge or an event of S3 invalidates it, " +
	"readers may get an old version of an object for a day."

// longerLifetime returns the remedy for a bucket that may have other writers.
func longerLifetime(cause object.Cause, s *Settings) (remedy, bool) {
	f := &s.Freshness
	switch cause {
	case object.CauseConfirmed:
		return remedy{
			setting: "cache.ttl", action: "Set " + s.firstTTL(),
			givesUp: "Unless a purge or an event of S3 invalidates it, " +
				"readers may get an old version of an object for an hour.",
		}, true
	case object.CauseHead:
		return remedy{
			setting: "cache.freshness.on_head", action: "Set buckets[].cache.freshness.on_head: never",
			givesUp: "A tool that reads a file in ranges may mix two versions of it, if it is overwritten at S3.",
		}, s.hasRule(func(f *object.Freshness) bool { return f.OnHead != object.ConfirmNever })
	case object.CauseMissing:
		return remedy{
			setting: "cache.freshness.negative_404", action: "Set buckets[].cache.freshness.negative_404: 5m",
			givesUp: "Unless a purge or an event of S3 reports it, a new object may seem missing for five minutes. " +
				"Do not set it if a tool looks for a table's next commit by its key, as Delta Lake does.",
		}, f.NotFound < savings.AdvisedShared
	case object.CauseMaxAge, object.CauseNoCache:
		const override = "buckets[].cache.freshness.override.fresh: 24h"
		action := "Give them a max-age of a day, or set " + override
		if s.lacksTTL() { // a header then does not count
			action = "Set " + override
		}
		r := remedy{setting: "cache.freshness.override.fresh", action: action, givesUp: dayLate}
		return r, f.Override.Fresh == nil
	}
	setting := "cache." + s.ttlKey()
	action := "Set buckets[]." + setting + ": 24h"
	switch {
	case s.HasProfile && f.Default == 0:
		action += ", which overrides the profile"
	case len(s.Rules) > 0 || f.Override.Fresh != nil:
		action += ", and raise a shorter TTL that a rule or an override gives these objects"
	}
	isShort := func(f *object.Freshness) bool {
		uncapped := *f
		uncapped.Max.Fresh = nil // withHigherCap raises that
		return uncapped.Lifetime(&object.Info{}).Fresh < savings.AdvisedLifetime
	}
	return remedy{setting: setting, action: action, givesUp: dayLate}, s.hasRule(isShort)
}

// hasRule reports whether the bucket's own settings, or those of one of its rules, match.
func (s *Settings) hasRule(matches func(*object.Freshness) bool) bool {
	return matches(&s.Freshness) ||
		slices.ContainsFunc(s.Rules, func(r object.FreshnessRule) bool { return matches(&r.Freshness) })
}

// otherRemedy returns the remedies that are no TTL.
func otherRemedy(cause object.Cause, s *Settings) (remedy, bool) {
	switch cause {
	case object.CauseWritten:
		return remedy{
			setting: "cache.on_write",
			action:  "Set buckets[].cache.on_write: lazy, so that S3 need not send their bytes back",
			givesUp: "Uploads that nobody reads take room on the disks, and each upload waits until it is stored.",
			saving: func(r *savings.Rates, _ object.Cause, c savings.Caused) float64 {
				return float64(c.Bytes) * r.Fetch
			},
		}, s.HasWrites && !s.CachesUploads && !s.AsksForPermissions
	case object.CauseRequested:
		return remedy{
			setting: "cache.client_cache_control", action: "Set buckets[].cache.client_cache_control: false",
			givesUp: "Clients can no longer demand the version that S3 has at that moment.",
		}, s.FollowsClients
	case object.CausePermission:
		return remedy{
			setting: "auth.sessions",
			action: "Give the clients sessions (buckets[].auth.sessions) or keys of the cluster " +
				"(buckets[].auth.sigv4.keys), in place of buckets[].auth.s3",
			givesUp: "The cluster's access rules then decide who may read, and S3's policies no longer do.",
		}, s.AsksForPermissions
	case object.CauseNoStore:
		return remedy{
			setting: "cache.freshness.ignore_origin",
			action: "Remove no-store and private from their Cache-Control, " +
				"or set buckets[].cache.freshness.ignore_origin: true",
			givesUp: "The nodes then keep these objects on their disks, and serve them until their TTL ends.",
		}, !s.Freshness.IgnoreOrigin
	case object.CauseExcluded:
		return remedy{
			setting: "cache.freshness.max_size",
			action: "Remove buckets[].cache.freshness.no_store or raise buckets[].cache.freshness.max_size, " +
				"also in buckets[].cache.rules, or add disk to buckets[].cache.tiers",
			givesUp: "These objects then take room from others, and are served until their TTL ends.",
		}, true
	}
	return remedy{}, false
}

// enoughShare is the share of the evicted objects' misses that the advised size of disks avoids.
const enoughShare = 0.8

// largerDisks returns the remedy for evictions. An object counts as evicted if the largest simulated disk has it.
func largerDisks(f *forecast.Counts) remedy {
	least := f.Misses[len(f.Misses)-1]
	factor, share := forecast.Today, 0.0
	for share < enoughShare {
		factor, share = factor+1, 1
		if f.Misses[factor] > least {
			share = 1 - (f.Misses[factor]-least)/max(f.Misses[forecast.Today]-least, 1)
		}
	}
	size, bound := fmt.Sprintf("%g times as large", forecast.Factors[factor]), ""
	if f.Misses[forecast.Today] <= least { // as after a restart, which ends the simulation
		size, bound = "larger (the what-if cannot say yet by how much)", "up to "
	}
	return remedy{
		setting: "cache.disk", bound: bound,
		action:  "Make cache.disk " + size + ", or give these objects a reserve in buckets[].cache.reserves",
		givesUp: "The saving leaves out the price of the disks. A reserve takes its room from other objects.",
		saving: func(r *savings.Rates, cause object.Cause, c savings.Caused) float64 {
			return share * r.Cost(cause, c)
		},
	}
}
