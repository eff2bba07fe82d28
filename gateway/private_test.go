package gateway_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// tokens is a scheme that accepts any token in a cookie or in Authorization.
type tokens struct{}

func (tokens) Identify(_ context.Context, r *auth.Request) (*auth.Identity, error) {
	if len(r.Header.Values("Cookie"))+len(r.Header.Values("Authorization")) == 0 {
		return nil, nil
	}
	return &auth.Identity{Scheme: "jwt", Subject: "7"}, nil
}

// Shared caches cannot tell that an answer depends on a cookie. So such an answer is private,
// unless the object itself is marked public and the bucket trusts this.
func TestCookieAuthenticatedAnswersArePrivate(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].Guard = auth.NewGuard(true, []auth.Scheme{tokens{}}, nil)
		o.Policy.Routes[0].TrustsPublic = true
	})
	for name, c := range map[string]struct{ has, cookie string }{
		"none":        {"", "private"},
		"fresh":       {"max-age=60", "max-age=60, private"},
		"some":        {`private="x-a"`, `private="x-a", private`},
		"public":      {"Public, max-age=60", "Public, max-age=60"},
		"shared":      {"s-maxage=60", "s-maxage=60, private"},
		"revalidated": {"max-age=60, must-revalidate", "max-age=60, must-revalidate, private"},
		"understood":  {"no-store, must-understand", "no-store, must-understand, private"},
		"own":         {"private", "private"},
		"unstored":    {"no-store", "no-store"},
	} {
		o := f.Node.Hold(gatewaytest.Key(name), "v", 10)
		o.Result.Prepared = new(object.Prepared)
		if c.has != "" {
			o.Result.Info.Header = []object.Field{{Name: "Cache-Control", Value: c.has}}
		}
		for credentials, want := range map[string]string{"": c.has, "Authorization": c.has, "Cookie": c.cookie} {
			var header []string
			if credentials != "" {
				header = []string{credentials, "x"}
			}
			for _, method := range []string{"GET", "HEAD"} {
				got := f.Do(method, "/public/"+name, header...)
				if got.Status != 200 || got.Header.Get("Cache-Control") != want || len(got.Header.Values("Cache-Control")) > 1 {
					t.Errorf("%s: %s with %q: %d, Cache-Control %q, want %q",
						name, method, credentials, got.Status, got.Header.Values("Cache-Control"), want)
				}
			}
		}
	}
	f.Node.OnQuery = func(object.Query, *object.CacheControl) (string, error) { return "a list", nil }
	for target, want := range map[string]string{
		// The URL may have been written by somebody other than the cookie's owner.
		"/public/fresh?response-cache-control=public,max-age=9": "private",
		"/public/public?response-cache-control=s-maxage=9":      "s-maxage=9, private",
		"/public/public?response-cache-control=max-age=9":       "max-age=9, private",
		"/public/public?response-cache-control=no-store":        "no-store",
		"/public?list-type=2":                                   "private",
		"/":                                                     "private",
	} {
		if got := f.Do("GET", target, "Cookie", "x"); got.Status != 200 || got.Header.Get("Cache-Control") != want {
			t.Errorf("%s: %d, Cache-Control %q, want %q", target, got.Status, got.Header.Values("Cache-Control"), want)
		}
	}
}

// sentBy is a scheme that attributes every request to the given scheme.
type sentBy string

func (s sentBy) Identify(context.Context, *auth.Request) (*auth.Identity, error) {
	return &auth.Identity{Scheme: string(s), Subject: "7"}, nil
}

// Shared caches do not check permissions. If the permission depends on anything but the
// Authorization header the answer is private: hits, errors and refusals.
func TestRestrictedAnswersArePrivate(t *testing.T) {
	here := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	nowhere := []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	by := func(scheme string, rules ...auth.Rule) *auth.Guard {
		return auth.NewGuard(false, []auth.Scheme{sentBy(scheme)}, rules)
	}
	aws, bearer := "AWS4-HMAC-SHA256 Credential=x", "Bearer x"
	for name, c := range map[string]struct {
		guard         *auth.Guard
		node          []netip.Prefix
		authorization string
		private       bool
	}{
		"open":                               {nil, nil, "", false},
		"an open guard":                      {auth.NewGuard(true, nil, nil), nil, "", false},
		"addresses of the node":              {nil, here, "", true},
		"and credentials":                    {by("sigv4"), here, aws, true},
		"addresses of the bucket":            {(*auth.Guard)(nil).Behind(auth.NewAddresses(here, nil)), nil, "", true},
		"blocked addresses, and credentials": {by("jwt").Behind(auth.NewAddresses(nil, nowhere)), nil, bearer, true},
		"another address":                    {(*auth.Guard)(nil).Behind(auth.NewAddresses(nowhere, nil)), nil, "", true},
		"a policy":                           {auth.NewGuard(true, nil, []auth.Rule{auth.NewAddresses(here, nil)}), nil, "", true},
		"a policy, and credentials":          {by("jwt", auth.NewAddresses(here, nil)), nil, bearer, true},
		"a signed URL":                       {by("signed_url"), nil, "", true},
		"a signed URL, and a password":       {by("signed_url"), nil, "Basic eDp5", true},
		"a presigned URL":                    {by("sigv4"), nil, "", true},
		"a presigned URL, and a password":    {by("sigv4"), nil, "Basic eDp5", true},
		"a signed header":                    {by("sigv4"), nil, aws, false},
		"a token":                            {by("jwt", auth.Claims{}), nil, bearer, false},
		"nobody":                             {auth.NewGuard(false, nil, nil), nil, "", true},
	} {
		f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
			o.Policy.Routes[0].Guard, o.Policy.Addresses = c.guard, auth.NewAddresses(c.node, nil)
			o.Policy.Routes[0].TrustsPublic = true
		})
		f.Node.Hold(gatewaytest.Key("o"), "v", 10).Result.Info.Header = []object.Field{
			{Name: "Cache-Control", Value: "max-age=60"}, {Name: "Cdn-Cache-Control", Value: "max-age=90"},
		}
		f.Node.Hold(gatewaytest.Key("public"), "v", 10).Result.Info.Header = []object.Field{{Name: "Cache-Control", Value: "public"}}
		var header []string
		if c.authorization != "" {
			header = []string{"Authorization", c.authorization}
		}
		for _, target := range []string{"/public/o", "/public/absent", "/public/public"} {
			got := f.Do("GET", target, header...)
			want := c.private && (target != "/public/public" || got.Status != 200)
			if private := strings.Contains(got.Header.Get("Cache-Control"), "private"); private != want {
				t.Errorf("%s: %s: %d, Cache-Control %q, want it private: %t",
					name, target, got.Status, got.Header.Get("Cache-Control"), want)
			}
			want = want || c.guard != nil && c.authorization != "" && target != "/public/public"
			if targeted := got.Header.Get("Cdn-Cache-Control"); targeted != "" && strings.Contains(targeted, "private") != want {
				t.Errorf("%s: %s: CDN-Cache-Control %q", name, target, targeted)
			}
		}
	}
}

// nginx reuses responses to requests with Authorization, unless they vary on it.
func TestResponsesByAuthorizationVaryOnIt(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes = []serve.Route{{Bucket: "public", Guard: auth.NewGuard(true, []auth.Scheme{tokens{}}, nil)}, {Bucket: "open"}}
		o.Policy.Routes[0].TrustsPublic = true
	})
	f.Node.OnQuery = func(object.Query, *object.CacheControl) (string, error) { return "a list", nil }
	for name, control := range map[string]string{"fresh": "max-age=60", "shared": "s-maxage=60", "public": "max-age=60, Public"} {
		f.Node.Hold(gatewaytest.Key(name), "v", 10).Result.Info.Header = fieldsOf("Cache-Control", control)
	}
	f.Node.Hold(object.Key{Bucket: "open", Name: "o"}, "v", 10)
	for target, want := range map[string]string{
		"/public/fresh": "Authorization", "/public/shared": "Authorization", "/public/none": "Authorization",
		"/public/fresh?response-cache-control=public": "Authorization", "/public/fresh?tagging": "Authorization",
		"/public?list-type=2": "Authorization", "/": "Authorization",
		"/public/public": "", "/open/o": "",
	} {
		if got := f.Do("GET", target, "Authorization", "x"); got.Header.Get("Vary") != want {
			t.Errorf("%s: %d with Vary %q, want %q", target, got.Status, got.Header.Get("Vary"), want)
		}
	}
	if got := f.Do("GET", "/public/fresh"); got.Status != 200 || got.Header.Get("Vary") != "" {
		t.Errorf("without credentials: %d with Vary %q", got.Status, got.Header.Get("Vary"))
	}
}
