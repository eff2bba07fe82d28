package config

import (
	"reflect"
	"slices"
	"time"

	"rookery/internal/object"
)

// The values of buckets[].cache.profile.
const (
	exclusiveProfile = "exclusive"
	followedProfile  = "followed"
	immutableProfile = "immutable"
	lakehouseProfile = "lakehouse"
	strictProfile    = "strict"
)

// The lifetimes of the exclusive profile. Lifecycle rules delete objects without a write, so lists last only an hour.
const (
	exclusiveObjects  = 24 * time.Hour
	exclusiveNotFound = time.Hour
	exclusiveLists    = time.Hour
)

// followedLifetime is how long the followed profile keeps objects and 404s fresh. It bounds the age of a read if the
// store drops an event.
const followedLifetime = time.Hour

// A cache.lists above longSharedLists gets a warning in a bucket that may have other writers. None may be above
// longestLists.
const longSharedLists, longestLists = 5 * time.Minute, 24 * time.Hour

// tableFileLifetime is how long the lakehouse profile keeps table files fresh.
const tableFileLifetime = 24 * time.Hour

// pointerNames are overwritten in place, and most say which other objects are current. They have rules of their own
// so that they are still confirmed if the bucket sets a lifetime.
var pointerNames = []string{
	"*_last_checkpoint",                                          // Delta
	"*_delta_log/_trino_meta/*", "*_delta_log/_starburst_meta/*", // Trino's statistics of a Delta table
	"*version-hint.text", // Iceberg
	"*.manifest",         // Lance: a re-created table has the same names
	"*zarr.json", "*.zarray", "*.zattrs", "*.zgroup", "*.zmetadata",
	"*.tfstate", "*.tflock", "*.lock",
}

// tableFileNames either contain a random identifier, or are opened with a HEAD or a list, which shows a new version.
var tableFileNames = []string{
	"*.parquet", "*.orc",
	"*_delta_log/*.json", "*deletion_vector_*.bin", // Delta: readers list the log
	// Iceberg, without v1.metadata.json: a re-created table has that name too, and readers do not list it.
	"*metadata/0*-*.metadata.json", "*metadata/*.avro", "*data/*-*-*-*-*.avro", "*.puffin",
	"*.lance", "*/_deletions/*", "*/_indices/*",
	object.TrinoDataShape, object.IcebergStatisticsShape,
}

// applyProfile replaces the settings that the bucket has inherited from cache.freshness, except those that limit
// what is cached. The bucket's own keys are read afterwards.
func (b *Bucket) applyProfile(*section) {
	f, before := &b.Freshness, b.Freshness
	f.IsPreset, f.Basis = true, object.Fallback
	if before.Basis == object.Unstated { // objects whose headers S3 will change keep the built-in TTL
		before.Basis = object.Fallback
	}
	if b.Profile != exclusiveProfile && b.Profile != immutableProfile { // these inherit stale_if_error
		f.HasStaleIfError = true
	}
	f.IgnoreLifetimes, f.Override = true, object.Windows{}
	switch b.Profile {
	case exclusiveProfile:
		f.Default, f.NotFound, b.Lists = exclusiveObjects, exclusiveNotFound, exclusiveLists
		f.OnHead, f.Unsettled = object.ConfirmNever, &before
	case followedProfile: // a change of rights sends no event, so a 403 is not cached
		f.Default, f.NotFound, f.Forbidden = followedLifetime, followedLifetime, 0
		f.StaleWhileRevalidate, f.StaleIfError = 0, 0
		f.OnHead, f.Unsettled, f.Immutable = object.ConfirmNever, &before, false
	case immutableProfile:
		f.Default, f.OnHead, f.Immutable = longest, object.ConfirmNever, true
	case lakehouseProfile, strictProfile:
		f.Default, f.StaleWhileRevalidate, f.StaleIfError, f.NotFound, f.Forbidden = 0, 0, 0, 0, 0
		f.OnHead, f.Immutable = object.ConfirmAlways, false
	}
}

// warnLongLists warns of lists that are cached for so long that acting on one is dangerous.
func (b *Bucket) warnLongLists(s *section) {
	usual := longSharedLists
	if b.Profile == exclusiveProfile || b.Profile == followedProfile {
		usual = exclusiveLists
	}
	if b.Lists > usual {
		s.doc.warn(s.keyAt("cache"), "%s: cache.lists is above %.0f minutes. A cached listing misses what other "+
			"writers and lifecycle rules have changed at S3, so no tool should commit, back up or delete by these "+
			"listings", s.name(), usual.Minutes())
	}
}

// warnUnprefetched warns if the lakehouse profile leaves objects without the lifetime that prefetching needs.
func (b *Bucket) warnUnprefetched(s *section) {
	hasOwnRules := len(RuleSet{Profile: b.Profile, Base: b.Freshness, Rules: b.Rules}.Own()) > 0
	if b.Profile == lakehouseProfile && b.Prefetch && !hasOwnRules && b.Freshness.Lifetime(&object.Info{}).Fresh == 0 {
		s.doc.warn(s.keyAt("cache"), "%s: with cache.profile: lakehouse, cache.prefetch covers only the files of "+
			"tables. Other objects, such as Zarr chunks, are revalidated for each read and never prefetched. If they "+
			"do not change, give them a TTL in cache.rules", s.name())
	}
}

// warnExclusive warns if no write can go through the bucket, although its profile expects all to.
func (b *Bucket) warnExclusive(s *section) {
	if b.Profile == exclusiveProfile && !b.Writes {
		s.doc.warn(s.keyAt("cache"), "%s: cache.profile: exclusive is for a bucket whose every write goes through the "+
			"cluster, but this one accepts none: say writes: true. Readers may see other writers' changes a day late",
			s.name())
	}
}

// OwnLifetimes returns the keys of a bucket's cache section whose values differ from what the bucket inherits from
// cache.freshness and its profile. It has only keys that the exclusive profile sets.
func (c *Config) OwnLifetimes(b *Bucket) (keys []string) {
	base := Bucket{Profile: b.Profile, Freshness: c.Cache.Freshness}
	if b.Profile != "" {
		base.applyProfile(nil)
	}
	own, inherited := &b.Freshness, &base.Freshness
	hasOwnTTL := own.Default != inherited.Default || own.Basis != inherited.Basis
	for key, differs := range map[string]bool{
		"ttl":                      hasOwnTTL && own.Basis == object.UpperBound,
		"freshness.default":        hasOwnTTL && own.Basis != object.UpperBound,
		"freshness.override.fresh": !reflect.DeepEqual(own.Override.Fresh, inherited.Override.Fresh),
		"freshness.on_head":        own.OnHead != inherited.OnHead,
		"freshness.negative_404":   own.NotFound != inherited.NotFound,
		"lists":                    b.Lists != base.Lists,
	} {
		if differs {
			keys = append(keys, key)
		}
	}
	return keys
}

// addProfileRules appends the profile's rules to the bucket's own.
func (b *Bucket) addProfileRules(*section) {
	if b.Profile != lakehouseProfile {
		return
	}
	pointer, tableFile := lakehousePolicies(b.Freshness)
	b.addRules(pointerNames, pointer)
	b.addRules(tableFileNames, tableFile)
}

// lakehousePolicies returns the settings of the rules that the lakehouse profile adds to a bucket's base.
func lakehousePolicies(base Freshness) (pointer, tableFile Freshness) {
	var zero time.Duration
	pointer, tableFile = base, base
	pointer.NotFound, pointer.Forbidden = 0, 0
	pointer.Max = object.Windows{Fresh: &zero, StaleWhileRevalidate: &zero, StaleIfError: &zero}
	if base.Basis != object.UpperBound || base.Default > tableFileLifetime {
		tableFile.Default = tableFileLifetime
	}
	if base.Basis == object.Unstated {
		tableFile.Basis = object.Fallback
	}
	return pointer, tableFile
}

// RuleSet tells a bucket's own rules from those that its profile has added.
type RuleSet struct {
	Profile string
	Base    Freshness // of the names without a rule
	Rules   object.FreshnessRules
}

// Own returns the rules without those of the profile.
func (s RuleSet) Own() object.FreshnessRules {
	return slices.DeleteFunc(slices.Clone(s.Rules), s.isOfProfile)
}

// IsPointer reports whether the lakehouse profile has S3 confirm each read of a name, whatever cache.freshness says.
func (s RuleSet) IsPointer(name string) bool {
	i := slices.IndexFunc(s.Rules, func(r object.FreshnessRule) bool { return r.Matches(name) })
	return i >= 0 && slices.Contains(pointerNames, s.Rules[i].Match) && s.isOfProfile(s.Rules[i])
}

// isOfProfile reports whether the profile would add this very rule.
func (s RuleSet) isOfProfile(r object.FreshnessRule) bool {
	if s.Profile != lakehouseProfile {
		return false
	}
	pointer, tableFile := lakehousePolicies(s.Base)
	if slices.Contains(pointerNames, r.Match) {
		return reflect.DeepEqual(r.Freshness, pointer)
	}
	return slices.Contains(tableFileNames, r.Match) && reflect.DeepEqual(r.Freshness, tableFile)
}

// addRules appends a rule for each pattern that has none yet.
func (b *Bucket) addRules(patterns []string, f Freshness) {
	for _, pattern := range patterns {
		if !slices.ContainsFunc(b.Rules, func(r object.FreshnessRule) bool { return r.Match == pattern }) {
			b.Rules = append(b.Rules, object.FreshnessRule{Match: pattern, Freshness: f})
		}
	}
}

// IsImmutable reports whether the bucket has the profile immutable.
func (b *Bucket) IsImmutable() bool { return b.Profile == immutableProfile }

// IsFollowed reports whether the bucket has the profile followed.
func (b *Bucket) IsFollowed() bool { return b.Profile == followedProfile }

// IsStrict reports whether the bucket has the profile strict.
func (b *Bucket) IsStrict() bool { return b.Profile == strictProfile }

// HasPolicy reports whether a condition holds for the freshness settings of some names.
func (b *Bucket) HasPolicy(holds func(*Freshness) bool) bool {
	ofRule := func(r object.FreshnessRule) bool { return holds(&r.Freshness) }
	others := b.FreshnessOf("") // a rule for all names replaces the bucket's own settings
	return holds(others) || slices.ContainsFunc(b.Rules, ofRule)
}

// FreshnessOf returns the freshness settings for a name.
func (b *Bucket) FreshnessOf(name string) *Freshness { return b.Rules.For(name, &b.Freshness) }
