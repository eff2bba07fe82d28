package serve

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Exchange is one request and its response. The HTTP server sets Request and Early in a zero Exchange or after Reset,
// and then calls Core.Serve and Send. It is not safe for concurrent use.
//
// The exchange describes the request, and takes it from its arrival to the observers. Its parts do all other work: see
// Response, Limits, Access, Objects and Trials.
type Exchange struct {
	Request Request
	// Early is nil if the server cannot begin a response before Core.Serve returns.
	Early EarlyWriter

	// The Core sets the following before it calls the first handler.
	Target s3api.Target
	Bucket *Bucket
	Op     s3api.Operation
	CORS   CORSHooks // never nil

	// IsPage says that a browser reads a website, so the query belongs to the page.
	IsPage bool
	// IsInner says that a handler makes the request for its client (see Caller), and needs S3's answer, never a page.
	IsInner bool
	// Variant is served in place of the object. The handlers in Route.Variants set it; a later one leaves a variant
	// that an earlier one has named.
	Variant Variant

	Response
	// Event is what the observers get. Handlers add what only they can tell.
	Event Event

	context requestContext
	// The parts are values, so that they cost no allocation.
	facts       facts
	formatter   formatter
	limits      Limits
	access      Access
	unchecked   UncheckedReader
	objects     Objects
	revalidator revalidator // unused in an exchange that serves the request of another one
}

// connect gives each part of a new exchange the request's facts and the parts below it.
func (x *Exchange) connect(c *Core, p *policy, route *routeState) {
	f := &x.facts
	f.request, f.target, f.op, f.event = &x.Request, &x.Target, &x.Op, &x.Event
	f.bucketField, f.variant, f.isPage = &x.Bucket, &x.Variant, &x.IsPage
	f.core, f.policy, f.route = c, p, route
	if p != nil {
		f.reader = p.reader
	}
	x.formatter = formatter{facts: f, response: &x.Response}
	x.limits.facts, x.unchecked.facts, x.access.unchecked = f, f, &x.unchecked
	a, o := &x.access, &x.objects
	a.facts, a.response, a.limits, a.hooks = f, &x.Response, &x.limits, x
	o.facts, o.response, o.access, o.unchecked = f, &x.Response, a, &x.unchecked
}

// connectWithin is connect for an exchange that serves the request of another one.
func (x *Exchange) connectWithin(outer *facts) {
	x.connect(outer.core, outer.policy, outer.route)
	x.facts.reader, x.facts.revalidator = outer.reader, outer.revalidator
}

// Limits returns the part of the exchange that counts its request against the limits.
func (x *Exchange) Limits() *Limits { return &x.limits }

// Access returns the part of the exchange that decides what its client may do. The exchange may be one that no Core
// serves.
func (x *Exchange) Access() *Access {
	if x.access.facts == nil {
		x.connect(nil, nil, nil)
	}
	return &x.access
}

// Objects returns the part of the exchange that reads from the node what its client may read.
func (x *Exchange) Objects() *Objects { return &x.objects }

// Unchecked returns the part of the exchange that reads from the node and authorises nothing.
func (x *Exchange) Unchecked() *UncheckedReader { return &x.unchecked }

// Now returns the time of the Core's clock.
func (x *Exchange) Now() time.Time { return x.facts.core.Now() }

// Context returns the context of the request. If anybody waits on it, it ends when the response has been sent.
func (x *Exchange) Context() context.Context { return &x.context }

// LiftTimeLimit ends Policy.AnswerWithin for this request, unless that time is over already.
func (x *Exchange) LiftTimeLimit() { x.context.withoutLimit() }

// Key returns the key of the operation's object, without a part.
func (x *Exchange) Key() object.Key { return x.facts.key() }

// RequestedName returns the name of the object that the client asked for.
func (x *Exchange) RequestedName() string { return x.facts.requested.Name }

// IsRenamed reports whether a handler has changed the key that the client named.
func (x *Exchange) IsRenamed() bool { return x.Key() != x.facts.requested }

// RefusesParents reports Policy.RefuseParents.
func (x *Exchange) RefusesParents() bool { return x.facts.policy.noParents }

// RefusesName reports whether Policy.RefuseParents refuses a name, wherever the request has it.
func (x *Exchange) RefusesName(name string) bool { return x.facts.policy.refusesName(name) }

// ClientAddress returns the client's address, which only trusted proxies may name; the zero Addr if it is unknown.
func (x *Exchange) ClientAddress() netip.Addr { return x.Request.client }

// IsSignedForAWS reports whether the request has an AWS signature, checked or not.
func (x *Exchange) IsSignedForAWS() bool { return x.Request.isSignedForAWS() }

// IsQuery reports whether the request only reads even as a POST: see Route.QueryResource and Route.ReadsByPost.
func (x *Exchange) IsQuery() bool { return x.facts.isQuery() }

// MethodForRules returns the method by which CORS rules judge the request: a query only reads, even with POST.
func (x *Exchange) MethodForRules(method string) string {
	if method == http.MethodPost && x.IsQuery() {
		return http.MethodGet
	}
	return method
}

// SetAnswered must be called when S3 has answered a request that a handler has passed on.
func (x *Exchange) SetAnswered() { x.facts.setAnswered(nil) }

// MadeAt returns the time at which the response was made.
func (x *Exchange) MadeAt() time.Time { return x.Event.madeAt() }

// HeaderFields returns the header of the response, without the connection's own fields (Connection, and Date where it
// is absent).
func (x *Exchange) HeaderFields() []object.Field { return x.formatter.fields() }

// AppendHeader appends the header as the lines of HTTP/1.1. now is the Date of responses that have none of their own.
func (x *Exchange) AppendHeader(dst []byte, now string) []byte {
	return x.formatter.appendLines(dst, now)
}

// EarlyWriter sends the header of a 200 before the response is complete, and keeps the connection alive.
type EarlyWriter interface {
	// Begin sends x.Header. It is called at most once.
	Begin(x *Exchange)
	HasBegun() bool
	// Stop ends what Begin has started, if anything. The handler calls it before it returns.
	Stop()
}

// BeginEarly sends a 200 with that header through x.Early.
func (x *Exchange) BeginEarly(header []object.Field) {
	x.Event.Answered = x.facts.core.Now()
	x.Status, x.Header = http.StatusOK, header
	_ = x.hookResponse() // it fails again when the response is complete
	x.Header = x.formatter.completeHeader(header)
	x.Early.Begin(x)
}

// refuse turns an error into a response, and logs failures of the node and of the origin.
func (x *Exchange) refuse(ctx context.Context, err error) {
	p, core := s3api.ErrorOf(ctx, err), x.facts.core
	x.Event.Refusal, x.Event.Failure, x.Event.NotCached = err, p.Code, errors.Is(err, object.ErrNotHeld)
	core.slow.relieve(err, x.Bucket)
	if p.Status >= 500 && p.Status != http.StatusNotImplemented {
		message := "read failed"
		if IsWrite(x.Event.Method) {
			message = "write failed"
		}
		core.options.Log.LogAttrs(ctx, levelOf(p), message,
			slog.String("request_id", x.Event.RequestID), slog.String("key", x.Event.Key.String()),
			slog.Any("error", err))
	}
	x.formatter.setError(p, err)
}

// levelOf returns Error for unexpected errors, and Warn for failures of the origin or the
// cluster.
func levelOf(p *s3api.Error) slog.Level {
	if p == s3api.ErrInternal {
		return slog.LevelError
	}
	return slog.LevelWarn
}

// finish releases the request's limits, and completes the event and passes it to the observers.
func (x *Exchange) finish(ctx context.Context, sent int64, err error) {
	e := &x.Event
	ended := e.Answered // a response without a body was complete when the node had answered
	if x.body != nil || x.text != "" || ended.IsZero() {
		ended = x.Now()
	}
	e.Context, e.Took, e.Kind = ctx, ended.Sub(e.Started), x.Op.Kind
	e.Name = cmp.Or(x.facts.requested.Name, x.Op.List.Prefix)
	e.Status, e.Length, e.Sent, e.Err = x.Status, x.length, sent, err
	x.facts.core.inFlight.Add(-1)
	x.limits.settle(sent)
	for _, o := range x.facts.route.observers {
		o.Done(e)
	}
}

// closeContext is called when the response has been sent.
func (x *Exchange) closeContext() { x.context.close(x.objects.read.isReleased && !x.mayBeInUse()) }

// mayBeInUse reports whether the node may have kept a pointer to the exchange or to its context. That is possible after
// any read, unless the object came from memory, or the node has released the read.
func (x *Exchange) mayBeInUse() bool {
	e := &x.Event
	isFromMemory := x.found != nil && e.Outcome == object.Hit && e.Source == object.SourceHot
	isReleased := e.Answered.IsZero() || isFromMemory || x.objects.read.isReleased
	// The revalidator hides the result of a first attempt, for which the node may have kept the context.
	hasHiddenResult := x.revalidator.hasReadTwice()
	return x.page != nil || x.unchecked.sharesContext || hasHiddenResult || !isReleased
}

// IsReusable reports, after Send, whether no other goroutine can still use the exchange or its context.
func (x *Exchange) IsReusable() bool { return !x.context.mayBeInUse() && !x.mayBeInUse() }

// Reset prepares a reusable exchange for another request of the same HTTP server.
func (x *Exchange) Reset() {
	kept := x.context.unused()
	*x = Exchange{}
	x.context.cancellation = kept
}
