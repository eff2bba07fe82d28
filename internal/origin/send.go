package origin

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/origin/s3client"
)

// request describes one request to a replica.
type request struct {
	s3client.Call
	class congestion.Class
	name  string // the request's key, or a list's prefix
}

// sender calls a method of a replica's client.
type sender[T any] func(context.Context, s3client.Call) (T, error)

// send sends one request to a replica by calling do, and records what its outcome shows about the load on S3.
func send[T any](ctx context.Context, m *replica, r request, do sender[T]) (T, error) {
	class := r.class
	ticket := m.traffic.Begin(class)
	if class != congestion.List {
		r.IsQueued = ticket.IsQueued
	}
	if class < congestion.List && m.spares.areRunning() {
		defer ticket.OnStall(m.stopSpares).Stop()
	}
	start := m.now()
	answer, err := do(ctx, r.Call)
	if class < congestion.List {
		m.timeHeader(ctx, start, err)
	}
	m.observe(r.Attempt, r.name, ticket.End(outcomeOf(ctx, class, err)))
	m.obeyRetryAfter(r.Priority, err)
	return answer, err
}

// observe makes optional work yield to a response that shows strain. If a lone read is throttled twice in a row, the
// bodies of parallel parts may be what fills the store. Without such bodies, a key that S3 keeps throttling to clients
// shows no strain.
func (m *replica) observe(a object.Attempt, name string, r congestion.Response) {
	of := rulesOf(a.Priority.Kind())
	if r.Outcome == congestion.Accepted {
		m.throttles.serve(name)
	}
	if r.Outcome == congestion.Throttled {
		m.count.slowed.Inc()
		key := m.throttles.record(name, time.Now())
		if a.Wait != nil {
			a.Wait.Refuse(key.unserved)
		}
		if !of.isOptional && key.last.Sub(key.first) >= ownFaultAfter && !m.spares.areRunning() {
			return
		}
		m.throttles.add(m.now())
	}
	if m.slots.observe(r, of.isOptional) {
		m.count.overloaded.Inc()
	}
	switch {
	case !r.IsRepeat:
	case of.onlySpare:
		m.slots.pauseSpares(0)
	case r.IsAlone && !of.isOptional && m.spares.areRunning():
		m.stopSpares()
	}
}

// obeyRetryAfter is stopSpares for the time in a Retry-After, if S3 has throttled a part of a download. Without the
// node, that download would be a single request.
func (m *replica) obeyRetryAfter(priority *object.Priority, err error) {
	s3Err, ok := errors.AsType[*object.OriginError](err)
	if !ok || !isThrottle(err) || s3Err.RetryAfter == 0 {
		return
	}
	if of := rulesOf(priority.Kind()); of.onlySpare || of.isNeverRefused {
		m.slots.pauseSpares(time.Duration(s3Err.RetryAfter) * time.Second)
		m.spares.cancel()
	}
}

// stopSpares ends the parallel parts and read-ahead that no reader waits for, and holds new ones back.
func (m *replica) stopSpares() {
	m.slots.pauseSpares(0)
	m.spares.cancel()
}

// isThrottle reports whether err is S3's request to slow down. Any 429 or 503 counts, because the response to a HEAD
// has no body that could carry the error code SlowDown.
func isThrottle(err error) bool {
	s3Err, ok := errors.AsType[*object.OriginError](err)
	return ok && !s3Err.Unsent && !errors.Is(err, s3client.ErrNoAddress) &&
		(s3Err.Status == http.StatusServiceUnavailable || s3Err.Status == http.StatusTooManyRequests)
}

// outcomeOf returns what a request's result shows about the load on S3. The timeout of a write or a list shows nothing,
// because the duration of those requests depends on their size.
func outcomeOf(ctx context.Context, class congestion.Class, err error) congestion.Outcome {
	signal := signalOf(ctx, err)
	failed, _ := errors.AsType[*object.OriginError](err)
	switch {
	case isThrottle(err):
		return congestion.Throttled
	case signal == good:
		return congestion.Accepted
	case signal >= bad && failed != nil && failed.Status == http.StatusGatewayTimeout && class < congestion.List:
		return congestion.TimedOut
	}
	return congestion.Unknown
}
