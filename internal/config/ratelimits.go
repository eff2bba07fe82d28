package config

import (
	"math"
	"time"
)

// RateLimits bound the requests of clients to this node, or to one bucket on it.
type RateLimits struct {
	Total      RateLimit // all clients together
	PerAddress RateLimit // each IPv4 address, each /64 of IPv6
	PerSubject RateLimit // each authenticated client
}

// RateLimit is one limit. The zero value does not limit anything.
type RateLimit struct {
	Requests int           // a second
	Burst    int           // at once after a pause; 0: as many as Requests
	Window   time.Duration // of a sliding window; 0: a token bucket
	Bytes    int64         // sent and received in a second
}

const mostPerSecond = 1_000_000

func (l *RateLimits) keys() keys {
	return keys{
		nested("total", part(l.Total.keys("all clients together"), l.Total.check)),
		nested("per_address",
			part(l.PerAddress.keys("each IPv4 address or IPv6 /64"), l.PerAddress.check)),
		nested("per_subject",
			part(l.PerSubject.keys("each authenticated client, except with Rookery's signed URLs"),
				l.PerSubject.check)),
	}
}

func (l *RateLimit) keys(whose string) keys {
	return keys{
		key("requests_per_second", integer(&l.Requests, 0, mostPerSecond), "500",
			"Requests of "+whose+". Further ones get 429"),
		key("burst", integer(&l.Burst, 0, mostPerSecond).as("", "`requests_per_second`"), "1000",
			"Requests at once after a pause"),
		key("window", duration(&l.Window, 0, time.Second, time.Hour), "10s",
			"Replaces `burst`: the rate must hold over every period of this length"),
		key("bytes_per_second", size(&l.Bytes, 0, 1, math.MaxInt64), "50MiB",
			"Bytes of responses and uploads. Bodies are not slowed down. Instead, new requests are "+
				"refused while the excess is above the allowance for one second, or for one `window`"),
	}
}

func (l *RateLimit) check(s *section) {
	switch {
	case !s.given || s.off:
	case !s.has("requests_per_second") && !s.has("bytes_per_second"):
		s.doc.fail(s.at, "%s: limits nothing: give requests_per_second or bytes_per_second", s.name())
	case s.has("burst") && s.has("window"):
		s.fail("burst", "burst and window contradict each other: a window has no bursts")
	case s.has("burst") && !s.has("requests_per_second"):
		s.fail("burst", "requests_per_second is missing beside it")
	}
}
