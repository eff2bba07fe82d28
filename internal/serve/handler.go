package serve

import (
	"context"
	"slices"

	"rookery/internal/object"
)

// Handler answers a request for a bucket. It sets the response in x, or returns an error, which the Core turns into
// S3's error response (see s3api.ErrorOf). It must be safe for concurrent use, and must not keep x.
type Handler interface {
	Serve(ctx context.Context, x *Exchange) error
}

// HandlerFunc is a function that is a Handler.
type HandlerFunc func(ctx context.Context, x *Exchange) error

// Serve calls f.
func (f HandlerFunc) Serve(ctx context.Context, x *Exchange) error { return f(ctx, x) }

// Middleware returns a handler that answers some requests itself, and passes the others to next. It is called once
// for each route at each reload. Except in Route.Variants, the handler runs before the client is authorised, so it may
// replace x.Op, unless the bucket has S3Access.
type Middleware func(next Handler) Handler

// Chain is what a route has in addition to the handlers of a plain bucket.
type Chain struct {
	// Middleware runs in this order. nil elements are skipped.
	Middleware []Middleware
	// Options answers requests with the method OPTIONS, which pass no other handler. nil refuses them.
	Options Handler
	// CORS is the element of Middleware that adds the CORS fields; nil for none.
	CORS Middleware
}

// handler returns the first handler of the chain.
func (c *Chain) handler() Handler {
	return wrapped(authorizer{}, c.Middleware)
}

// wrapped returns a handler that runs the middleware in its order, and then h.
func wrapped(h Handler, middleware []Middleware) Handler {
	for _, wrap := range slices.Backward(middleware) {
		if wrap != nil {
			h = wrap(h)
		}
	}
	return h
}

// CORSHooks are the points in a request at which S3's CORS rules add header fields.
type CORSHooks interface {
	// AddFields is called once before the node or S3 gets the request. mayRead says that the client is authorised to
	// read x.Op.
	AddFields(ctx context.Context, x *Exchange, mayRead bool)
	// BeforeWrite is called with a request that is sent to S3.
	BeforeWrite(x *Exchange, w *object.Write)
	// AfterWrite is called with the header of S3's response to it.
	AfterWrite(x *Exchange, header []object.Field)
}

// noCORSHooks are the hooks of a bucket without S3's rules.
type noCORSHooks struct{}

func (noCORSHooks) AddFields(context.Context, *Exchange, bool) {}
func (noCORSHooks) BeforeWrite(*Exchange, *object.Write)       {}
func (noCORSHooks) AfterWrite(*Exchange, []object.Field)       {}
