// Package reliance says, by a configuration's effective settings, whether readers rely on purges to see a write. If
// none does, a node without a lease may take the write.
package reliance

import (
	"slices"
	"strings"

	"rookery/internal/config"
	"rookery/internal/object"
)

// OfName reports whether a reader of a bucket could miss the write of an object until that is purged.
func OfName(b *config.Bucket, name string) bool {
	return ofAllNames(b) || !b.FreshnessOf(name).NeverServesWithoutS3()
}

// OfAnyName reports whether OfName may hold for an object of the bucket, in any entry that shows it.
func OfAnyName(c *config.Config, bucket string) bool {
	views := c.Views()
	for _, own := range views {
		isReliant := func(other object.View) bool { return mayOverlap(own, other) && ofSomeName(c.Bucket(other.Name)) }
		if own.Name == bucket && slices.ContainsFunc(views, isReliant) {
			return true
		}
	}
	return false
}

// ofAllNames covers the settings that do not depend on the name. With client_cache_control, a client can ask for a
// stale object. A write to an exclusive bucket needs the council for its claim.
func ofAllNames(b *config.Bucket) bool {
	return b.Lists > 0 || b.ClientCacheControl || b.WritePolicy().IsExclusive || b.HuggingFace != nil
}

func ofSomeName(b *config.Bucket) bool {
	return ofAllNames(b) || b.HasPolicy(func(f *object.Freshness) bool { return !f.NeverServesWithoutS3() })
}

// mayOverlap reports whether two entries may show the same object. It ignores endpoints, as the purges of writes do.
func mayOverlap(a, b object.View) bool {
	sharesKeys := strings.HasPrefix(a.Prefix, b.Prefix) || strings.HasPrefix(b.Prefix, a.Prefix)
	return a.Name == object.Every || b.Name == object.Every || a.Bucket == b.Bucket && sharesKeys
}
