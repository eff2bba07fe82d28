package gateway_test

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/testkit/gatewaytest"
)

// An unauthorised request is refused before the lookup, and its answer reveals nothing.
func TestRefusedReadsLookNothingUp(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].Guard = auth.NewGuard(false, []auth.Scheme{gatewaytest.NameScheme{}}, []auth.Rule{gatewaytest.OwnFolders{}})
	})
	f.Node.Hold(gatewaytest.Key("ann/o"), "v", 10)
	f.Node.Hold(gatewaytest.Key("bob/o"), "v", 10)
	var first *gatewaytest.Response
	for _, c := range []struct {
		target string
		header []string
	}{
		{"/public/ann/o", nil},
		{"/public/ann/absent", nil},
		{"/public/ann/o?versionId=%20", nil}, // a fault that is only reported to authorised clients
		{"/public/ann/o", []string{"X-Name", "mallory"}},
		{"/public/bob/o", []string{"X-Name", "ann"}},
		{"/public/ann/o", []string{"X-Name", "ann/", "Range", "bytes=zzz"}},
		{"/public/ann/o", []string{"X-Name", "bob", "If-None-Match", "*"}},
	} {
		got := f.Do(http.MethodGet, c.target, append(c.header, "X-Request-Id", "r")...)
		if got.Status != 403 || got.Header.Get("Cache-Status") != "" || got.Header.Get("X-Cache") != "" || got.Header.Get("Age") != "" {
			t.Errorf("%s %q: %d %v", c.target, c.header, got.Status, got.Header)
		}
		body := strings.ReplaceAll(string(got.Body), strings.TrimSuffix(c.target, "?versionId=%20"), "/public/ann/o")
		if first == nil {
			first = &got
		} else if body != string(first.Body) {
			t.Errorf("%s %q: %s, want %s", c.target, c.header, body, first.Body)
		}
	}
	if len(f.Node.Reads) != 0 {
		t.Errorf("the node was asked %d times", len(f.Node.Reads))
	}
	if got := f.Do(http.MethodHead, "/public/ann/o"); got.Status != 403 || len(got.Body) != 0 {
		t.Errorf("HEAD: %d %q", got.Status, got.Body)
	}
	if got := f.Do(http.MethodGet, "/public/ann/o", "X-Name", "ann"); got.Status != 200 || len(f.Node.Reads) != 1 {
		t.Errorf("who may read: %d after %d reads", got.Status, len(f.Node.Reads))
	}
}
