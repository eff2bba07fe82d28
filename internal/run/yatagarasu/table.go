package yatagarasu

import "slices"

const (
	counter = "counter"
	gauge   = "gauge"
	summary = "summary"
)

// metrics are Yatagarasu's metrics, with their values here.
var metrics = slices.Concat(clientMetrics, s3Metrics, cacheMetrics, imageMetrics)

// ownMetrics are the metrics of Rookery that the values below are computed from.
var ownMetrics = []string{
	"rookery_cache_hits_total",
	"rookery_cache_misses_total",
	"rookery_config_generation",
	"rookery_config_reloads_total",
	"rookery_denied_total",
	"rookery_derive_output_bytes_total",
	"rookery_derive_source_bytes_total",
	"rookery_disk_used_bytes",
	"rookery_evictions_total",
	"rookery_hot_used_bytes",
	"rookery_image_errors_total",
	"rookery_image_jobs_total",
	"rookery_image_operations_total",
	"rookery_image_requests_total",
	"rookery_image_saved_bytes_total",
	"rookery_limits_hit_total",
	"rookery_origin_breaker_failures",
	"rookery_origin_breaker_state",
	"rookery_origin_breaker_successes",
	"rookery_origin_failovers_total",
	"rookery_origin_healthy",
	"rookery_origin_requests_total",
	"rookery_origin_retries_total",
	"rookery_prewarm_bytes_total",
	"rookery_prewarm_objects_total",
	"rookery_purges_total",
	"rookery_requests_in_flight",
	"rookery_requests_total",
	"rookery_sent_bytes_total",
	"rookery_tier_reads_total",
}

var clientMetrics = []metric{
	{"http_requests_total", counter, "answers to clients", sum("rookery_requests_total", nil)},
	{"http_requests_by_status_total", counter, "answers by status", (*page).statuses},
	{"http_requests_by_bucket_total", counter, "answers by bucket", sum("rookery_requests_total", inBucket, bucket)},
	{"http_requests_by_method_total", counter, "answers by method", (*page).methods},
	{
		"http_request_duration_seconds", summary,
		"time from a request to the last byte of its answer, since the start", (*page).requestTimes,
	},
	{
		"auth_success_total", counter, "answers of buckets with auth.enabled that were not refused",
		one(func(p *page) float64 { return max(0, p.requests(true)-p.denied()) }),
	},
	{"auth_failure_total", counter, "requests refused by a bucket's access rules", one((*page).denied)},
	{
		"auth_bypassed_total", counter, "answers of buckets without auth.enabled",
		one(func(p *page) float64 { return p.requests(false) }),
	},
	{"active_connections", gauge, "requests that are being answered", sum("rookery_requests_in_flight", nil)},
	{"bytes_sent_total", counter, "bytes of bodies sent to clients", sum("rookery_sent_bytes_total", nil)},
	{"bytes_received_total", counter, "0: requests with a body are refused", none},
	{"memory_usage_bytes", gauge, "memory of the process", one(residentBytes)},
	{
		"uptime_seconds", gauge, "time since the node started",
		one(func(p *page) float64 { return p.Now().Sub(p.started).Seconds() }),
	},
	{
		"config_reload_success_total", counter, "successful reloads",
		sum("rookery_config_reloads_total", where("result", "success")),
	},
	{
		"config_reload_failure_total", counter, "refused reloads",
		sum("rookery_config_reloads_total", where("result", "failure")),
	},
	{"config_generation", gauge, "configurations that the node has used", sum("rookery_config_generation", nil)},
	{
		"concurrency_limit_rejections_total", counter, "requests refused because too many are under way",
		sum("rookery_limits_hit_total",
			where("limit", "client_requests", "waiting_reads", "bucket_concurrent_requests")),
	},
	{"rate_limit_exceeded_total", counter, "answers with 429 by bucket", (*page).limited},
	{"security_payload_too_large_total", counter, "answers with 413", status(413)},
	{"security_headers_too_large_total", counter, "answers with 431", status(431)},
	{"security_uri_too_long_total", counter, "answers with 414", status(414)},
	{
		"security_path_traversal_blocked_total", counter,
		"requests refused because their path is malformed or has a segment ..",
		one(func(p *page) float64 { return float64(p.counts.badPaths.Load()) }),
	},
	{"security_sql_injection_blocked_total", counter, "0: names that look like SQL are valid", none},
}

var s3Metrics = []metric{
	{
		"s3_operations_total", counter, "requests to S3 by operation",
		sum("rookery_origin_requests_total", nil, operation),
	},
	{
		"s3_errors_total", counter, "failed requests to S3: client_error for 4xx, error for others",
		sum("rookery_origin_requests_total", isError, label{of: "outcome", to: "error_code"}),
	},
	{
		"s3_retry_attempts_total", counter, "repeated requests to S3",
		sum("rookery_origin_retries_total", where("outcome", "again"), bucket),
	},
	{"s3_retry_success_total", counter, "0: not counted, as in Yatagarasu", sum("", nil, bucket)},
	{
		"s3_retry_exhausted_total", counter, "requests to S3 that failed for good", sum("rookery_origin_retries_total",
			where("outcome", "attempts_spent", "budget_spent", "told_to_wait", "stalled"), bucket),
	},
	{"backend_health", gauge, "1 while S3 answers", (*page).backends},
	{
		"http_requests_by_replica_total", counter, "requests to S3 by replica",
		sum("rookery_origin_requests_total", nil, bucket, replica),
	},
	{
		"http_errors_by_replica_total", counter, "requests to S3 that failed, by replica",
		sum("rookery_origin_requests_total", where("outcome", "error"), bucket, replica),
	},
	{
		"replica_request_duration_seconds", summary,
		"time until S3 has sent the response headers, since the start", (*page).replicaTimes,
	},
	{
		"replica_failovers_total", counter, "requests that failed at a replica and were sent to the next",
		sum("rookery_origin_failovers_total", nil, bucket, label{of: "replica", to: "from"}),
	},
	{
		"replica_health", gauge, "1 while the replica's circuit breaker is closed",
		sum("rookery_origin_healthy", nil, bucket, replica),
	},
	{
		"circuit_breaker_state", gauge,
		"0 closed, 1 open, 2 half open; that of the bucket's best replica", (*page).breakers,
	},
	{
		"circuit_breaker_failures", gauge, "keys that have failed since the last success",
		sum("rookery_origin_breaker_failures", nil, bucket),
	},
	{
		"circuit_breaker_successes", gauge, "successful trials while half open",
		sum("rookery_origin_breaker_successes", nil, bucket),
	},
}

var cacheMetrics = []metric{
	{"yatagarasu_cache_hits_total", counter, "answers from a cache", sum("rookery_cache_hits_total", nil)},
	{
		"yatagarasu_cache_misses_total", counter, "answers for which S3 was asked",
		sum("rookery_cache_misses_total", nil),
	},
	{"yatagarasu_cache_evictions_total", counter, "evicted records and objects", sum("rookery_evictions_total", nil)},
	{"yatagarasu_cache_purges_total", counter, "purges requested from this node", sum("rookery_purges_total", nil)},
	{
		"yatagarasu_cache_hits_by_bucket_layer", counter, "answers by tier: memory, disk, redis, or peer for a node",
		sum("rookery_cache_hits_total", nil, bucket, layer("source")),
	},
	{"yatagarasu_cache_misses_by_bucket_layer", counter, "lookups in a tier that found nothing", (*page).layerMisses},
	{
		"yatagarasu_cache_evictions_by_layer", counter, "evictions by tier",
		sum("rookery_evictions_total", nil, layer("tier")),
	},
	{"yatagarasu_cache_size_by_layer", gauge, "bytes by tier", (*page).sizes},
	{
		"yatagarasu_cache_items_by_layer", gauge, "objects in memory. Those on the disk are not counted",
		func(p *page) samples { return samples{`layer="memory"`: float64(p.Stats().Hot.Entries)} },
	},
	{
		"yatagarasu_cache_sendfile_total", counter, "answers from the disk",
		sum("rookery_cache_hits_total", where("source", "disk")),
	},
	{
		"yatagarasu_cache_sendfile_bytes_total", counter, "bytes sent from the disk",
		sum("rookery_sent_bytes_total", where("source", "disk")),
	},
	{
		"yatagarasu_prewarm_tasks_total", counter, "prewarming tasks that the node remembers",
		one(func(p *page) float64 { return float64(len(p.Prewarm.All())) }),
	},
	{
		"yatagarasu_prewarm_files_total", counter, "objects fetched by prewarming",
		sum("rookery_prewarm_objects_total", where("result", "fetched")),
	},
	{"yatagarasu_prewarm_bytes_total", counter, "bytes read by prewarming", sum("rookery_prewarm_bytes_total", nil)},
	{
		"yatagarasu_prewarm_errors_total", counter, "objects that prewarming could not read",
		sum("rookery_prewarm_objects_total", where("result", "failed")),
	},
	{"yatagarasu_prewarm_duration_seconds", summary, "durations of prewarming tasks", prewarmTimes},
}
