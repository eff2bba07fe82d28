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

// prefixOf returns a key's name up to its last slash, as a guess at the prefix by which S3 throttles the key. S3 does
// not reveal those prefixes. If S3 throttles a shorter prefix, each guessed prefix below it gets refusals of its own
// and is slowed down separately.
func prefixOf(name string) string { return name[:strings.LastIndexByte(name, '/')+1] }

// slowedDown reports whether S3 asks to slow down. Any 503 counts, since the response to a HEAD has no code.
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

// crowdedError wraps a refusal by S3 that the node's own optional requests may have caused.
type crowdedError struct {
	error
	repeatAfter time.Duration
}

func (e *crowdedError) Unwrap() error { return e.error }

// besideOptional calls send, and calls it once more after a crowdedError. So if S3 refuses a request because of the
// node's own optional requests, the repeat counts neither as one of the client's attempts nor against the retry budget.
func besideOptional[T any](
	ctx context.Context, m *replica, send func(context.Context, *replica) (T, error),
) (T, error) {
	answer, err := send(ctx, m)
	if crowded, ok := errors.AsType[*crowdedError](err); ok && pause.For(ctx, crowded.repeatAfter) == nil {
		return send(ctx, m)
	}
	return answer, err
}

// report tells the controller how a request has ended. A body may still hold the slot afterwards.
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

// onStall starts a timer that calls stop if the request is still waiting and S3 has stopped responding to other
// requests too (congestion.Controller.Stall).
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

// want tells the controller that requests are waiting in another queue, so that its window may grow.
func (l *limit) want() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.control.Want(l.now())
}

// forgetFailures calls congestion.Controller.ForgetFailures, and admits the waiting requests that then fit.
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

// controlAllows reports whether the controller allows the request now. If the controller is pacing requests,
// controlAllows starts a timer that admits the next request.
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

// isFull reports whether no waiting read can be admitted, whatever its prefix. It checks only the first waiter, which
// has the highest priority.
func (l *limit) isFull() bool {
	return l.used >= l.slots() || !l.controlAllows(anyRead(l.waiting[0].kind))
}
