package estimate

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rookery/internal/lib/duration"
	"rookery/internal/object"
)

// lifetimeText returns the sentences on the lifetimes that the estimate has assumed for the buckets of some prefixes.
func lifetimeText(prefixes []Prefix, o *Options) string {
	var parts []string
	var longest time.Duration
	hasOthers, hasFollowed, areAllFollowed := false, false, true
	for _, name := range bucketsOf(prefixes) {
		b := cmp.Or(o.Buckets[name], o.Buckets[object.Every])
		fresh := freshFor(&b.Freshness)
		parts, longest = append(parts, duration.Format(fresh)+" in "+name), max(longest, fresh)
		hasFollowed, areAllFollowed = hasFollowed || b.IsFollowed, areAllFollowed && b.IsFollowed
		for i := range b.Rules {
			ofRule := freshFor(&b.Rules[i].Freshness)
			hasOthers, longest = hasOthers || ofRule != fresh, max(longest, ofRule)
		}
	}
	text := "The estimate assumes a lifetime of " + strings.Join(parts, ", ")
	if hasOthers {
		text += ", unless a rule or the profile gives a name another"
	}
	if longest == 0 {
		text += ", so S3 confirms each read"
	}
	if hasFollowed {
		text += ". The profile followed gives a lifetime only while the cluster gets the store's events, " +
			"from MinIO or from a configured SQS queue"
	}
	if longest == 0 || areAllFollowed {
		return text + "."
	}
	return text + ". S3 clients get a lifetime only if you choose it, as with cache.freshness.default: " +
		duration.Format(longest) + ". Otherwise S3 confirms each of their reads, which --ttl 0s estimates."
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
