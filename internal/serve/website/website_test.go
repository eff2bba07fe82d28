package website_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// belowOpen allows reads of names that begin with "open/".
type belowOpen struct{}

func (belowOpen) Allow(_ context.Context, r *auth.Request, _ *auth.Identity) error {
	if r.Action == auth.Read && strings.HasPrefix(r.Name, "open/") {
		return nil
	}
	return &auth.Denied{Reason: auth.WrongAddress}
}

// newWebsite returns a gateway whose objects have their own name as ETag.
func newWebsite(t *testing.T, change func(*serve.Route)) *gatewaytest.Gateway {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Domain = "s3.test"
		b := &o.Policy.Routes[0]
		b.IndexDocument, b.ErrorDocument = "index.html", "open/error.html"
		if change != nil {
			change(b)
		}
	})
	f.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	for _, name := range []string{
		"index.html", "docs/index.html", "open/docs/index.html", "open/error.html", "file", "/evil.test/index.html",
	} {
		f.Node.Hold(gatewaytest.Key(name), name, int64(len(name)))
	}
	return f
}

const errorPage = "open/error.html"

func TestWebsite(t *testing.T) {
	f := newWebsite(t, nil)
	f.Node.OnQuery = func(object.Query, *object.CacheControl) (string, error) { return "a list", nil }
	const signed = "AWS4-HMAC-SHA256 Credential=x"
	for _, c := range []struct {
		target, signature string
		status            int
		page              string // whose length the body has
		location          string
	}{
		{"/public/", "", 200, "index.html", ""},
		{"/public", "", 302, "", "/public/"},
		{"/public/docs/", "", 200, "docs/index.html", ""},
		{"/public/docs", "", 302, "", "/public/docs/"},
		{"/public/docs?a=b%20c", "", 302, "", "/public/docs/?a=b%20c"},
		{"/public/file", "", 200, "file", ""},
		{"/public/nosuch", "", 404, errorPage, ""},
		{"/public/nosuch/", "", 404, errorPage, ""},
		{"/public/docs/", signed, 404, "", ""},
		{"/public/docs", signed, 404, "", ""},
		{"/public/nosuch", signed, 404, "", ""},
		{"/public/", signed, 200, "a list", ""},
		{"/public/?prefix=docs", "", 200, "a list", ""},
		{"/public/docs/?prefix=docs", "", 200, "docs/index.html", ""},
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			var header []string
			if c.signature != "" {
				header = []string{"Authorization", c.signature}
			}
			got := f.Do(method, c.target, header...)
			if method == http.MethodHead && c.page == "a list" {
				continue // HeadBucket
			}
			want := len(c.page)
			if method == http.MethodHead {
				want = 0
			}
			if got.Status != c.status || got.Header.Get("Location") != c.location || c.page != "" && len(got.Body) != want {
				t.Errorf("%s %s %s: %d %q %s", method, c.target, c.signature, got.Status, got.Header.Get("Location"), got.Body)
			}
			isXML := strings.HasPrefix(string(got.Body), "<?xml")
			if c.status == 404 && method == http.MethodGet && isXML != (c.page == "") {
				t.Errorf("%s %s: %v %s", c.target, c.signature, got.Header, got.Body)
			}
			if c.page == errorPage && (got.Header.Get("Content-Type") != "text/plain" ||
				got.Header.Get("X-Amz-Error-Code") != "NoSuchKey" || got.Header.Get("ETag") != "") {
				t.Errorf("%s %s: %v", method, c.target, got.Header)
			}
		}
	}
	if got := f.Raw("GET //evil.test HTTP/1.1\r\nHost: public.s3.test\r\nConnection: close\r\n\r\n"); !strings.Contains(got,
		"\r\nLocation: /.//evil.test/\r\n") {
		t.Errorf("a redirect to another host: %s", got)
	}
}

// A client learns nothing about documents that it may not read.
func TestWebsiteFollowsAccessRules(t *testing.T) {
	f := newWebsite(t, func(b *serve.Route) { b.Guard = auth.NewGuard(true, nil, []auth.Rule{belowOpen{}}) })
	for target, want := range map[string]int{
		"/public/": 403, "/public/docs/": 403, "/public/docs": 403, "/public/nosuch": 403, "/public/nosuch/": 403,
		"/public/open/docs/": 200, "/public/open/docs": 302, "/public/open/nosuch": 404,
	} {
		got := f.Do(http.MethodGet, target)
		if got.Status != want || want >= 400 && len(got.Body) != len(errorPage) {
			t.Errorf("%s: %d %s", target, got.Status, got.Body)
		}
	}
	for _, req := range f.Node.ReadRequests() {
		if !strings.HasPrefix(req.Key.Name, "open/") {
			t.Errorf("%s was looked up", req.Key.Name)
		}
	}
	closed := newWebsite(t, func(b *serve.Route) {
		b.ErrorDocument = "error.html"
		b.Guard = auth.NewGuard(true, nil, []auth.Rule{belowOpen{}})
	})
	closed.Node.Hold(gatewaytest.Key("error.html"), "v", 10)
	if got := closed.Do(http.MethodGet, "/public/open/nosuch"); got.Status != 404 ||
		!strings.Contains(string(got.Body), "<Code>NoSuchKey</Code>") {
		t.Errorf("an error document that the client may not read: %d %s", got.Status, got.Body)
	}
}

// S3 answers 403 for objects that do not exist if the node may not list the bucket.
func TestWebsiteWithoutTheRightToListAtS3(t *testing.T) {
	f := newWebsite(t, nil)
	f.Node.Fail = func(req *object.ReadRequest) error {
		if req.Key.Name == "docs" || req.Key.Name == "nosuch" {
			return &object.OriginError{Status: 403, Code: "AccessDenied"}
		}
		return nil
	}
	if got := f.Do(http.MethodGet, "/public/docs"); got.Status != 302 {
		t.Errorf("%d %s", got.Status, got.Body)
	}
	if got := f.Do(http.MethodGet, "/public/nosuch"); got.Status != 403 || len(got.Body) != len(errorPage) {
		t.Errorf("%d %s", got.Status, got.Body)
	}
}

func TestPagesAreServedWhateverTheirQuery(t *testing.T) {
	f := newWebsite(t, func(b *serve.Route) { b.AnonymousLists = false })
	for _, query := range []string{
		"location=berlin", "session=abc", "select=red&policy=privacy", "website=",
		"acl", "tagging=new", "partNumber=AB-12", "versionId=", "50%=1&a;b",
		"response-content-type=text/css", "prefix=dr", "uploadId=7",
	} {
		for path, page := range map[string]string{"/public/": "index.html", "/public/docs/": "docs/index.html", "/public/file": "file"} {
			if got := f.Do(http.MethodGet, path+"?"+query); got.Status != 200 ||
				got.Header.Get("ETag") != `"`+page+`"` || got.Header.Get("Content-Type") != "text/plain" {
				t.Errorf("%s?%s: %d %v", path, query, got.Status, got.Header)
			}
		}
	}
	f.Node.OnQuery = func(object.Query, *object.CacheControl) (string, error) { return "<Tagging/>", nil }
	for target, want := range map[string]string{"/public/?location": "<LocationConstraint", "/public/file?tagging=": "<Tagging/>"} {
		if got := f.Do(http.MethodGet, target); !strings.Contains(string(got.Body), want) {
			t.Errorf("a call of an S3 client, %s: %d %s", target, got.Status, got.Body)
		}
	}
}

func TestWebsiteFollowsStoredRedirects(t *testing.T) {
	f := newWebsite(t, nil)
	for name, to := range map[string]string{"old": "/new/", "moved/index.html": "https://example.test/a?b", "odd": "javascript:alert(1)"} {
		f.Node.Hold(gatewaytest.Key(name), name, 3).Result.Info.Header = []object.Field{{Name: "X-Amz-Website-Redirect-Location", Value: to}}
	}
	for _, c := range []struct {
		target   string
		header   []string
		status   int
		location string
	}{
		{"/public/old", nil, 301, "/public/new/"},
		{"/old", []string{"Host", "public.s3.test"}, 301, "/new/"},
		{"/public/old", []string{"If-None-Match", `"old"`}, 301, "/public/new/"},
		{"/public/old", []string{"Range", "bytes=7-"}, 301, "/public/new/"},
		{"/public/moved/?a=b", nil, 301, "https://example.test/a?b"},
		{"/public/odd", nil, 200, ""},
		{"/public/old", []string{"Authorization", "AWS4-HMAC-SHA256 Credential=x"}, 200, ""},
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			got := f.Do(method, c.target, c.header...)
			if got.Status != c.status || got.Header.Get("Location") != c.location || c.status == 301 && len(got.Body) > 0 {
				t.Errorf("%s %s %q: %d %v %q", method, c.target, c.header, got.Status, got.Header, got.Body)
			}
		}
	}
}
