package estimate

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rookery/internal/lib/duration"
	"rookery/internal/object"
)

// ttlText returns the sentences on the TTLs that the estimate has assumed for the buckets of some prefixes.
func ttlText(prefixes []Prefix, o *Options) string {
	var parts []string
	var longest time.Duration
	hasOthers, hasFollowed := false, false
	for _, name := range bucketsOf(prefixes) {
		b := cmp.Or(o.Buckets[name], o.Buckets[object.Every])
		fresh := freshFor(&b.Freshness)
		parts, longest = append(parts, duration.Format(fresh)+" in "+name), max(longest, fresh)
		hasFollowed = hasFollowed || b.IsFollowed
		for i := range b.Rules {
			ofRule := freshFor(&b.Rules[i].Freshness)
			hasOthers, longest = hasOthers || ofRule != fresh, max(longest, ofRule)
		}
	}
	text := "The estimate assumes a TTL of " + strings.Join(parts, ", ")
	if hasOthers {
		text += ", unless a rule or the profile gives a key another"
	}
	if longest == 0 {
		text += ", so each read is revalidated. To estimate cache.ttl: 1h, add --ttl 1h"
	}
	if hasFollowed {
		text += ". The profile followed gives a TTL only while the cluster gets the origin's events, " +
			"from MinIO or from a configured SQS queue"
	}
	return text + "."
}

func freshFor(f *object.Freshness) time.Duration { return f.Lifetime(&object.Info{}).Fresh }

// bucketsOf returns the sorted names of the prefixes' buckets.
func bucketsOf(prefixes []Prefix) (names []string) {
	for _, p := range prefixes {
		if !p.Rest {
			names = append(names, p.Bucket)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
