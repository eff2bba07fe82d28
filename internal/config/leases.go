package config

import (
	"slices"

	"rookery/internal/object"
)

// ReliesOnPurges reports whether a reader of the bucket could miss a write of an object until that is purged.
func (b *Bucket) ReliesOnPurges(name string) bool {
	return b.alwaysReliesOnPurges() || !b.Rules.For(name, &b.Freshness).RevalidatesEveryRead()
}

// alwaysReliesOnPurges covers the settings that apply to all names. With client_cache_control, a client can ask for a
// stale object.
func (b *Bucket) alwaysReliesOnPurges() bool {
	return b.Lists > 0 || b.ClientCacheControl || b.Profile == exclusiveProfile || !b.isOfS3()
}

// mayRelyOnPurges reports whether ReliesOnPurges may hold for any name.
func (b *Bucket) mayRelyOnPurges() bool {
	isCached := func(r object.FreshnessRule) bool { return !r.RevalidatesEveryRead() }
	return b.alwaysReliesOnPurges() || !b.Freshness.RevalidatesEveryRead() || slices.ContainsFunc(b.Rules, isCached)
}

// WritesNeedLease reports whether a node without a lease must refuse some writes to the bucket: the readers of some
// entry that shows its objects rely on purges.
func (c *Config) WritesNeedLease(b *Bucket) bool {
	for i := range c.Buckets {
		if other := &c.Buckets[i]; (other == b || b.mayShareObjectsWith(other)) && other.mayRelyOnPurges() {
			return true
		}
	}
	return false
}

// mayShareObjectsWith ignores endpoints, as the purges of writes do.
func (b *Bucket) mayShareObjectsWith(other *Bucket) bool {
	if b.Name == object.Every || other.Name == object.Every {
		return true
	}
	for _, own := range b.S3.locations() {
		for _, theirs := range other.S3.locations() {
			if own.Bucket == theirs.Bucket && b.sharesKeysWith(other) {
				return true
			}
		}
	}
	return false
}
