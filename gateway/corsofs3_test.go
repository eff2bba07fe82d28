package gateway_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/object"
)

// TestCORSOfS3 checks that pages get S3's CORS fields with hits, errors and refusals, and that S3 is asked
// about an object only if the client may read it.
func TestCORSOfS3(t *testing.T) {
	var asked []string
	s3 := func(_ context.Context, q object.CORSQuery, key object.Key) []object.Field {
		asked = append(asked, fmt.Sprint(q.Method, " ", q.Headers, " ", key.Name))
		if q.Origin != "https://app.test" {
			return nil
		}
		return []object.Field{{Name: "Access-Control-Allow-Origin", Value: q.Origin}}
	}
	f := newFront(t, func(o *gateway.Options) {
		o.Policy.Routes = []gateway.Route{
			{Bucket: "public", CORSOfS3: s3}, {Bucket: "closed", CORSOfS3: s3, Guard: auth.NewGuard(false, nil, nil)}, {Bucket: "plain"},
		}
	})
	f.node.hold(key("o"), "v1", 10)
	for _, c := range []struct {
		method, target, origin string
		status                 int
		allow, asked           string
	}{
		{"GET", "/public/o", "https://app.test", 200, "https://app.test", "GET  o"},
		{"HEAD", "/public/o", "https://evil.test", 200, "", "HEAD  o"},
		{"GET", "/public/o", "", 200, "", ""},
		{"GET", "/public/none", "https://app.test", 404, "https://app.test", "GET  none"},
		{"GET", "/closed/o", "https://app.test", 403, "https://app.test", "GET  "},
		{"OPTIONS", "/closed/o", "https://app.test", 200, "https://app.test", "GET authorization,x-a "},
		{"OPTIONS", "/closed/o", "https://evil.test", 403, "", "GET authorization,x-a "},
		{"OPTIONS", "/public/o", "", 200, "", ""},
		{"OPTIONS", "/plain/o", "", 405, "", ""},
		{"OPTIONS", "/plain/o", "https://app.test", 403, "", ""},
	} {
		asked = nil
		var header []string
		if c.origin != "" {
			header = []string{"Origin", c.origin}
		}
		if c.method == http.MethodOptions {
			header = append(header, "Access-Control-Request-Method", "GET", "Access-Control-Request-Headers", "Authorization, X-A")
		}
		got := f.do(c.method, c.target, header...)
		if got.status != c.status || got.header.Get("Access-Control-Allow-Origin") != c.allow || strings.Join(asked, ";") != c.asked {
			t.Errorf("%+v: %d %v, asked %q", c, got.status, got.header, asked)
		}
		if vary := got.header.Get("Vary"); c.status == 200 && c.origin != "" && vary != corsVary {
			t.Errorf("%+v: Vary %q", c, vary)
		}
	}
}

// TestPagesUpload checks that pages may upload if S3's rules allow it, and may read the answer.
func TestPagesUpload(t *testing.T) {
	s3 := func(_ context.Context, q object.CORSQuery, _ object.Key) []object.Field {
		if q.Origin != "https://app.test" || q.Method != http.MethodPut {
			return nil
		}
		return []object.Field{{Name: "Access-Control-Allow-Origin", Value: q.Origin}}
	}
	f, _ := newWritable(t, func(r gateway.Route) gateway.Route {
		r.Bucket, r.CORSOfS3 = "pages", s3
		return r
	})
	for origin, want := range map[string]string{"https://app.test": "https://app.test", "https://evil.test": ""} {
		asked := f.do("OPTIONS", "/pages/k", "Origin", origin, "Access-Control-Request-Method", "PUT")
		if got := asked.header.Get("Access-Control-Allow-Origin"); got != want {
			t.Errorf("the preflight of %s: %d, allowed %q", origin, asked.status, got)
		}
		done := sendSigned(t, f, "PUT", "/pages/k", writerKey, writerSecret, "text", http.Header{"Origin": {origin}})
		if got := done.header.Get("Access-Control-Allow-Origin"); done.status != 200 || got != want {
			t.Errorf("an upload of %s: %d, allowed %q", origin, done.status, got)
		}
	}
	refused := f.do("OPTIONS", "/pages/k", "Origin", "https://app.test", "Access-Control-Request-Method", "DELETE")
	if refused.status != 403 {
		t.Errorf("a deletion that S3 does not allow: %d", refused.status)
	}
}
