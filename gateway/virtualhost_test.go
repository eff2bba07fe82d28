package gateway_test

import (
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

func TestListsForAnUnknownVirtualHostNameTheKey(t *testing.T) {
	const virtual, hint, buckets = "Public.cache.test:8080", "server.domain", "<ListAllMyBucketsResult"
	for _, c := range []struct {
		domain, allowed, host, target string
		status                        int
		want                          string
	}{
		{host: virtual, target: "/?list-type=2&prefix=db%2F", status: 400, want: hint},
		{host: "upstream", target: "/?list-type=2&continuation-token=a", status: 400, want: hint},
		{host: "upstream", target: "/?delimiter=%2F", status: 400, want: hint},
		{host: "upstream", target: "/?encoding-type=url", status: 400, want: hint},
		{host: "upstream", target: "/?marker=a", status: 400, want: hint},
		{host: "upstream", target: "/?max-keys=1", status: 400, want: hint},
		{host: "upstream", target: "/?versions", status: 400, want: hint},
		{host: "upstream", target: "/?x-id=ListObjects", status: 400, want: hint},
		{host: virtual, target: "/?prefix=db", status: 400, want: hint},
		{host: virtual, target: "/?location", status: 400, want: hint},
		{host: virtual, target: "/db/a", status: 404, want: hint},
		{domain: "other.test", host: virtual, target: "/?prefix=p", status: 400, want: hint},

		{host: virtual, target: "/", status: 200, want: buckets},
		{host: virtual, target: "/?x-id=ListBuckets", status: 200, want: buckets},
		{host: virtual, target: "/?max-buckets=5&prefix=p", status: 200, want: buckets},
		{host: virtual, target: "/?continuation-token=a", status: 200, want: buckets},
		{host: virtual, target: "/?bucket-region=eu-7", status: 200, want: buckets},
		{host: "cache.test", target: "/?prefix=p", status: 200, want: buckets},
		{host: "public:8080", target: "/?prefix=p", status: 200, want: buckets},
		{host: "publication.test", target: "/?prefix=p", status: 200, want: buckets},
		{host: "10.0.0.1:8080", target: "/?prefix=p", status: 200, want: buckets},
		{domain: "public.cache.test", host: virtual, target: "/?prefix=p", status: 200, want: buckets},
		{allowed: "public.cache.test", host: virtual, target: "/?prefix=p", status: 200, want: buckets},

		// A client learns no name that it could not find otherwise.
		{host: "closed.cache.test", target: "/?prefix=p", status: 200, want: buckets},
		{host: "closed.cache.test", target: "/db/a", status: 404, want: "does not exist.</Message>"},
	} {
		f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
			o.Policy.Domain, o.Policy.AllowedHosts = c.domain, strings.Fields(c.allowed)
			o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "10"},
				serve.Route{Bucket: "closed", PathPrefix: "/c", PrefixOnly: true, Guard: auth.NewGuard(false, nil, nil)})
		})
		if got := f.Do("GET", c.target, "Host", c.host); got.Status != c.status || !strings.Contains(string(got.Body), c.want) {
			t.Errorf("got %d %s, want %+v", got.Status, got.Body, c)
		}
	}
}

func TestStrangersGetNoHintAboutVirtualHosts(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.Routes[0].Guard = auth.NewGuard(false, nil, nil) })
	got := f.Do("GET", "/?list-type=2", "Host", "public.cache.test")
	if got.Status != 403 || strings.Contains(string(got.Body), "server.domain") {
		t.Errorf("got %d %s, want a plain 403", got.Status, got.Body)
	}
}
