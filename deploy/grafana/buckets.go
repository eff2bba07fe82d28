package main

import (
	"regexp"
	"slices"
)

// withoutBucket are the metrics that have no label bucket, in the dashboards that select buckets.
var withoutBucket = []string{
	"rookery_price", "rookery_cluster_members_without_zone", "rookery_bodies_aborted_total", "rookery_limits_hit_total",
}

var selector = regexp.MustCompile(`\b(rookery_\w+)\{node`)

// ofSelectedBuckets limits a query to the buckets that the reader has selected.
func ofSelectedBuckets(expr string) string {
	return selector.ReplaceAllStringFunc(expr, func(begin string) string {
		if slices.Contains(withoutBucket, selector.FindStringSubmatch(begin)[1]) {
			return begin
		}
		return begin + `,bucket=~"$bucket"`
	})
}
