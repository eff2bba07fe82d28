package main

func clusterAndPurges() dashboard {
	return dashboard{
		name: "rookery-cluster", title: "Rookery: cluster and purges",
		about:  "Whether the nodes agree, and how fast purges are.",
		panels: append(clusterStats(), clusterGraphs()...),
	}
}

func clusterStats() []panel {
	return []panel{
		{
			kind: stat, title: "Nodes", width: 6, unit: plain, about: "Nodes that answer Prometheus.",
			queries: []query{{`count(rookery_build_info{node})`, ""}},
		},
		{
			kind: stat, title: "Different rings", width: 6, unit: plain, limits: []limit{{2, "red"}},
			about: "1 if all nodes agree on the owners of objects. " +
				"With more, several nodes request the same object from S3.",
			queries: []query{{`count(count_values by (job) ("ring", rookery_ring_digest{node}))`, ""}},
		},
		{
			kind: stat, title: "Leaders", width: 6, unit: plain, limits: []limit{{0, "red"}, {1, "green"}},
			about:   "The council needs a leader for purges and leases: 1 in each cluster.",
			queries: []query{{`sum(rookery_council_leader{node})`, ""}},
		},
		{
			kind: stat, title: "Shortest lease", width: 6, unit: seconds,
			limits:  []limit{{0, "red"}, {0.001, "green"}},
			about:   "How long the node with the oldest lease may serve hits without asking S3.",
			queries: []query{{`min(rookery_council_lease_seconds{node})`, ""}},
		},
	}
}

func clusterGraphs() []panel {
	const complete = `rookery_purge_complete_seconds_bucket{node}`
	return []panel{
		{
			kind: graph, title: "Members by state", width: 12, unit: plain,
			about:   "As the node that sees most of them does. Failed members do not answer the others.",
			queries: []query{{`max by (state) (rookery_cluster_members{node})`, "{{state}}"}},
		},
		{
			kind: graph, title: "Failures between nodes", width: 12, unit: perSecond,
			about: "Reads from other nodes that failed, and owners that did not answer. " +
				"Single ones are normal when a node restarts.",
			queries: []query{
				{
					`sum by (instance) (rate(rookery_owners_passed_over_total{node}[$__rate_interval]))`,
					"passed over by {{instance}}",
				},
				{
					`sum by (instance) (rate(rookery_peer_silences_total{node}[$__rate_interval]))`,
					"silent for {{instance}}",
				},
			},
		},
		{
			kind: graph, title: "Duration of a purge", width: 12, unit: seconds,
			about: "From the request until no node serves the old objects. " +
				"A node that does not answer delays purges until its lease ends.",
			queries: []query{{slowest(0.5, complete, ""), "50 %"}, {slowest(0.99, complete, ""), "99 %"}},
		},
		{
			kind: graph, title: "Purges", width: 12, unit: plain,
			about: "Purges requested in each minute, and those that wait because the council has no quorum.",
			queries: []query{
				{`sum(rate(rookery_purges_total{node}[$__rate_interval])) * 60`, "per minute"},
				{`sum(rookery_purges_waiting{node})`, "waiting"},
			},
		},
		{
			kind: graph, title: "Bytes between nodes", width: 12, unit: bytesRate,
			about: "Bytes of objects that nodes have read from others.",
			queries: []query{{
				`sum by (instance) (rate(rookery_peer_body_bytes_total{node,role="client"}[$__rate_interval]))`,
				"{{instance}}",
			}},
		},
		{
			kind: graph, title: "Purges not applied yet", width: 12, unit: plain,
			about: "Entries of the council's log that a node knows and has not applied. " +
				"More than a few for seconds: the node is overloaded, or its disk is slow.",
			queries: []query{{
				`clamp_min(rookery_council_commit{node} - rookery_council_applied{node}, 0)`, "{{instance}}",
			}},
		},
	}
}
