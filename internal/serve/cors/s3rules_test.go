package cors_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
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
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes = []serve.Route{
			{Bucket: "public", CORSOfS3: s3}, {Bucket: "closed", CORSOfS3: s3, Guard: auth.NewGuard(false, nil, nil)}, {Bucket: "plain"},
		}
	})
	f.Node.Hold(gatewaytest.Key("o"), "v1", 10)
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
		got := f.Do(c.method, c.target, header...)
		if got.Status != c.status || got.Header.Get("Access-Control-Allow-Origin") != c.allow || strings.Join(asked, ";") != c.asked {
			t.Errorf("%+v: %d %v, asked %q", c, got.Status, got.Header, asked)
		}
		if vary := got.Header.Get("Vary"); c.status == 200 && c.origin != "" && vary != gatewaytest.CORSVary {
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
	f, _ := gatewaytest.StartWritable(t, func(r serve.Route) serve.Route {
		r.Bucket, r.CORSOfS3 = "pages", s3
		return r
	})
	for origin, want := range map[string]string{"https://app.test": "https://app.test", "https://evil.test": ""} {
		asked := f.Do("OPTIONS", "/pages/k", "Origin", origin, "Access-Control-Request-Method", "PUT")
		if got := asked.Header.Get("Access-Control-Allow-Origin"); got != want {
			t.Errorf("the preflight of %s: %d, allowed %q", origin, asked.Status, got)
		}
		done := f.SendSigned(gatewaytest.Writer, "PUT", "/pages/k", "text", http.Header{"Origin": {origin}})
		if got := done.Header.Get("Access-Control-Allow-Origin"); done.Status != 200 || got != want {
			t.Errorf("an upload of %s: %d, allowed %q", origin, done.Status, got)
		}
	}
	refused := f.Do("OPTIONS", "/pages/k", "Origin", "https://app.test", "Access-Control-Request-Method", "DELETE")
	if refused.Status != 403 {
		t.Errorf("a deletion that S3 does not allow: %d", refused.Status)
	}
}

// TestPagesReadWhatS3Exposes uses a store that names the exposed fields only in the answer to the write itself.
func TestPagesReadWhatS3Exposes(t *testing.T) {
	f, w := gatewaytest.StartWritable(t, func(r serve.Route) serve.Route {
		r.Bucket, r.CORSOfS3 = "pages", func(_ context.Context, q object.CORSQuery, _ object.Key) []object.Field {
			if q.Origin != "https://app.test" {
				return nil
			}
			return []object.Field{{Name: "Access-Control-Allow-Origin", Value: q.Origin}}
		}
		return r
	})
	w.Result.Header = []object.Field{
		{Name: "Access-Control-Expose-Headers", Value: "ETag"}, {Name: "Access-Control-Allow-Credentials", Value: "true"},
	}
	for _, c := range []struct{ bucket, origin, exposed string }{
		{"pages", "https://app.test", "ETag"}, {"pages", "https://other.test", ""}, {"written", "https://app.test", ""},
	} {
		got := f.SendSigned(gatewaytest.Writer, "PUT", "/"+c.bucket+"/k?partNumber=1&uploadId=u",
			"part", http.Header{"Origin": {c.origin}})
		sentOrigin := slices.Contains(w.Header, object.Field{Name: "Origin", Value: c.origin})
		if got.Header.Get("Access-Control-Expose-Headers") != c.exposed ||
			sentOrigin != (c.exposed != "") || got.Header.Get("Access-Control-Allow-Credentials") != "" {
			t.Errorf("%+v: %d %v; S3 got %v", c, got.Status, got.Header, w.Header)
		}
	}
}
