package s3client

import (
	"context"
	"time"
)

// FailoverAfter is how long a request waits for further bytes from a replica if another replica is healthy.
const FailoverAfter = 2 * time.Second

// Breaker is the circuit breaker of the replica that gets a request.
type Breaker interface {
	// Opening returns a context that ends when the breaker opens.
	Opening() context.Context
}

// failoverKey is the context key under which WithFailover stores the Breaker.
type failoverKey struct{}

// WithFailover returns a context for requests that can fail over to a healthy replica. Such a request waits at most
// FailoverAfter for each further byte from S3, but its total time is not limited. When the circuit breaker b opens, the
// requests that are still waiting for a response fail as if they had timed out.
func WithFailover(ctx context.Context, b Breaker) context.Context {
	return context.WithValue(ctx, failoverKey{}, b)
}

// HasFailover reports whether ctx is from WithFailover.
func HasFailover(ctx context.Context) bool { return ctx.Value(failoverKey{}) != nil }

// silenceLimit returns how long a request may wait without receiving anything from S3. If ctx is from WithFailover,
// silenceLimit also arranges for stop to be called when the circuit breaker opens. Call the returned function, ignore,
// once S3 has responded. It cancels that arrangement.
func silenceLimit(ctx context.Context, timeout time.Duration, stop func()) (limit time.Duration, ignore func() bool) {
	b, ok := ctx.Value(failoverKey{}).(Breaker)
	if !ok {
		return timeout, func() bool { return true }
	}
	return min(FailoverAfter, timeout), context.AfterFunc(b.Opening(), stop)
}
