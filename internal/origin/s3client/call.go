package s3client

import (
	"context"
	"time"

	"rookery/internal/object"
)

// FailoverAfter is how long a request waits for further bytes from a replica if another replica is healthy.
const FailoverAfter = 2 * time.Second

// Breaker is the circuit breaker of the replica that gets a request.
type Breaker interface {
	// Opening returns a context that ends when the breaker opens.
	Opening() context.Context
}

// Call has the settings of one call of a Client. They apply to every request that the call sends. The zero value is
// valid.
type Call struct {
	object.Attempt
	// Failover is the replica's breaker if another replica is healthy, and nil otherwise. With it, a request waits at
	// most FailoverAfter for each further byte, but its total time is not limited. When the breaker opens, a request
	// without a response fails as if it had timed out.
	Failover Breaker
	// IsQueued reports whether S3 is still working through earlier requests. The timeout is then extended, up to
	// LongTimeout, because S3 would carry out the request anyway, and a retry would go to the end of its queue.
	// IsQueued may be nil, and is ignored if Failover is set.
	IsQueued func() bool
}

// silenceLimit returns how long a request may wait without receiving anything from S3. With Failover, it also arranges
// for stop to be called when the breaker opens. Call ignore once S3 has responded, to cancel that arrangement.
func (c *Call) silenceLimit(timeout time.Duration, stop func()) (limit time.Duration, ignore func() bool) {
	if c.Failover == nil {
		return timeout, func() bool { return true }
	}
	return min(FailoverAfter, timeout), context.AfterFunc(c.Failover.Opening(), stop)
}
