package main

func s3() dashboard {
	return dashboard{
		name: "rookery-s3", title: "Rookery: S3", about: "How S3 answers the nodes.",
		hasBuckets: true, panels: append(s3Stats(), s3Graphs()...),
	}
}

func s3Stats() []panel {
	return []panel{
		{
			kind: stat, title: "Unhealthy", width: 8, unit: plain, limits: []limit{{1, "red"}},
			about: "Buckets and replicas to which a node sends no requests, because too many failed. " +
				"Cached objects are still served.",
			queries: []query{{`count(rookery_origin_healthy{node} == 0) or vector(0)`, ""}},
		},
		{
			kind: stat, title: "Failed requests", width: 8, unit: percent,
			limits: []limit{{0.01, "orange"}, {0.05, "red"}},
			about:  "The share of requests that S3 answered with a 5xx, or not at all.",
			queries: []query{{
				`sum(increase(rookery_origin_requests_total{node,outcome="error"}[$__range])) / ` +
					`sum(increase(rookery_origin_requests_total{node}[$__range]))`, "",
			}},
		},
		{
			kind: stat, title: "Slowed down", width: 8, unit: plain, limits: []limit{{1, "orange"}},
			about:   "How often S3 asked a node to slow down. Many objects in one prefix share S3's limit.",
			queries: []query{{`sum(increase(rookery_origin_slowdowns_total{node}[$__range]))`, ""}},
		},
	}
}

func s3Graphs() []panel {
	return []panel{
		{
			kind: graph, title: "Time until S3 answers, 99 %", width: 12, unit: seconds,
			about: "Until S3 has sent the headers of its answer.",
			queries: []query{{
				slowest(0.99, `rookery_origin_request_duration_seconds_bucket{node,kind!="probe"}`, ", bucket"),
				"{{bucket}}",
			}},
		},
		{
			kind: graph, title: "Requests by outcome", width: 12, unit: perSecond, stacked: true,
			about: "client_error are objects that do not exist, and refusals. " +
				"canceled are requests that no client needed any more.",
			queries: []query{{
				`sum by (outcome) (rate(rookery_origin_requests_total{node}[$__rate_interval]))`, "{{outcome}}",
			}},
		},
		{
			kind: graph, title: "Refused requests of the nodes", width: fullWidth, unit: perSecond,
			about: "bad_credentials: a node's key, token, region or clock is wrong. " +
				"denied: it lacks a permission, or the object is missing and the node may not list the bucket.",
			queries: []query{{
				`topk(10, sum by (bucket, outcome) ` +
					`(rate(rookery_origin_access_total{node,outcome!="allowed"}[$__rate_interval])))`,
				"{{bucket}}, {{outcome}}",
			}},
		},
		{
			kind: graph, title: "Failed requests by bucket", width: 12, unit: perSecond,
			about: "The ten buckets with the most failures.",
			queries: []query{{
				`topk(10, sum by (bucket, replica) ` +
					`(rate(rookery_origin_requests_total{node,outcome="error"}[$__rate_interval])))`,
				"{{bucket}}, {{replica}}",
			}},
		},
		{
			kind: graph, title: "What followed failures", width: 12, unit: perSecond,
			about: "again: a retry. replaced: a second request beside a slow one. Otherwise the client got the " +
				"error, because attempts or the retry budget were used up, or S3 asked for a long wait.",
			queries: []query{{
				`sum by (outcome) (rate(rookery_origin_retries_total{node}[$__rate_interval]))`, "{{outcome}}",
			}},
		},
		{
			kind: graph, title: "Busiest connections to S3", width: 12,
			unit: percent, limits: []limit{{0.9, "orange"}},
			about: "Requests in progress, as a share of those allowed. " +
				"At 100 % reads wait: raise connection_pool_size, unless S3 asks to slow down.",
			queries: []query{{
				`topk(10, max by (bucket, replica) (rookery_origin_places_used{node} / ` +
					`rookery_origin_places{node}))`, "{{bucket}}, {{replica}}",
			}},
		},
		{
			kind: graph, title: "Waiting requests", width: 12, unit: plain,
			about:   "Requests that wait until fewer others to the same bucket are in progress.",
			queries: []query{{`sum by (instance) (rookery_origin_waiting{node})`, "{{instance}}"}},
		},
	}
}
