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
	// MaxRefusedAttempts also counts the attempts that successes pay for.
	MaxRefusedAttempts int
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
			"Limit towards S3. Requests that would wait over 10 s get 503")})),
		nested("hedge", part(c.Hedge.keys())),
		key("parallel", integer(&c.Parallel, 8, 64), "4",
			"Parts of 8 MiB fetched at once for a waiting client"),
	}
}

func (r *Retry) keys() keys {
	return keys{
		key("max_attempts", integer(&r.MaxAttempts, 3, 10), "5",
			"Total attempts after a 5xx or no response. "+
				"[Retries](../guide/operations.md#when-s3-fails) are limited to a fifth of the bucket's requests, "+
				"plus ten"),
		key("max_refused_attempts",
			integer(&r.MaxRefusedAttempts, 12, 12).as("", "`12`, or `max_attempts` if that is set"),
			"6", "Total attempts up to which a "+
				"[throttled read](../guide/operations.md#retries-throttling-and-hedged-requests) waits for its turn"),
		key("initial_backoff_ms", units(&r.InitialBackoff, time.Millisecond, 100, 1, 60_000), "50",
			"Longest random wait before the first retry; it then doubles. "+
				"The node obeys a `Retry-After` of up to 3 s, and forwards a longer one"),
		key("max_backoff_ms", units(&r.MaxBackoff, time.Millisecond, 1000, 1, 60_000), "500",
			"Caps the random wait, except for [resumed downloads](../guide/operations.md#when-s3-fails)"),
	}
}

func (r *Retry) check(s *section) {
	if s.has("max_attempts") && !s.has("max_refused_attempts") {
		r.MaxRefusedAttempts = r.MaxAttempts
	}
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
			"Different keys that must fail in a row to [open the breaker](../guide/operations.md#when-s3-fails)"),
		key("success_threshold", integer(&b.SuccessThreshold, 2, 10000), "1",
			"Successful trials that close the breaker"),
		key("timeout_seconds", units(&b.Timeout, time.Second, 60, 1, 3600), "30",
			"Longest wait before the trial requests"),
		key("half_open_max_requests", integer(&b.HalfOpenRequests, 3, 10000), "1",
			"Concurrent trial requests. A failed one normally reopens the breaker"),
	}
}

func (h *Hedge) keys() keys {
	enabled := boolean(&h.Enabled, false)
	enabled.read = func(s *section, key string) {
		h.Enabled = s.isOn(key, s.given)
	}
	return keys{
		key("enabled", enabled, "true",
			"Duplicate a request whose headers are late, or whose small body pauses. A `hedge` section implies `true`"),
		key("quantile", share(&h.Quantile, 0.95), "0.99",
			"A request is duplicated once it is slower than this share of recent ones"),
		key("max_extra", share(&h.MaxExtra, 0.05), "0.02",
			"Largest share of duplicated requests"),
	}
}
