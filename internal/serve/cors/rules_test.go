package cors_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

const corsVary = gatewaytest.CORSVary

// newCORSFront has a bucket with rules, one that no client may read, and one without rules.
func newCORSFront(t *testing.T) *gatewaytest.Gateway {
	rules := []serve.CORSRule{
		{
			AllowedOrigins: []string{"https://app.example.com", "https://*.example.org", "http://*"}, AllowedMethods: []string{"GET"},
			AllowedHeaders: []string{"Authorization", "X-Amz-*"}, ExposeHeaders: []string{"ETag", "x-amz-meta-colour"}, MaxAge: time.Hour,
		},
		{AllowedOrigins: []string{"*"}, AllowedMethods: []string{"HEAD"}},
	}
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes = []serve.Route{
			{Bucket: "public", CORS: rules}, {Bucket: "closed", CORS: rules, Guard: auth.NewGuard(false, nil, nil)}, {Bucket: "plain"},
		}
	})
	f.Node.Hold(gatewaytest.Key("o"), "v1", 10)
	return f
}

func TestCORSOfAnswers(t *testing.T) {
	f := newCORSFront(t)
	for _, c := range []struct {
		method, target, origin string
		status                 int
		vary, allow            string // Vary, Access-Control-Allow-Origin
		credentials            bool
		expose, maxAge         string
	}{
		{"GET", "/public/o", "https://app.example.com", 200, corsVary, "https://app.example.com", true, "ETag, x-amz-meta-colour", "3600"},
		{"GET", "/public/o", "https://a.b.example.org", 200, corsVary, "https://a.b.example.org", true, "ETag, x-amz-meta-colour", "3600"},
		{"GET", "/public/o", "http://anybody", 200, corsVary, "http://anybody", false, "ETag, x-amz-meta-colour", "3600"},
		{"HEAD", "/public/o", "http://anybody", 200, corsVary, "*", false, "", ""},
		{"GET", "/public/o", "https://example.org", 200, corsVary, "", false, "", ""},
		{"GET", "/public/o", "https://app.example.com.evil.net", 200, corsVary, "", false, "", ""},
		{"GET", "/public/o", "HTTPS://app.example.com", 200, corsVary, "", false, "", ""},
		{"GET", "/public/o", "null", 200, corsVary, "", false, "", ""},
		{"GET", "/public/o", "", 200, corsVary, "", false, "", ""},
		{
			"GET", "/public/none", "https://app.example.com", 404, corsVary,
			"https://app.example.com", true, "ETag, x-amz-meta-colour", "3600",
		},
		{"GET", "/closed/o", "https://app.example.com", 403, corsVary, "https://app.example.com", true, "ETag, x-amz-meta-colour", "3600"},
		{"GET", "/plain/o", "https://app.example.com", 404, "", "", false, "", ""},
	} {
		var header []string
		if c.origin != "" {
			header = []string{"Origin", c.origin}
		}
		got := f.Do(c.method, c.target, header...)
		h := got.Header
		credentials := map[bool]string{true: "true"}[c.credentials]
		if got.Status != c.status || h.Get("Vary") != c.vary || h.Get("Access-Control-Allow-Origin") != c.allow ||
			h.Get("Access-Control-Allow-Credentials") != credentials || h.Get("Access-Control-Expose-Headers") != c.expose ||
			h.Get("Access-Control-Max-Age") != c.maxAge || h.Get("Access-Control-Allow-Headers") != "" {
			t.Errorf("%+v: %d %v", c, got.Status, h)
		}
	}
}

// A preflight is answered without authorisation and without calling the node.
func TestCORSPreflight(t *testing.T) {
	f := newCORSFront(t)
	for _, c := range []struct {
		target, origin, method, headers string
		status                          int
		code                            string
		allow, methods, allowHeaders    string
	}{
		{"/public/o", "https://app.example.com", "GET", "", 200, "", "https://app.example.com", "GET", ""},
		{
			"/public/o", "https://app.example.com", "GET", "authorization,X-AMZ-Date",
			200, "", "https://app.example.com", "GET", "authorization, x-amz-date",
		},
		{"/closed/o", "https://app.example.com", "GET", "authorization", 200, "", "https://app.example.com", "GET", "authorization"},
		{"/closed/none?list-type=2", "https://app.example.com", "GET", "", 200, "", "https://app.example.com", "GET", ""},
		{"/public", "https://app.example.com", "HEAD", "", 200, "", "*", "HEAD", ""},
		{"/public/o", "https://app.example.com", "GET", "cookie", 403, "AccessForbidden", "", "", ""},
		{"/public/o", "https://app.example.com", "HEAD", "authorization", 403, "AccessForbidden", "", "", ""},
		{"/public/o", "https://evil.example", "GET", "", 403, "AccessForbidden", "", "", ""},
		{"/public/o", "https://app.example.com", "PUT", "", 403, "AccessForbidden", "", "", ""},
		{"/public/o", "https://app.example.com", "get", "", 403, "AccessForbidden", "", "", ""},
		{"/public/o", "https://app.example.com", "", "", 400, "BadRequest", "", "", ""},
		{"/plain/o", "https://app.example.com", "GET", "", 403, "AccessForbidden", "", "", ""},
		{"/none/o", "https://app.example.com", "GET", "", 404, "NoSuchBucket", "", "", ""},
		{"/public/o", "", "GET", "", 405, "MethodNotAllowed", "", "", ""},
	} {
		var header []string
		for name, value := range map[string]string{
			"Origin": c.origin, "Access-Control-Request-Method": c.method, "Access-Control-Request-Headers": c.headers,
		} {
			if value != "" {
				header = append(header, name, value)
			}
		}
		got := f.Do(http.MethodOptions, c.target, header...)
		h := got.Header
		if got.Status != c.status || c.code != "" && !strings.Contains(string(got.Body), "<Code>"+c.code+"</Code>") ||
			c.code == "" && len(got.Body) != 0 {
			t.Errorf("%+v: %d %s", c, got.Status, got.Body)
		}
		if h.Get("Access-Control-Allow-Origin") != c.allow || h.Get("Access-Control-Allow-Methods") != c.methods ||
			h.Get("Access-Control-Allow-Headers") != c.allowHeaders {
			t.Errorf("%+v: %v", c, h)
		}
		if c.status == 200 && (h.Get("Vary") != corsVary || h.Get("X-Cache") != "" || h.Get("Content-Length") != "0") {
			t.Errorf("%+v: %v", c, h)
		}
	}
	if reads := f.Node.ReadRequests(); len(reads) != 0 {
		t.Errorf("the node was asked: %+v", reads)
	}
}
