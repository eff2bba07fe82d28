package gateway_test

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// countingNode has every object and list but "missing", and counts its calls.
type countingNode struct{ calls int }

func (n *countingNode) Open(_ context.Context, read *object.ReadRequest) (*object.Result, error) {
	n.calls++
	if read.Key.Name == "missing" {
		return nil, &object.OriginError{Status: http.StatusNotFound}
	}
	return &object.Result{Info: object.Info{ETag: `"e"`, Size: 6}, Body: io.NopCloser(strings.NewReader("secret")), Length: 6}, nil
}

func (n *countingNode) Query(context.Context, object.Query, *object.CacheControl) (*object.Result, error) {
	n.calls++
	return &object.Result{}, nil
}

// getThrough sends a GET to an open bucket "b" with the route's middleware. It also returns how often the node was
// called. The object's bytes must arrive only with a 200.
func getThrough(t *testing.T, target string, route serve.Route) (*gatewaytest.Answer, int) {
	t.Helper()
	node := new(countingNode)
	route.Bucket, route.AnonymousLists = "b", true
	core, err := gatewaytest.NewCore(gatewaytest.Options{Reader: node, Policy: serve.Policy{Routes: []serve.Route{route}}})
	if err != nil {
		t.Fatal(err)
	}
	a := core.Serve(t.Context(), &serve.Request{Method: "GET", Target: target, Host: "localhost", Header: http.Header{}})
	var body strings.Builder
	if err := a.Send(t.Context(), &body); err != nil || a.Status != 200 && strings.Contains(body.String(), "secret") {
		t.Fatalf("%d with %q, %v", a.Status, body.String(), err)
	}
	return a, node.calls
}

func TestMiddlewareOfARoute(t *testing.T) {
	adds := func(value string) serve.Middleware {
		return func(next serve.Handler) serve.Handler {
			return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
				x.ExtraHeader = append(x.ExtraHeader, object.Field{Name: "X-Added", Value: value})
				return next.Serve(ctx, x)
			})
		}
	}
	for target, status := range map[string]int{"/b/key": 200, "/b": 200, "/b/missing": 404} {
		a, _ := getThrough(t, target, serve.Route{Middleware: []serve.Middleware{adds("first"), nil, adds("second")}})
		var added []string
		for _, f := range a.Header {
			if f.Name == "X-Added" {
				added = append(added, f.Value)
			}
		}
		if a.Status != status || !slices.Equal(added, []string{"first", "second"}) {
			t.Errorf("%s: %d with %q", target, a.Status, added)
		}
	}
}

// A faulty handler that calls the read handler itself gets nothing from the node.
func TestReadRefusesWhatWasNotAuthorised(t *testing.T) {
	type exchange = serve.Exchange
	cases := []struct {
		name, target string
		authorises   bool
		then         func(x *exchange)
		status       int
	}{
		{"an authorised object", "/b/key", true, func(*exchange) {}, 200},
		{"an authorised list", "/b?prefix=a", true, func(*exchange) {}, 200},
		{"no authorisation", "/b/key", false, func(*exchange) {}, 500},
		{"no authorisation of a list", "/b", false, func(*exchange) {}, 500},
		{"another name", "/b/key", true, func(x *exchange) { x.Op.Name = "other" }, 500},
		{"another operation", "/b/key", true, func(x *exchange) { x.Op = s3api.ReadOf("other") }, 500},
		{"another name for tags", "/b/key?tagging", true, func(x *exchange) { x.Op.Name = "other" }, 500},
		{"another prefix", "/b?prefix=a", true, func(x *exchange) { x.Op.List.Prefix = "" }, 500},
		{"an object after a list", "/b?prefix=key", true, func(x *exchange) { x.Op = s3api.ReadOf("key") }, 500},
		{"another bucket", "/b/key", true, func(x *exchange) {
			other := *x.Bucket
			other.Bucket = "other"
			x.Bucket = &other
		}, 500},
		{"a permission although S3 does not decide", "/b/key", false, func(x *exchange) {
			_ = x.Access().Permit(serve.Permission{Who: new(auth.Identity)})
		}, 500},
		{"a look into the cache although S3 does not decide", "/b/key", false, func(x *exchange) {
			x.Objects().CachedResponse(x.Context())
		}, 500},
	}
	for _, c := range cases {
		a, calls := getThrough(t, c.target, routeWith(func(ctx context.Context, x *exchange, _ serve.Handler) error {
			if c.authorises {
				if _, err := x.Access().Authorize(ctx, nil); err != nil {
					return err
				}
			}
			c.then(x)
			return serve.Read(ctx, x)
		}))
		if a.Status != c.status || (calls > 0) != (c.status == 200) {
			t.Errorf("%s: %d after %d calls of the node, want %d", c.name, a.Status, calls, c.status)
		}
	}
}

// routeWith returns a route with one further handler.
func routeWith(handle func(ctx context.Context, x *serve.Exchange, next serve.Handler) error) serve.Route {
	return serve.Route{Middleware: []serve.Middleware{func(next serve.Handler) serve.Handler {
		return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error { return handle(ctx, x, next) })
	}}}
}

func TestErrorAfterAReadSendsNoObject(t *testing.T) {
	a, calls := getThrough(t, "/b/key", routeWith(func(ctx context.Context, x *serve.Exchange, next serve.Handler) error {
		return cmp.Or(next.Serve(ctx, x), error(s3api.ErrAccessDenied))
	}))
	if a.Status != 403 || calls != 1 {
		t.Errorf("%d after %d calls of the node", a.Status, calls)
	}
}

func TestHandlersThatChangeTheName(t *testing.T) {
	whole := func(x *serve.Exchange) { x.Op = s3api.ReadOf("new") }
	cases := []struct {
		name   string
		change func(x *serve.Exchange)
		access *serve.S3Access
		status int
	}{
		{"the whole operation", whole, nil, 200},
		{"the name without the right", func(x *serve.Exchange) { x.Op.Name = "new" }, nil, 500},
		{"a name that was signed for S3", whole, new(serve.S3Access), 500},
	}
	for _, c := range cases {
		route := routeWith(func(ctx context.Context, x *serve.Exchange, next serve.Handler) error {
			c.change(x)
			return next.Serve(ctx, x)
		})
		route.S3Access = c.access
		if a, calls := getThrough(t, "/b/old", route); a.Status != c.status || (calls > 0) != (c.status == 200) {
			t.Errorf("%s: %d after %d calls of the node, want %d", c.name, a.Status, calls, c.status)
		}
	}
}
