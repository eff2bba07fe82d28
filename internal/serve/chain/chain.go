// Package chain puts the built-in handlers of a bucket in order. Package serve cannot do that, because the handlers
// import it.
package chain

import (
	"rookery/internal/serve"
	"rookery/internal/serve/cors"
	"rookery/internal/serve/delegate"
	"rookery/internal/serve/hide"
	"rookery/internal/serve/upload"
	"rookery/internal/serve/website"
)

// With returns a serve.Options.Chain whose handlers send their requests to S3 with sender. A route's chain has the
// handlers that run before the request is authorised and read. A feature that the route does not use adds none.
func With(sender *upload.Sender) func(*serve.Route) serve.Chain {
	return func(r *serve.Route) serve.Chain {
		rules := cors.New(r)
		all := append([]serve.Middleware{rules.Middleware}, r.Middleware...)
		if r.S3Access == nil {
			all = append(all, website.New(r))
		}
		if r.Hooks != nil {
			all = append(all, r.Hooks.Middleware, hide.New(r, sender.Writer))
		}
		all = append(all, delegate.New(r, sender), sender.Middleware(r))
		return serve.Chain{Middleware: all, Options: rules.Options(), CORS: rules.Middleware}
	}
}
