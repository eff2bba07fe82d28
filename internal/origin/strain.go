package origin

import (
	"errors"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/origin/s3client"
)

// This file lets a replica react to the responses that show strain at S3.

// observe makes optional work yield to a response that shows strain. If a lone read is throttled twice in a row, the
// bodies of parallel parts may be what fills the store. Without such bodies, a key that S3 keeps throttling to clients
// shows no strain.
func (m *replica) observe(a object.Attempt, name string, r congestion.Response, now time.Time) {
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
		m.throttles.add(now)
	}
	if m.slots.observe(r, of.isOptional, now) {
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
	if !ok || s3Err.RetryAfter == 0 {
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
	if !ok || s3Err.Status != http.StatusServiceUnavailable && s3Err.Status != http.StatusTooManyRequests {
		return false
	}
	return !s3Err.Unsent && !errors.Is(err, s3client.ErrNoAddress)
}

// outcomeOf returns what a request's result shows about the load on S3. The timeout of a write or a list shows nothing,
// because the duration of those requests depends on their size.
func outcomeOf(class congestion.Class, signal healthSignal, err error) congestion.Outcome {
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
