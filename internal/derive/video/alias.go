package video

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// aliasName is the last segment of a film's second address.
const aliasName = "master.m3u8"

// Alias returns the middleware that serves KEY/master.m3u8 as KEY?hls, for players that go by the path's
// ending. It belongs to Route.Middleware, so that hooks and the guard see only the film's own name. A route with
// S3Access must not have it, because S3 verifies the path that the client has sent. ladder is as in Settings.
func Alias(ladder []string) serve.Middleware {
	return func(next serve.Handler) serve.Handler {
		return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
			if query, ok := aliasQuery(x); ok {
				isFilm := func(name string) bool { return hasRung(ctx, x, name, ladder) }
				x.Trials().UseAlias(ctx,
					serve.Alias{Suffix: "/" + aliasName, Query: query, StandsForOthers: isFilm})
			}
			return next.Serve(ctx, x)
		})
	}
}

// hasRung reports whether the client may read a file of the ladder of a name.
func hasRung(ctx context.Context, x *serve.Exchange, name string, ladder []string) bool {
	return slices.ContainsFunc(ladder, func(suffix string) bool {
		return x.Trials().TryOther(ctx, withSuffix(name, suffix)).Outcome == serve.Found
	})
}

// aliasQuery returns the query that a request has as a film's second address. ok is false for other requests.
func aliasQuery(x *serve.Exchange) (query string, ok bool) {
	isRead := x.Request.Method == http.MethodGet || x.Request.Method == http.MethodHead
	if !strings.HasSuffix(x.Op.Name, "/"+aliasName) || !isRead || x.IsInner || x.Op.Kind != s3api.GetObject {
		return "", false
	}
	switch a, isNamed, _ := addressOf(x.Target.Query); {
	case isNamed:
		return x.Target.Query, a.part != partPoster
	case x.Target.Query == "":
		return hlsParameter, true
	}
	return hlsParameter + "&" + x.Target.Query, true
}
