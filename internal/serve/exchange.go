package serve

import (
	"context"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Exchange is one request and its response. The HTTP server sets Request and Early in a zero Exchange, and then calls
// Core.Serve and Send. It is not safe for concurrent use.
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

	core    *Core
	policy  *policy     // in force when the request arrived
	route   *routeState // whose limits and observers count the request
	context requestContext
	charges charges

	requested   object.Key   // the key that the client named
	authRequest auth.Request // the last request that the guard authorised or refused
	grant       grant
	read        readRequest

	sharesContext bool // a handler's own read may have left the context with the node
}

// EarlyWriter sends the header of a 200 before the response is complete, and keeps the connection alive.
type EarlyWriter interface {
	// Begin sends x.Header. It is called at most once.
	Begin(x *Exchange)
	HasBegun() bool
	// Stop ends what Begin has started, if anything. The handler calls it before it returns.
	Stop()
}

// Now returns the time of the Core's clock.
func (x *Exchange) Now() time.Time { return x.core.now() }

// Context returns the context of the request. It ends when the response has been sent.
func (x *Exchange) Context() context.Context { return &x.context }

// LiftTimeLimit ends Policy.AnswerWithin for this request, unless that time is over already.
func (x *Exchange) LiftTimeLimit() { x.context.withoutLimit() }

// Key returns the key of the operation's object, without a part.
func (x *Exchange) Key() object.Key {
	return object.Key{Bucket: x.Bucket.Bucket, Name: x.Op.Name, Version: x.Op.Version}
}

// IsRenamed reports whether a handler has changed the key that the client named.
func (x *Exchange) IsRenamed() bool { return x.Key() != x.requested }

// RefusesParents reports Policy.RefuseParents.
func (x *Exchange) RefusesParents() bool { return x.policy.noParents }

// RefusesName reports whether a name must not reach S3, wherever the request has it.
func (x *Exchange) RefusesName(name string) bool { return x.policy.refusesName(name) }

// IsReusable reports, after Send, whether no other goroutine can still use the exchange or its context. The node
// may keep pointers to them unless the object came from memory, or the node has used the memory lent to it.
func (x *Exchange) IsReusable() bool {
	e := &x.Event
	plainHit := x.found != nil && e.Outcome == object.Hit && (e.Source == object.SourceHot || x.found == &x.read.given)
	return !x.context.waitedFor() && x.page == nil && !x.sharesContext && (e.Answered.IsZero() || plainHit)
}
