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

// prefixOf returns a key's name up to its last slash. S3 does not say which prefixes it counts
// requests for. If they are longer than this, each of their parts is refused separately.
func prefixOf(name string) string { return name[:strings.LastIndexByte(name, '/')+1] }

// slowedDown reports whether S3 asks to slow down. Any 503 counts, since the answer to a HEAD has no code.
func slowedDown(err error) bool {
	var refused *object.OriginError
	return errors.As(err, &refused) && !refused.Unsent && !errors.Is(err, s3client.ErrNoAddress) &&
		(refused.Status == http.StatusServiceUnavailable || refused.Status == http.StatusTooManyRequests)
}

// outcomeOf returns what the end of a request says about the load on S3. The timeout of a write or a list says nothing,
// because their time depends on their size.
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

// crowdedError is a refusal that the node's optional work may have caused.
type crowdedError struct {
	error
	repeatAfter time.Duration
}

func (e *crowdedError) Unwrap() error { return e.error }

// besideOptional calls send, and once more after a crowdedError. So optional work costs a client none of its attempts,
// and none of the budget for retries.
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

// isQueued is congestion.Controller.IsQueued.
func (s slot) isQueued() bool {
	l := s.limit
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.control.IsQueued(s.ticket, l.now())
}

// onStall calls stop if the request stalls, as congestion.Controller.Stall defines that.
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

// want lets the controller's window grow for requests that wait in another queue.
func (l *limit) want() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.control.Want(l.now())
}

// forgetFailures is congestion.Controller.ForgetFailures.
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

// controlAllows asks the controller. If that spaces the requests, a timer admits the next one.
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

// isFull reports whether no waiting read fits, whatever its prefix. The first has the highest kind.
func (l *limit) isFull() bool {
	return l.used >= l.slots() || !l.controlAllows(anyRead(l.waiting[0].kind))
}
