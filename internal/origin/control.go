package origin

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/origin/congestion"
	"rookery/internal/origin/s3client"
)

// This file connects a limit to its congestion.Controller.

// prefixOf returns a key's name up to its last slash. S3 throttles requests by prefix but does not reveal the prefixes,
// so the node assumes this one. If S3 really throttles a shorter prefix, each assumed prefix below it receives refusals
// and is slowed down separately.
func prefixOf(name string) string { return name[:strings.LastIndexByte(name, '/')+1] }

// slowedDown reports whether err is S3's request to slow down. Any 429 or 503 counts, because the response to a HEAD
// has no body that could carry the error code SlowDown.
func slowedDown(err error) bool {
	var refused *object.OriginError
	return errors.As(err, &refused) && !refused.Unsent && !errors.Is(err, s3client.ErrNoAddress) &&
		(refused.Status == http.StatusServiceUnavailable || refused.Status == http.StatusTooManyRequests)
}

// outcomeOf returns what a request's result shows about the load on S3. The timeout of a write or a list shows nothing,
// because the duration of those requests depends on their size.
func outcomeOf(ctx context.Context, class congestion.Class, err error) congestion.Outcome {
	signal := signalOf(ctx, err)
	failed, _ := errors.AsType[*object.OriginError](err)
	switch {
	case slowedDown(err):
		return congestion.Refused
	case signal == good:
		return congestion.Accepted
	case signal >= bad && failed != nil && failed.Status == http.StatusGatewayTimeout && class < congestion.List:
		return congestion.TimedOut
	}
	return congestion.Unknown
}

// crowdedError wraps S3's refusal of a request. It marks a refusal that the node may have caused itself, by crowding S3
// with optional requests (those that no client waits for).
type crowdedError struct {
	error
	repeatAfter time.Duration
}

func (e *crowdedError) Unwrap() error { return e.error }

// besideOptional calls send. If S3 refuses the request, possibly because of the node's own optional requests (a
// crowdedError), besideOptional waits briefly and calls send once more. Because the repeat happens here, it counts
// neither as one of the client's attempts nor against the retry budget.
func besideOptional[T any](
	ctx context.Context, m *replica, send func(context.Context, *replica) (T, error),
) (T, error) {
	answer, err := send(ctx, m)
	if crowded, ok := errors.AsType[*crowdedError](err); ok && pause.For(ctx, crowded.repeatAfter) == nil {
		return send(ctx, m)
	}
	return answer, err
}

// report tells the congestion controller how the slot's request has ended. It does not release the slot, because the
// response body may still need it.
func (s slot) report(outcome congestion.Outcome, took time.Duration) congestion.Finding {
	if s.ticket == nil {
		return congestion.Finding{}
	}
	l := s.limit
	l.mu.Lock()
	defer l.mu.Unlock()
	found := l.control.End(s.ticket, outcome, took, l.now())
	if outcome == congestion.Refused {
		l.count.slowed.Inc()
	}
	if found.IsOverloaded {
		l.count.overloaded.Inc()
	}
	l.admit()
	return found
}

// isQueued reports whether the slot's request is probably waiting in a queue at S3 (congestion.Controller.IsQueued).
func (s slot) isQueued() bool {
	l := s.limit
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.control.IsQueued(s.ticket, l.now())
}

// onStall starts a timer that calls stop if S3 has stalled. S3 has stalled if, when the timer fires, the slot's request
// is still waiting and S3 has stopped responding to other requests too (congestion.Controller.Stall).
func (s slot) onStall(stop func()) *time.Timer {
	l := s.limit
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.AfterFunc(l.control.StallsAfter(s.ticket), func() {
		l.mu.Lock()
		hasStalled := l.control.Stall(s.ticket, l.now())
		l.mu.Unlock()
		if hasStalled {
			stop()
		}
	})
}

// want tells the congestion controller that requests are waiting in another limit's queue, so that the controller may
// allow more concurrent requests.
func (l *limit) want() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.control.Want(l.now())
}

// forgetFailures makes the congestion controller undo the reductions that failures have caused. It then admits the
// waiting requests for which there is now room.
func (l *limit) forgetFailures() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.control.ForgetFailures()
	l.admit()
}

// The callers of the functions below hold mu.

func (l *limit) requestOf(n need) congestion.Request {
	return congestion.Request{
		Prefix: n.prefix, Class: n.class, ReadsWait: len(l.waiting) > l.waitingWrites,
		IsOptional: rulesOf(n.kind).isOptional, IsSpare: rulesOf(n.kind).onlySpare,
	}
}

// controlAllows reports whether the congestion controller allows the request now. If the controller is pacing requests
// (leaving pauses between them), controlAllows starts a timer that admits the next request after the pause.
func (l *limit) controlAllows(n need) bool {
	if l.control == nil {
		return true
	}
	ok, retryIn := l.control.Allows(l.requestOf(n), l.now())
	if retryIn > 0 && l.pacing == nil {
		l.pacing = time.AfterFunc(retryIn, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.pacing = nil
			l.admit()
		})
	}
	return ok
}

// isFull reports whether the limit has no room for any waiting read, whatever the read's prefix. It is enough to check
// the first request in the queue, which has the highest priority.
func (l *limit) isFull() bool {
	return l.used >= l.slots() || !l.controlAllows(anyRead(l.waiting[0].kind))
}
