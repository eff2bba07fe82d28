package config

import "testing"

func TestBadBucketsAreRefused(t *testing.T) {
	checkRefusals(t, ttlLine, []refusal{
		{`buckets:`, `1:1: buckets: want at least one`},
		{`buckets: []`, `1:1: buckets: want at least one`},
		{`buckets: {name: b}`, `1:10: buckets: want a list, got a section`},
		{`buckets: [b]`, `1:11: buckets[0]: want a section of keys and values, got text`},
		{`node: {name: n}`, `1:1: buckets: want at least one`},
		{"buckets:\n  - s3: {bucket: o}", `2:5: buckets[0].name: is missing`},
		{"buckets:\n  - name: b", `2:5: buckets[0].s3.bucket: is missing`},
		{"buckets:\n  - name: b\n    s3: {region: r}", `3:5: buckets[0].s3.bucket: is missing`},
		{
			"buckets:\n  - name: a/b\n    s3: {bucket: o}",
			`2:11: buckets[0].name: "a/b": want 1 to 63 letters, digits, dots, dashes or underscores, a letter or digit first`,
		},
		{
			"buckets:\n  - name: a\n    s3: {bucket: o}\n  - name: a\n    s3: {bucket: p}",
			`4:11: buckets[1]: name a also selects buckets[0] (name a, line 2): each must select exactly one bucket`,
		},
		{
			"server: {domain: x.y}\nbuckets:\n  - name: a\n    s3: {bucket: o}\n  - name: A\n    s3: {bucket: p}",
			`5:11: buckets[1]: virtual host a.x.y also selects buckets[0] (virtual host a.x.y, line 3): ` +
				`each must select exactly one bucket`,
		},
		{
			"buckets:\n  - name: a\n    s3: {bucket: o}\n  - name: b\n    path_prefix: /a/\n    s3: {bucket: p}",
			`5:18: buckets[1]: path_prefix /a also selects buckets[0] (name a, line 2): each must select exactly one bucket`,
		},
		{
			"buckets:\n  - name: a\n    path_prefix: /b\n    s3: {bucket: o}\n  - name: b\n    s3: {bucket: p}",
			`5:11: buckets[1]: name b also selects buckets[0] (path_prefix /b, line 3): each must select exactly one bucket`,
		},
		{
			"buckets:\n  - name: a\n    path_prefix: /\n    s3: {bucket: o}\n  - name: b\n    path_prefix: /\n    s3: {bucket: p}",
			`6:18: buckets[1]: path_prefix / also selects buckets[0] (path_prefix /, line 3): each must select exactly one bucket`,
		},
		{`buckets: [{name: b, path_prefix: x, s3: {bucket: o}}]`, `1:34: buckets[0].path_prefix: "x" does not start with a slash`},
		{
			`buckets: [{name: b, path_prefix: /x//y, s3: {bucket: o}}]`,
			`1:34: buckets[0].path_prefix: "/x//y" has an empty, . or .. segment`,
		},
		{
			`buckets: [{name: b, path_prefix: /x/../y, s3: {bucket: o}}]`,
			`1:34: buckets[0].path_prefix: "/x/../y" has an empty, . or .. segment`,
		},
		{
			`buckets: [{name: b, path_prefix: /x%20y, s3: {bucket: o}}]`,
			`1:34: buckets[0].path_prefix: "/x%20y" contains %, ? or #: write the path decoded and without a query`,
		},
		{`buckets: [{name: b, path_prefix: //, s3: {bucket: o}}]`, `1:34: buckets[0].path_prefix: "//" has an empty, . or .. segment`},
		{
			`buckets: [{name: b, s3: {bucket: o, access_key: k}}]`,
			`1:49: buckets[0].s3.access_key: secret_key is missing beside it: give both or none`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, secret_key: k}}]`,
			`1:49: buckets[0].s3.secret_key: access_key is missing beside it: give both or none`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, access_key: a, secret_key: k, anonymous: true}}]`,
			`1:78: buckets[0].s3.anonymous: keys and anonymous: true contradict each other`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o--use1-az4--x-s3, anonymous: true}}]`,
			`1:64: buckets[0].s3.anonymous: a directory bucket needs credentials: remove anonymous`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, access_key: a, secret_key: ${EMPTY}}}]`,
			`1:64: buckets[0].s3.secret_key: is empty: give it a value or leave the key out`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, endpoint: minio:9000}}]`,
			`1:47: buckets[0].s3.endpoint: want a URL such as https://s3.example.com`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, endpoint: http://u:p@h/}}]`,
			`1:47: buckets[0].s3.endpoint: want no user or password in the URL: use access_key and secret_key`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, endpoint: http://h/p}}]`,
			`1:47: buckets[0].s3.endpoint: want a URL without a path or a query`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, endpoint: ftp://h}}]`,
			`1:47: buckets[0].s3.endpoint: want a URL such as https://s3.example.com`,
		},
		{`buckets: [{name: b, s3: {bucket: o, timeout: 0}}]`, `1:46: buckets[0].s3.timeout: 0 is out of range: want 1 to 600`},
		{`buckets: [{name: b, s3: {bucket: o, timeout: 1ms}}]`, `1:46: buckets[0].s3.timeout: 1ms is out of range: want 100ms to 10m`},
		{
			`buckets: [{name: b, s3: {bucket: o, retry: {max_attempts: 0}}}]`,
			`1:59: buckets[0].s3.retry.max_attempts: 0 is out of range: want 1 to 10`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, retry: {max_backoff_ms: 1s}}}]`,
			`1:61: buckets[0].s3.retry.max_backoff_ms: want a whole number, got "1s"`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, retry: {initial_backoff_ms: 50, max_backoff_ms: 40}}}]`,
			`1:85: buckets[0].s3.retry.max_backoff_ms: max_backoff_ms (40) is less than initial_backoff_ms (50)`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, retry: {initial_backoff_ms: 2000}}}]`,
			`1:65: buckets[0].s3.retry.initial_backoff_ms: max_backoff_ms (1000) is less than initial_backoff_ms (2000)`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, circuit_breaker: {failure_threshold: 0}}}]`,
			`1:74: buckets[0].s3.circuit_breaker.failure_threshold: 0 is out of range: want 1 to 10000`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, circuit_breaker: {timeout_seconds: 5s}}}]`,
			`1:72: buckets[0].s3.circuit_breaker.timeout_seconds: want a whole number, got "5s"`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, circuit_breaker: {timeout: 5}}}]`,
			`1:55: buckets[0].s3.circuit_breaker.timeout: unknown key`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, rate_limit: {requests_per_second: 0}}}]`,
			`1:71: buckets[0].s3.rate_limit.requests_per_second: 0 is out of range: want 1 to 1000000`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, hedge: {quantile: 1}}}]`,
			`1:55: buckets[0].s3.hedge.quantile: want a number above 0 and below 1, got "1"`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, hedge: {max_extra: 5%}}}]`,
			`1:56: buckets[0].s3.hedge.max_extra: want a number above 0 and below 1, got "5%"`,
		},
		{`buckets: [{name: b, s3: {bucket: o, replicas: [{bucket: r}]}}]`, `1:48: buckets[0].s3.replicas[0].name: is missing`},
		{`buckets: [{name: b, s3: {bucket: o, replicas: [{name: r}]}}]`, `1:48: buckets[0].s3.replicas[0].bucket: is missing`},
		{
			`buckets: [{name: b, s3: {bucket: o, replicas: [{name: r/, bucket: p}]}}]`,
			`1:55: buckets[0].s3.replicas[0].name: "r/": ` +
				`want 1 to 63 letters, digits, dots, dashes or underscores, a letter or digit first`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, replicas: [{name: r, bucket: p, priority: 0}]}}]`,
			`1:79: buckets[0].s3.replicas[0].priority: 0 is out of range: want 1 to 2147483647`,
		},
		{
			"buckets:\n- name: b\n  s3:\n    bucket: o\n    replicas:\n    - {name: r, bucket: p}\n    - {name: r, bucket: q}",
			`7:14: buckets[0].s3.replicas[1].name: r is the name of another replica too (line 6)`,
		},
		{
			"buckets:\n- name: b\n  s3:\n    bucket: o\n    replicas:\n    - {name: r, bucket: p, priority: 2}\n    - {name: q, bucket: q}",
			`7:7: buckets[0].s3.replicas[1].priority: 2 is the priority of replica r too`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, replicas: [{name: primary, bucket: p}]}}]`,
			`1:48: buckets[0].s3.replicas: primary is what s3 is called, the first: give this replica another name`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, replicas: [{name: r, bucket: p}, {name: s, bucket: o}]}}]`,
			`1:47: buckets[0].s3.replicas: s is s3 itself, which is the first: leave it out or give it the lowest priority`,
		},
		{`buckets: [{name: b, s3: {region: x, replicas: [{name: r, bucket: p}]}}]`, `1:21: buckets[0].s3.bucket: is missing`},
		{
			`buckets: [{name: b, s3: {bucket: o, replicas: [{name: r, bucket: p, access_key: k}]}}]`,
			`1:81: buckets[0].s3.replicas[0].access_key: secret_key is missing beside it: give both or none`,
		},
		{`buckets: [{name: b, s3: {bucket: o, replicas: {name: r}}}]`, `1:47: buckets[0].s3.replicas: want a list, got a section`},
		{
			`buckets: [{name: b, s3: {bucket: o, routing: latency}}]`,
			`1:46: buckets[0].s3.routing: latency chooses between replicas, and there are none`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, routing: fast}}]`,
			`1:46: buckets[0].s3.routing: want one of priority, latency, weighted, got "fast"`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, replicas: [{name: r, bucket: p, weight: 0}]}}]`,
			`1:77: buckets[0].s3.replicas[0].weight: 0 is out of range: want 1 to 1000`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, connection_pool_size: 0}}]`,
			`1:59: buckets[0].s3.connection_pool_size: 0 is out of range: want 1 to 10000`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, prefix: team-a}}]`,
			`1:45: buckets[0].s3.prefix: want a slash at the end, such as team-a/: ` +
				`without it, keys that begin with team-ab would belong to it too`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o, prefix: /a/}}]`,
			`1:45: buckets[0].s3.prefix: want no slash at the beginning: keys at S3 have none`,
		},
		{`buckets: [{name: b, s3: {bucket: o, prefix: a/../}}]`, `1:45: buckets[0].s3.prefix: has a .. segment`},
		{
			`buckets: [{name: b, s3: {bucket: o, prefix: a/}, passthrough: all, auth: {enabled: true, ` +
				`sigv4: {keys: [{access_key: AKSHOP1, secret_key: 0123456789abcdef}]}}}]`,
			`1:63: buckets[0].passthrough: the settings are those of the whole bucket at S3, not only of s3.prefix: say list`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o}, index_document: a/b.html}]`,
			`1:54: buckets[0].index_document: "a/b.html": want a name without a slash: it is looked for under each prefix`,
		},
		{
			`buckets: [{name: "*", s3: {bucket: o}}]`,
			`1:36: buckets[0].s3.bucket: name: "*" shows every bucket under its own name: leave this key out`,
		},
		{
			`buckets: [{name: b, s3: {bucket: "*"}}]`,
			`1:34: buckets[0].s3.bucket: stands for every bucket, so the name of this one must be "*" too`,
		},
		{
			`buckets: [{name: "*", s3: {replicas: [{name: r, bucket: p}]}}]`,
			`1:38: buckets[0].s3.replicas: the bucket "*" cannot have any: give buckets with replicas entries of their own`,
		},
		{
			`buckets: [{name: "*", s3: {anonymous: true}}]`,
			`1:39: buckets[0].s3.anonymous: S3 lists its buckets only for credentials, which the bucket "*" needs`,
		},
		{
			`buckets: [{name: "*", path_prefix: /x}]`,
			`1:36: buckets[0].path_prefix: the bucket "*" is selected by the names of S3's buckets: leave this key out`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o}, cache: {lists: 25h}}]`,
			`1:53: buckets[0].cache.lists: 25h is out of range: want 0s to 24h`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o}, cache: {tag_header: [a, "b c"]}}]`,
			`1:62: buckets[0].cache.tag_header: "b c" is not a header's name`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o}, cache: {tag_header: {a: b}}}]`,
			`1:58: buckets[0].cache.tag_header: want text, got a section`,
		},
		{
			`buckets: [{name: b, s3: {bucket: o}, cache: {tag_header: "a:"}}]`,
			`1:58: buckets[0].cache.tag_header: "a:" is not a header's name`,
		},
	})
}

func TestAPoolSizeThatIsSetCountsBodies(t *testing.T) {
	for keys, want := range map[string]bool{
		"":                                      false,
		", connection_pool_size: 50":            true,
		", connection_pool_counts_bodies: true": true,
		", connection_pool_size: 200, connection_pool_counts_bodies: false": false,
	} {
		for _, origin := range []string{"s3: {bucket: o", "huggingface: {refresh: 1m"} {
			text := "buckets: [{name: b, auth: {enabled: false}, " + origin + keys + "}}]" + ttlLine
			if got := mustParse(t, text, nil).Buckets[0].S3.CountsBodies; got != want {
				t.Errorf("%s: got %t, want %t", text, got, want)
			}
		}
	}
}
