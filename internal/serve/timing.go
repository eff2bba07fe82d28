package serve

import (
	"net"
	"time"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// Timing records where a request's time goes, for the log of slow requests and for traces.
type Timing struct {
	trace.Scope           // in the request's context; its Span is nil if the request is not traced
	Authorised  time.Time // zero if the request was refused before that
	// Slot, S3 and Peer are the waits until the node had answered. S3 does not include Slot.
	Slot, S3, Peer time.Duration
	Body           time.Duration // waits for the bytes after the first ones

	times trace.Times
}

// timesAll reports whether requests need a Timing even if they are not traced.
func (c *Core) timesAll(p *policy) bool {
	return p.slowAfter > 0 || (c.options.IsWatched != nil && c.options.IsWatched())
}

// beginTiming sets the event's Timing if the request is traced, or if all are timed. It returns the scope for
// the request's context; nil otherwise.
func (f *facts) beginTiming() *trace.Scope {
	p, r := f.policy, f.request
	name := r.Method
	switch name {
	case "GET", "HEAD", "OPTIONS":
	default:
		name = "HTTP" // the client chooses it
	}
	span := f.core.options.Tracer.Request(r.Header, p.trusted.Contains(r.peer()), name)
	if span == nil && !f.core.timesAll(p) {
		return nil
	}
	t := new(Timing)
	t.Scope = trace.Scope{Span: span, Times: &t.times}
	f.event.Timing = t
	if span == nil {
		return &t.Scope
	}
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil { // without a port
		host = r.Host
	}
	span.Text("http.request.method", name)
	span.Text("server.address", host)
	span.Text("url.scheme", map[bool]string{false: "http", true: "https"}[r.Secure])
	if r.client.IsValid() {
		span.Text("client.address", r.client.String())
	}
	return &t.Scope
}

// setAuthorised must be called when a read is authorised.
func (f *facts) setAuthorised() {
	if t := f.event.Timing; t != nil {
		t.Authorised = f.core.Now()
	}
}

// setAnswered must be called when the node has answered. found is nil after an error.
func (f *facts) setAnswered(found *object.Result) {
	e := f.event
	if found != nil {
		e.Answered = found.At
	}
	if e.Answered.IsZero() {
		e.Answered = f.core.Now()
	}
	if t := e.Timing; t != nil {
		t.Slot, t.Peer = t.times.Of(trace.Slot), t.times.Of(trace.Peer)
		t.S3 = max(0, t.times.Of(trace.S3)-t.Slot)
	}
}
