package graphql

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"
	gql "github.com/graph-gophers/graphql-go"
	gqllog "github.com/graph-gophers/graphql-go/log"

	"rookery/internal/auth"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/events"
)

// resource is the query parameter that selects the endpoint.
const resource = "graphql"

// The limits that no setting changes.
const (
	maxBodyBytes  = 64 << 10
	maxQueryBytes = 16 << 10
	maxDepth      = 16 // the standard introspection query needs 15
	maxSelections = 500
	maxParallel   = 8
	// maxOverlaps bounds the pairs of selections that validation compares.
	maxOverlaps = 10_000
)

//go:embed schema.graphql
var schemaText string

// Options are the settings of one bucket.
type Options struct {
	MaxCost   int
	MaxAnswer int64 // bytes
	// SignWith signs the field url, for at most MaxExpiry; nil leaves it unsigned.
	SignWith  *auth.SignedURLKey
	MaxExpiry time.Duration
	HasImages bool
	Presets   map[string]string // of the bucket's images; only the names are used
	Streams   *events.Streams
	Log       *slog.Logger
	Metrics   *metrics.Set
}

// endpoint is the GraphQL endpoint of one bucket. Immutable.
type endpoint struct {
	Options
	schema  *gql.Schema
	points  *metrics.Counter
	results map[result]*metrics.Counter
}

// result is the outcome of an operation in the metrics.
type result string

const (
	complete result = "complete"
	partial  result = "partial" // some fields have errors
	invalid  result = "invalid"
	limited  result = "limited"
)

// Add gives a route the endpoint. Its inner requests pass all other middleware of the route.
func Add(r *serve.Route, o Options) {
	e := newEndpoint(r.Bucket, o)
	r.QueryResource, r.StreamParameters = resource, append(r.StreamParameters, resource)
	r.Middleware = append([]serve.Middleware{e.middleware}, r.Middleware...)
}

func newEndpoint(bucket string, o Options) *endpoint {
	e := &endpoint{Options: o, results: map[result]*metrics.Counter{}}
	e.points = o.Metrics.GetOrCreateCounter(fmt.Sprintf("rookery_graphql_cost_points_total{bucket=%q}", bucket))
	for _, r := range []result{complete, partial, invalid, limited} {
		name := fmt.Sprintf("rookery_graphql_operations_total{bucket=%q,result=%q}", bucket, r)
		e.results[r] = o.Metrics.GetOrCreateCounter(name)
	}
	e.schema = gql.MustParseSchema(schemaText, &root{},
		gql.UseStringDescriptions(), gql.Tracer(fieldCounter{}), gql.Logger(gqllog.LoggerFunc(e.logPanic)),
		gql.MaxQueryLength(maxQueryBytes), gql.MaxDepth(maxDepth), gql.MaxSelections(maxSelections),
		gql.MaxParallelism(maxParallel), gql.OverlapValidationLimit(maxOverlaps),
		// The library drops a message after this time. A subscription is always waiting for it: see render.
		gql.SubscribeResolverTimeout(24*time.Hour))
	completeIntrospection(e.schema.AST())
	return e
}

func (e *endpoint) logPanic(ctx context.Context, value any) {
	e.Log.ErrorContext(ctx, "GraphQL operation panicked", "err", value)
}

func (e *endpoint) middleware(next serve.Handler) serve.Handler {
	return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
		if !x.IsQuery() {
			return next.Serve(ctx, x)
		}
		x.ForcePrivate()
		x.CORS.AddFields(ctx, x, false)
		if err := e.serve(ctx, x, next); err != nil {
			refuse(x, s3api.ErrorOf(ctx, err))
		}
		return nil
	})
}

func (e *endpoint) serve(ctx context.Context, x *serve.Exchange, next serve.Handler) error {
	switch method := x.Request.Method; {
	case x.Bucket.S3Access != nil:
		return s3api.ErrNotImplemented
	case method != http.MethodGet && method != http.MethodPost:
		return errMethod
	case x.Request.IsUpgrade():
		return e.upgrade(x)
	}
	caller, err := x.Caller(ctx, next)
	if err != nil {
		return err
	}
	r, err := readRequest(x, caller.Who)
	if err != nil {
		return err
	}
	var a *answer
	relay, _ := ctx.Value(relayKey{}).(*relay)
	switch p, err := e.plan(ctx, r); {
	case err == nil:
		a = e.execute(ctx, x, caller, r, p)
	case errors.Is(err, errIsSubscription) && relay != nil: // the socket subscribes
	case errors.Is(err, errIsSubscription) && accepted(&x.Request) == streamType:
		return e.streamEvents(ctx, x, r)
	default:
		a = e.rejection(err)
	}
	if relay != nil {
		relay.who, relay.request, relay.answer = caller.Who, r, a
		if a != nil {
			x.Limits().Keep(2 * int64(len(a.json))) // the socket's message is a copy
		}
		x.Respond(http.StatusNoContent, "")
		return nil
	}
	respond(x, a)
	return nil
}
