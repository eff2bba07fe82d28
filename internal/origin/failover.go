package origin

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

// failover leads a request through the replicas of a plan, until one gives a definite response. That is safe, because
// the reader has not received any bytes yet. If the first replica throttles a request for the current version, and the
// sender has an object.Wait, the other replicas are asked only when that wait is over.
type failover struct {
	plan
	ctx      context.Context
	replicas []*replica

	// The method next sets replica and call for the next request.
	replica *replica
	call    s3client.Call
	tried   int // how many replicas next has chosen
	isOver  bool

	err     error      // the error for the caller
	errBy   int        // the index of the replica that returned err
	lacking []*replica // the replicas that did not have the requested version
}

func newFailover(ctx context.Context, o *Origin, p plan, a object.Attempt) failover {
	if a.Wait.IsOver() && !p.pinned && !p.hasNoFailover {
		p = p.withoutFirst()
	}
	call := s3client.Call{Attempt: a, HasNoFailover: p.hasNoFailover}
	return failover{plan: p, ctx: ctx, replicas: o.replicas, call: call}
}

// next chooses the next replica. It returns false if the request has failed for good.
func (f *failover) next() bool {
	if f.isOver || f.tried == len(f.order) {
		return false
	}
	if f.replica != nil {
		f.replica.count.failovers.Inc()
	}
	f.replica, f.call.Failover = f.replicas[f.order[f.tried]], nil
	if f.tried++; f.tried < f.healthy {
		f.call.Failover = f.replica.breaker
	}
	return true
}

// mayLag reports whether the chosen replica may lag behind, because it is not the first.
func (f *failover) mayLag() bool { return f.order[f.tried-1] > 0 }

// record takes the result of the chosen replica, and reports whether that is a success. After a success, the replicas
// that lacked the requested version are recorded as lagging behind.
func (f *failover) record(err error) bool {
	if err != nil {
		f.recordFailure(err)
		return false
	}
	if f.pinned {
		f.replica.lag.ended()
	}
	for _, other := range f.lacking {
		other.lacked()
	}
	return true
}

// recordFailure decides whether the next replica is tried, and which error the caller gets.
func (f *failover) recordFailure(err error) {
	i := f.order[f.tried-1]
	if throttled := throttleOf(f.call.Attempt, f.replica, err); throttled != nil {
		throttled.holdsFailover = i == 0 && !f.pinned && f.tried < f.healthy && worthFailover(f.ctx, err)
		f.isOver, err = throttled.holdsFailover, throttled
	}
	lacks := f.pinned && i > 0 && isAnswer(f.ctx, err)
	if lacks {
		f.lacking = append(f.lacking, f.replica)
	}
	f.isOver = f.isOver || len(f.order) == 1 || !lacks && !worthFailover(f.ctx, err)
	if f.isOver || lacks || f.prefers(i, err) {
		f.errBy, f.err = i, err
	}
}

// prefers reports whether the error of replica i says more than the errors so far. The first replica's error says the
// most, and that of an open breaker the least.
func (f *failover) prefers(i int, err error) bool {
	return f.err == nil || errors.Is(f.err, errOpen) || i == 0 && !errors.Is(err, errOpen)
}

// failure returns the error for the caller. An error or a 304 of a replica that may lag behind gets its Replica flag
// set. Such a replica's 404 becomes a 503 if the request names a version, which the replica may not have received yet.
func (f *failover) failure() error {
	refused, isRefused := errors.AsType[*object.OriginError](f.err)
	if isRefused && refused.Unsent && errors.Is(f.err, errOpen) {
		// Clients need not wait for the breaker's whole timeout, because two probes can close the breaker.
		refused.RetryAfter = min(refused.RetryAfter, int(2*probeEvery/time.Second))
	}
	if f.errBy == 0 {
		return f.err
	}
	switch same, isSame := errors.AsType[*object.NotModified](f.err); {
	case isSame:
		same.Replica = true
	case isRefused && f.pinned && refused.Status == http.StatusNotFound:
		return &object.OriginError{
			Status: http.StatusServiceUnavailable, Code: "ServiceUnavailable",
			Message: "The replica that answers does not have the version.",
		}
	case isRefused:
		refused.Replica = true
	}
	return f.err
}
