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

// Queue reports whether a request is waiting at S3 behind earlier requests.
type Queue interface {
	// IsQueued reports whether S3 is still working through earlier requests. The timeout is then extended, up to
	// LongTimeout, because S3 would carry out the request anyway, and a retry would go to the end of its queue.
	IsQueued() bool
}

// Call has the settings of one call of a Client. They apply to every request that the call sends. The zero value is
// valid.
type Call struct {
	object.Attempt
	// Failover is the replica's breaker if another replica is healthy, and nil otherwise. With it, a request waits at
	// most FailoverAfter for each further byte, but its total time is not limited. When the breaker opens, a request
	// without a response fails as if it had timed out.
	Failover Breaker
	// HasNoFailover says that the bucket has other replicas, but they must not answer this request.
	HasNoFailover bool
	// Queue may be nil, and is ignored if Failover is set.
	Queue Queue

	isProbe bool // count a HEAD as a probe
}
