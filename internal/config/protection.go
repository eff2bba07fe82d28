package config

import "time"

// Protection limits the load on S3. Keys that Yatagarasu has too have its names and units.
type Protection struct {
	Retry             Retry
	Breaker           Breaker
	RequestsPerSecond int // to each replica; 0: no limit
	Hedge             Hedge
	Parallel          int // GETs at once for one reader of a large object
}

// Retry bounds how often and when a failed request to S3 is sent again.
type Retry struct {
	MaxAttempts    int           // the first one included
	InitialBackoff time.Duration // whole milliseconds, as MaxBackoff
	MaxBackoff     time.Duration
}

// Breaker stops requests to a replica that fails.
type Breaker struct {
	FailureThreshold int           // failures in a row that open it
	SuccessThreshold int           // successes that close it again
	Timeout          time.Duration // until the first trial; whole seconds
	HalfOpenRequests int           // trials at once
}

// Hedge sends a slow request a second time.
type Hedge struct {
	Enabled  bool
	Quantile float64 // of recent times to headers; slower requests are sent again
	MaxExtra float64 // the greatest share of second requests
}

func (c *Protection) keys() keys {
	return keys{
		nested("retry", part(c.Retry.keys(), c.Retry.check)),
		nested("circuit_breaker", part(c.Breaker.keys())),
		nested("rate_limit", part(keys{key("requests_per_second", integer(&c.RequestsPerSecond, 0, 1_000_000), "500",
			"Requests to S3 in a second. Requests that would wait for more than 10 s get 503 with `Retry-After`")})),
		nested("hedge", part(c.Hedge.keys())),
		key("parallel", integer(&c.Parallel, 8, 64), "4",
			"How many parts of 8 MiB are fetched at once while the client of a large object waits for S3. "+
				"`1` turns it off"),
	}
}

func (r *Retry) keys() keys {
	return keys{
		key("max_attempts", integer(&r.MaxAttempts, 3, 10), "5",
			"How often a request is sent in all if S3 answers with 5xx or not at all. "+
				"Second attempts are at most a fifth of the bucket's requests, and ten. "+
				"A [download that has begun](s3-failures.md#downloads-that-have-begun) gets more, unless this is `1`"),
		key("initial_backoff_ms", units(&r.InitialBackoff, time.Millisecond, 100, 1, 60_000), "50",
			"The longest wait before the second attempt. "+
				"The wait is random, and its limit doubles with each attempt. "+
				"The node also waits for a `Retry-After` of up to 3 s; a longer one goes to the client at once"),
		key("max_backoff_ms", units(&r.MaxBackoff, time.Millisecond, 1000, 1, 60_000), "500",
			"No random wait is longer. "+
				"Only a download that has begun waits up to 2 s once it has spent `max_attempts`"),
	}
}

func (r *Retry) check(s *section) {
	if r.MaxBackoff >= r.InitialBackoff {
		return
	}
	key := "max_backoff_ms"
	if !s.has(key) {
		key = "initial_backoff_ms"
	}
	s.fail(key, "max_backoff_ms (%d) is less than initial_backoff_ms (%d)",
		r.MaxBackoff.Milliseconds(), r.InitialBackoff.Milliseconds())
}

func (b *Breaker) keys() keys {
	return keys{
		key("failure_threshold", integer(&b.FailureThreshold, 5, 10000), "10",
			"After failures of so many different keys in a row (5xx, silence, "+
				"broken bodies) the node stops asking S3 for a while. "+
				"A prefix that S3 throttles counts as one key, and a failed probe as another. "+
				"Meanwhile the node serves hits, and stale objects within `stale_if_error`; "+
				"other reads get 503 with `Retry-After`"),
		key("success_threshold", integer(&b.SuccessThreshold, 2, 10000), "1",
			"After so many successful trials all requests go to S3 again"),
		key("timeout_seconds", units(&b.Timeout, time.Second, 60, 1, 3600), "30",
			"How long the node waits before it tries S3 again. Probes, one a second, may end the wait earlier"),
		key("half_open_max_requests", integer(&b.HalfOpenRequests, 3, 10000), "1",
			"How many requests at once then try S3. One failure, and the wait begins again. "+
				"Keys that have failed before are not tried"),
	}
}

func (h *Hedge) keys() keys {
	enabled := boolean(&h.Enabled, false)
	enabled.read = func(s *section, key string) {
		h.Enabled = s.isOn(key, s.given)
	}
	return keys{
		key("enabled", enabled, "true",
			"Send a request a second time if its headers take long (see `quantile`), "+
				"and use the answer that comes first. A `hedge` section without this key means `true`"),
		key("quantile", share(&h.Quantile, 0.95), "0.99",
			"A request is sent again if it takes longer than this share of the last 128 requests"),
		key("max_extra", share(&h.MaxExtra, 0.05), "0.02",
			"Second requests are at most this share of all: they cost money"),
	}
}
