package graphql

import (
	"context"
	"errors"
	"net/http"
	"sync"

	gql "github.com/graph-gophers/graphql-go"

	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// query is the execution of one query. Safe for concurrent use.
type query struct {
	budget
	exchange *serve.Exchange // of the outer request; only read
	caller   *serve.Caller

	lookupsMu sync.Mutex
	lookups   map[string]*lookup // by key
}

type queryKey struct{}

// queryOf returns the query that a resolver works for; nil in a dry run.
func queryOf(ctx context.Context) *query {
	q, _ := ctx.Value(queryKey{}).(*query)
	return q
}

// rejection returns the answer to a request for which plan has failed.
func (e *endpoint) rejection(err error) *answer {
	errs, ok := errors.AsType[queryErrors](err)
	if p, isLimit := errors.AsType[*s3api.Error](err); isLimit {
		e.results[limited].Inc()
		return newAnswer(&gql.Response{Errors: errorsOf(p)})
	}
	if !ok {
		errs = queryErrors{{Message: "A subscription needs Accept: text/event-stream, or a WebSocket."}}
	}
	e.results[invalid].Inc()
	return newAnswer(&gql.Response{Errors: errs})
}

// execute runs a query that has a plan.
func (e *endpoint) execute(ctx context.Context, x *serve.Exchange, caller *serve.Caller, r *request, p *plan) *answer {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	q := &query{exchange: x, caller: caller, lookups: map[string]*lookup{}}
	q.budget = budget{limits: &e.Options, plan: p, count: caller.Count, memory: x.Limits(), ctx: ctx, stop: stop}
	response := e.schema.Exec(context.WithValue(ctx, queryKey{}, q), r.Query, r.OperationName, r.Variables)
	e.points.Add(q.points)
	response.Extensions = map[string]any{"cost": q.points}
	if ctx.Err() == nil {
		a := newAnswer(response)
		if int64(len(a.json)) > e.MaxAnswer { // the budget leaves out introspection, which the plan has bounded
			stop(tooLarge(e.MaxAnswer))
		} else if q.hold(int64(len(a.json))-2*q.answerBytes.Load()) == nil {
			e.results[resultOf(response)].Inc()
			return a
		}
	}
	e.results[limited].Inc()
	refusal := s3api.ErrorOf(ctx, context.Cause(ctx))
	a := newAnswer(&gql.Response{Errors: errorsOf(refusal), Extensions: response.Extensions})
	if refusal.Status != http.StatusBadRequest {
		a.refusal = refusal
	}
	return a
}

func resultOf(r *gql.Response) result {
	if len(r.Errors) > 0 {
		return partial
	}
	return complete
}

// root resolves the types Query and Subscription.
type root struct{}

var errEmptyKey = &s3api.Error{Status: http.StatusBadRequest, Code: "InvalidArgument", Message: "The key is empty."}

// Object resolves Query.object.
func (*root) Object(ctx context.Context, args struct{ Key string }) (*node, error) {
	q := queryOf(ctx)
	switch {
	case q == nil:
		return &node{}, nil
	case args.Key == "": // it would name the bucket
		return nil, q.fail(errEmptyKey)
	}
	n := &node{q: q, lookup: q.lookupOf(args.Key), hasHead: true}
	if err := errors.Join(q.payFor(ctx, true, n), q.growByElements("object", 1)); err != nil {
		return nil, context.Canceled
	}
	_, err := n.lookup.head()
	if p, ok := errors.AsType[*s3api.Error](err); ok && p.Status == http.StatusNotFound && p.Code != "NoSuchBucket" {
		return nil, nil
	}
	if err != nil {
		return nil, q.fail(err)
	}
	return n, nil
}

// selectsHead reports whether a resolver's objects need a HEAD.
func selectsHead(ctx context.Context) bool {
	return gql.HasSelectedField(ctx, "contentType") || gql.HasSelectedField(ctx, "metadata") ||
		gql.HasSelectedField(ctx, "cache")
}

// payFor takes the points for all inner requests that the selected fields of the objects need, before the first one is
// made. An object's HEAD and its url share one point. Nothing is paid twice for a key.
func (q *query) payFor(ctx context.Context, needsHead bool, nodes ...*node) error {
	reads, tags := needsHead || gql.HasSelectedField(ctx, "url"), gql.HasSelectedField(ctx, "tags")
	q.lookupsMu.Lock()
	defer q.lookupsMu.Unlock() // a key counts as paid only when its points are taken
	points := 0
	for _, n := range nodes {
		l := n.lookup
		if reads && !l.paidRead {
			l.paidRead, points = true, points+objectPoints
		}
		if tags && !l.paidTags {
			l.paidTags, points = true, points+objectPoints
		}
	}
	return q.pay(points)
}
