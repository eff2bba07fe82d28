package video

import (
	"context"

	"rookery/internal/serve"
)

// RefuseWithheld returns the middleware for a route in which other rules than its watermarks withhold objects. It must
// run before their handlers, which would answer a request for a playlist or a poster with their own variant. marks is
// nil without watermarks.
func RefuseWithheld(marks serve.Originals) serve.Middleware {
	return func(next serve.Handler) serve.Handler {
		return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
			_, isNamed, err := addressOf(x.Target.Query)
			if isNamed && err == nil && x.Access().IsWithheld() && !x.Access().IsWithheldBy(marks) {
				return x.Access().DenyOriginal()
			}
			return next.Serve(ctx, x)
		})
	}
}
