package main

import "fmt"

// rateOf returns the rate of a counter that exists only with a feature, and 0 without it. by may be "".
func rateOf(counter, by, legend string) query {
	return query{fmt.Sprintf(`sum by (%s) (rate(%s[$__rate_interval])) or on () vector(0)`, by, counter), legend}
}

// levelOf is rateOf for an expression of gauges.
func levelOf(expr, legend string) query { return query{expr + ` or on () vector(0)`, legend} }

const videoKinds = `kind=~"playlist|remux|transcode|frame|poster"`

func features() dashboard {
	return dashboard{
		name: "rookery-features", title: "Rookery: features",
		about:  "Certificates, images, video, workers, events, SQS and Redis. A feature that is off shows 0.",
		panels: append(append(certificatePanels(), derivePanels()...), servicePanels()...),
	}
}

func certificatePanels() []panel {
	const day = 24 * 3600
	expiry := func(title, metric, key string) panel {
		return panel{
			kind: stat, title: title, width: 6, unit: seconds, limits: []limit{{0, "red"}, {7 * day, "green"}},
			about:   "The time until the first one expires. Infinite without " + key + ".",
			queries: []query{{`min(` + metric + `{node}) or on () vector(Inf)`, ""}},
		}
	}
	return []panel{
		expiry("Certificate for clients", "rookery_server_certificate_expiry_seconds", "server.tls"),
		expiry("Certificate for nodes", "rookery_peer_certificate_expiry_seconds", "cluster.peer_tls"),
		expiry("Certificate for operators", "rookery_admin_certificate_expiry_seconds", "admin.tls"),
		expiry("Revocation lists", "rookery_client_crl_expiry_seconds", "server.tls.client_crl"),
	}
}

func derivePanels() []panel {
	return []panel{
		{
			kind: graph, title: "Images", width: 12, unit: perSecond,
			about: "Each miss is a job for a worker. Errors other than timeout, failed and unavailable are 4xx.",
			queries: []query{
				rateOf(`rookery_image_requests_total{node}`, "outcome", "requests {{outcome}}"),
				rateOf(`rookery_image_errors_total{node}`, "reason", "errors {{reason}}"),
			},
		},
		{
			kind: graph, title: "Video", width: 12, unit: perSecond,
			about: "Playlists, segments and posters that were made, and jobs that ended otherwise.",
			queries: []query{
				rateOf(`rookery_derive_jobs_total{node,outcome="made",`+videoKinds+`}`, "kind", "made {{kind}}"),
				rateOf(`rookery_derive_jobs_total{node,outcome!="made",`+videoKinds+`}`,
					"outcome", "other {{outcome}}"),
			},
		},
		{
			kind: graph, title: "Workers", width: 12, unit: plain,
			about: "If jobs always wait, raise derive.workers or derive.memory, or add nodes.",
			queries: []query{
				levelOf(`sum(rookery_derive_jobs_running{node})`, "jobs that run"),
				levelOf(`sum(rookery_derive_jobs_queued{node})`, "jobs that wait"),
				rateOf(`rookery_derive_worker_ends_total{node,reason=~"crashed|memory"}`, "", "crashes per second"),
			},
		},
		{
			kind: graph, title: "Memory of workers", width: 12, unit: bytesUnit,
			about: "Jobs wait when a node has reserved all of derive.memory.",
			queries: []query{
				levelOf(`max(rookery_derive_memory_bytes{node})`, "the fullest node"),
				levelOf(`min(rookery_derive_memory_limit_bytes{node})`, "limit"),
			},
		},
	}
}

func servicePanels() []panel {
	return []panel{
		{
			kind: graph, title: "Events", width: 12, unit: plain,
			about: "After a reset, a client has missed events and must list the bucket again.",
			queries: []query{
				levelOf(`sum(rookery_event_streams{node})`, "open streams"),
				rateOf(`rookery_events_sent_total{node}`, "", "events per second"),
				rateOf(`rookery_events_resets_total{node}`, "", "resets per second"),
			},
		},
		{
			kind: graph, title: "Redis", width: 12, unit: perSecond,
			about: "After an error, a node reads from S3 instead.",
			queries: []query{
				rateOf(`rookery_cache_hits_total{node,source="redis"}`, "", "hits"),
				rateOf(`rookery_redis_errors_total{node}`, "reason", "errors {{reason}}"),
			},
		},
		{
			kind: graph, title: "Messages from SQS", width: 12, unit: perSecond,
			about: "A message is deleted once its purge is committed. The objects of unreadable ones are not purged.",
			queries: []query{
				rateOf(`rookery_sqs_messages_total{node}`, "outcome", "messages {{outcome}}"),
				rateOf(`rookery_sqs_errors_total{node}`, "", "errors"),
			},
		},
		{
			kind: graph, title: "Time since SQS was polled", width: 12, unit: seconds, limits: []limit{{120, "red"}},
			about:   "Up to 20 s is normal. While no node polls a queue, changed objects are not purged.",
			queries: []query{levelOf(`min by (queue) (rookery_sqs_poll_age_seconds{node})`, "queue {{queue}}")},
		},
		{
			kind: graph, title: "Nodes that do not follow a bucket", width: 24, unit: plain,
			about:   "For buckets with the profile followed. These nodes revalidate each read.",
			queries: []query{levelOf(`sum by (bucket) (1 - rookery_bucket_followed{node})`, "bucket {{bucket}}")},
		},
	}
}
