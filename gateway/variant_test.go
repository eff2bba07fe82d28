package gateway_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// nobodysOriginals withholds every object from every client.
type nobodysOriginals struct{}

func (nobodysOriginals) Withholds(string) bool                    { return true }
func (nobodysOriginals) Allows(auth.Request, *auth.Identity) bool { return false }

func variantsBy(change func(x *serve.Exchange)) []serve.Middleware {
	return routeWith(func(ctx context.Context, x *serve.Exchange, next serve.Handler) error {
		change(x)
		return next.Serve(ctx, x)
	}).Middleware
}

// The core does not rely on a handler to refuse a withheld object.
func TestOnlyAConcealingVariantOfAWithheldObjectIsServed(t *testing.T) {
	for variant, status := range map[serve.Variant]int{
		{}: 403, {Description: "compress:gzip"}: 403, {Conceals: true}: 403, {Description: "image:marked", Conceals: true}: 200,
	} {
		route := gateway.Route{Originals: nobodysOriginals{}, Variants: variantsBy(func(x *serve.Exchange) { x.Variant = variant })}
		if a, calls := getThrough(t, "/b/key", route); a.Status != status || (calls > 0) != (status == 200) {
			t.Errorf("%+v: %d after %d calls of the node, want %d", variant, a.Status, calls, status)
		}
	}
}

func TestHandlersOfVariantsRunOnlyForTheAuthorisedName(t *testing.T) {
	renames := variantsBy(func(x *serve.Exchange) { x.Op = s3api.ReadOf("other") })
	if a, calls := getThrough(t, "/b/key", gateway.Route{Variants: renames}); a.Status != 500 || calls != 0 {
		t.Errorf("another name: %d after %d calls of the node", a.Status, calls)
	}
	fails := variantsBy(func(*serve.Exchange) { t.Error("the handler has run") })
	getThrough(t, "/b/key", gateway.Route{Variants: fails, Guard: auth.NewGuard(false, nil, nil)})
	getThrough(t, "/b?prefix=a", gateway.Route{Variants: fails})
}

func TestWithheldObjectsWhereS3Decides(t *testing.T) {
	f, j := newJudged(t, nil, func(r *gateway.Route) { r.Originals = nobodysOriginals{} })
	f.holdForAll("a")
	for _, target := range []string{"/acme/a", "/acme/a?torrent"} {
		if r := f.do("GET", presign(t, j, aliceKey, aliceSecret, "GET", target), "Host", "s3.test"); r.status != 403 {
			t.Errorf("%s: %d", target, r.status)
		}
	}
}

func TestErrorsOfVariantsReachTheClient(t *testing.T) {
	f := newFront(t, nil)
	f.node.fail = func(*object.ReadRequest) error {
		return fmt.Errorf("a peer: %w", &object.DeriveError{Status: 429, Code: "TooMany", Message: "Wait.", RetryAfter: 1500 * time.Millisecond})
	}
	r := f.do(http.MethodGet, "/public/a")
	const want = "<Code>TooMany</Code><Message>Wait.</Message>"
	if r.status != 429 || r.header.Get("Retry-After") != "2" || !strings.Contains(string(r.body), want) {
		t.Errorf("%d, %v, %s", r.status, r.header, r.body)
	}
}
