package main

import (
	"fmt"
	"slices"
)

// shareOf returns the share of a counter's growth in the series that also match part; 0 if there are no such series.
// series lacks its closing brace.
func shareOf(series, part, by, over string) string {
	return fmt.Sprintf(`(sum%[3]s (rate(%[1]s,%[2]s}[%[4]s])) or 0 * sum%[3]s (last_over_time(%[1]s}[%[4]s]))) / `+
		`sum%[3]s (rate(%[1]s}[%[4]s]))`, series, part, by, over)
}

// hits returns the share of the reads of objects that did not wait for S3.
func hits(by, over string) string {
	return shareOf(`rookery_first_byte_seconds_count{node`, `source!="origin"`, by, over)
}

// slowest returns the time within which a share of the answers of a histogram have ended.
func slowest(share float64, histogram, by string) string {
	return fmt.Sprintf("histogram_quantile(%g, sum by (le%s) (rate(%s[$__rate_interval])))", share, by, histogram)
}

func reads() dashboard {
	return dashboard{
		name: "rookery-reads", title: "Rookery: latency and hit ratio", about: "What clients notice.",
		hasBuckets: true, panels: slices.Concat(readStats(), readGraphs(), redisGraphs()),
	}
}

func readStats() []panel {
	return []panel{
		{
			kind: stat, title: "Hit ratio", width: 8, unit: percent,
			about:   "The share of the reads of objects that did not wait for S3, as in rookery savings.",
			queries: []query{{hits("", "$__range"), ""}},
		},
		{
			kind: stat, title: "Errors", width: 8, unit: percent, limits: []limit{{0.001, "orange"}, {0.01, "red"}},
			about:   "The share of answers with a 5xx status. The objective of the alerts is 0.1 %.",
			queries: []query{{shareOf(`rookery_requests_total{node,bucket!=""`, `code="5xx"`, "", "$__range"), ""}},
		},
		{
			kind: stat, title: "Incomplete answers", width: 8, unit: plain, limits: []limit{{1, "red"}},
			about:   "Bodies of any bucket that were cut short because their rest could not be read. See the log.",
			queries: []query{{`sum(increase(rookery_bodies_aborted_total{node,reason="source"}[$__range]))`, ""}},
		},
	}
}

func readGraphs() []panel {
	const duration = `rookery_request_duration_seconds_bucket{node,bucket!=""}`
	return []panel{
		{
			kind: graph, title: "Time to the first byte, 99 %", width: fullWidth, unit: seconds,
			about: "The objective of the alerts is half a second for memory (hot) and disk. " +
				"origin has all reads that waited for S3.",
			queries: []query{{slowest(0.99, `rookery_first_byte_seconds_bucket{node}`, ", source"), "{{source}}"}},
		},
		{
			kind: graph, title: "Duration of an answer, 99 %", width: 12, unit: seconds, exemplars: true,
			about: "From the request to the last byte, so large objects and slow clients take long. " +
				"Points are traced requests.",
			queries: []query{{slowest(0.99, duration, ", source"), "{{source}}"}},
		},
		{
			kind: graph, title: "Duration of an answer, 50 %", width: 12, unit: seconds,
			about:   "Half of the answers take longer. hot is memory, peer another node, origin S3.",
			queries: []query{{slowest(0.5, duration, ", source"), "{{source}}"}},
		},
		{
			kind: graph, title: "Hit ratio by bucket", width: 12, unit: percent,
			about: "A falling line means new objects, too little disk, or short TTLs. " +
				"A bucket without a TTL has no hits.",
			queries: []query{{hits(" by (bucket)", "$__rate_interval"), "{{bucket}}"}},
		},
		{
			kind: graph, title: "Answers by source", width: 12, unit: perSecond, stacked: true,
			about: "Where the bytes came from: " +
				"memory (hot), disk, another node (peer), redis, S3 (origin), or none for errors.",
			queries: []query{{
				`sum by (source) (rate(rookery_requests_total{node,bucket!=""}[$__rate_interval]))`, "{{source}}",
			}},
		},
		{
			kind: graph, title: "Answers by status", width: 12, unit: perSecond, stacked: true,
			about: "4xx are refusals and objects that do not exist, 5xx failures and overload.",
			queries: []query{{
				`sum by (code) (rate(rookery_requests_total{node,bucket!=""}[$__rate_interval]))`, "{{code}}",
			}},
		},
		{
			kind: graph, title: "Refused by a limit", width: 12, unit: perSecond,
			about: "Requests and connections beyond a limit, for any bucket. The legend names the limit.",
			queries: []query{{
				`sum by (limit) (rate(rookery_limits_hit_total{node}[$__rate_interval]))`, "{{limit}}",
			}},
		},
	}
}

func redisGraphs() []panel {
	return []panel{
		{
			kind: graph, title: "Redis: records read", width: 12, unit: perSecond, stacked: true,
			about: "Only with cache.redis. S3 sends the objects whose records are missing, purged or invalid, " +
				"and those for which Redis failed.",
			queries: []query{{
				`sum by (outcome) (rate(rookery_tier_reads_total{node}[$__rate_interval]))`, "{{outcome}}",
			}},
		},
		{
			kind: graph, title: "Redis: records written", width: 12, unit: perSecond, stacked: true,
			about: "Only with cache.redis. Writes are dropped while the memory for fetches is short.",
			queries: []query{{
				`sum by (outcome) (rate(rookery_tier_writes_total{node}[$__rate_interval]))`, "{{outcome}}",
			}},
		},
	}
}
