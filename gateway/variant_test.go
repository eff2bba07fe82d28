package gateway_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// nobodysOriginals withholds every object from every client.
type nobodysOriginals struct{}

func (nobodysOriginals) Withholds(string) bool                    { return true }
func (nobodysOriginals) Allows(auth.Request, *auth.Identity) bool { return false }

// The core does not rely on a handler to refuse a withheld object.
func TestOnlyAConcealingVariantOfAWithheldObjectIsServed(t *testing.T) {
	for variant, status := range map[serve.Variant]int{
		{}: 403, {Description: "compress:gzip"}: 403, {Conceals: true}: 403, {Description: "image:marked", Conceals: true}: 200,
	} {
		route := serve.Route{Originals: nobodysOriginals{}, Variants: gatewaytest.VariantsBy(func(x *serve.Exchange) { x.Variant = variant })}
		if a, calls := getThrough(t, "/b/key", route); a.Status != status || (calls > 0) != (status == 200) {
			t.Errorf("%+v: %d after %d calls of the node, want %d", variant, a.Status, calls, status)
		}
	}
}

func TestHandlersOfVariantsRunOnlyForTheAuthorisedName(t *testing.T) {
	renames := gatewaytest.VariantsBy(func(x *serve.Exchange) { x.Op = s3api.ReadOf("other") })
	if a, calls := getThrough(t, "/b/key", serve.Route{Variants: renames}); a.Status != 500 || calls != 0 {
		t.Errorf("another name: %d after %d calls of the node", a.Status, calls)
	}
	fails := gatewaytest.VariantsBy(func(*serve.Exchange) { t.Error("the handler has run") })
	getThrough(t, "/b/key", serve.Route{Variants: fails, Guard: auth.NewGuard(false, nil, nil)})
	getThrough(t, "/b?prefix=a", serve.Route{Variants: fails})
}

func TestWithheldObjectsWhereS3Decides(t *testing.T) {
	f, j := gatewaytest.StartDelegated(t, nil, func(r *serve.Route) { r.Originals = nobodysOriginals{} })
	f.HoldInAcme("a")
	for _, target := range []string{"/acme/a", "/acme/a?torrent"} {
		if r := f.Do("GET", j.Presign(gatewaytest.Alice, "GET", target), "Host", "s3.test"); r.Status != 403 {
			t.Errorf("%s: %d", target, r.Status)
		}
	}
}

func TestErrorsOfVariantsReachTheClient(t *testing.T) {
	f := gatewaytest.Start(t, nil)
	f.Node.Fail = func(*object.ReadRequest) error {
		return fmt.Errorf("a peer: %w", &object.DeriveError{Status: 429, Code: "TooMany", Message: "Wait.", RetryAfter: 1500 * time.Millisecond})
	}
	r := f.Do(http.MethodGet, "/public/a")
	const want = "<Code>TooMany</Code><Message>Wait.</Message>"
	if r.Status != 429 || r.Header.Get("Retry-After") != "2" || !strings.Contains(string(r.Body), want) {
		t.Errorf("%d, %v, %s", r.Status, r.Header, r.Body)
	}
}
