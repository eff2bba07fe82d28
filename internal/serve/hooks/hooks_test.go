package hooks_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks"
	"rookery/internal/testkit/gatewaytest"
)

type (
	onRequest  = []hooks.Request
	onResponse = []hooks.Response
)

func mustHook(t testing.TB, o hooks.Options) *hooks.Hooks {
	t.Helper()
	h, err := hooks.New(o)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// hooked is a gateway with hooks, and the test that its checks fail.
type hooked struct {
	*gatewaytest.Gateway
	t *testing.T
}

// newHooked returns a gateway whose bucket "public" has hooks and objects. Each object's ETag is its name.
func newHooked(t *testing.T, o hooks.Options, change func(*serve.Route), names ...string) hooked {
	t.Helper()
	f := gatewaytest.Start(t, func(options *gatewaytest.Options) {
		r := &options.Policy.Routes[0]
		if change != nil {
			change(r)
		}
		o.Bucket, o.Index, o.Metrics = r.Bucket, r.IndexDocument, options.Metrics
		r.Hooks = mustHook(t, o)
	})
	f.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	for _, name := range names {
		f.Node.Hold(gatewaytest.Key(name), name, 10).Result.Prepared = new(object.Prepared)
	}
	return hooked{f, t}
}

// gives checks a GET below /public/. want is the status, and then the name of the object or the Location, if any.
func (f hooked) gives(target, want string, header ...string) gatewaytest.Response {
	f.t.Helper()
	r := f.Do("GET", "/public/"+target, header...)
	got := strings.TrimSpace(fmt.Sprint(r.Status, " ", strings.Trim(r.Header.Get("ETag"), `"`), r.Header.Get("Location")))
	if got != want {
		f.t.Errorf("%s %q: %s, want %s\n%.200q", target, header, got, want, r.Body)
	}
	return r
}

func guarded(open bool, rules ...auth.Rule) func(*serve.Route) {
	return func(r *serve.Route) { r.Guard = auth.NewGuard(open, []auth.Scheme{forgeable{}}, rules) }
}

// forgeable is token, but the role "forged" is invalid.
type forgeable struct{}

func (forgeable) Identify(ctx context.Context, r *auth.Request) (*auth.Identity, error) {
	if slices.Contains(r.Header.Values("X-Role"), "forged") {
		return nil, &auth.Denied{Reason: "signature", Told: auth.InvalidToken}
	}
	return gatewaytest.RoleScheme{}.Identify(ctx, r)
}

// refusesPrefix is a policy server.
type refusesPrefix string

func (p refusesPrefix) Allow(_ context.Context, r *auth.Request, _ *auth.Identity) error {
	if strings.HasPrefix(r.Name, string(p)) {
		return &auth.Denied{Reason: "policy"}
	}
	return nil
}

func TestTheFirstRequestHookThatMatchesApplies(t *testing.T) {
	f := newHooked(t, hooks.Options{Request: onRequest{
		{Match: "old/*", Redirect: "'/new/' + key.substring(4)", Status: 308},
		{Match: "v/*", When: "'beta' in query", Rewrite: "'beta/' + key.substring(2)"},
		{Match: "v/*", Rewrite: "'stable/' + key.substring(2)"},
		{Match: "beta/*", Deny: true},
		{When: "key == 'broken' && query.none == ''", Deny: true},
		{When: "!key.contains('.')", IfMissing: "'index.html'"},
	}}, nil, "beta/a", "stable/a", "index.html", "there")
	for target, want := range map[string]string{
		"old/a": "308 /new/a", "v/a": "200 stable/a", "v/a?beta": "200 beta/a", "v/none": "404", "beta/a": "403",
		"there": "200 there", "route/1": "200 index.html", "none.png": "404", "route?versionId=v": "404", "broken": "500",
		"?prefix=beta/": "403", "beta/a?tagging": "403",
		"/beta/a": "403", "./beta//a": "403", "beta%5Ca": "403", "x/../beta/a": "400", "v/../beta/a": "400",
	} {
		f.gives(target, want)
	}
	for series, want := range map[string]uint64{
		`rookery_hooks_total{bucket="public",effect="rewrite"}`: 3, `rookery_hooks_total{bucket="public",effect="if_missing"}`: 1,
		`rookery_hooks_total{bucket="public",effect="deny"}`: 6, `rookery_denied_total{bucket="public",reason="hook"}`: 6,
		`rookery_hook_errors_total{bucket="public"}`: 1,
	} {
		if got := f.Metrics.GetOrCreateCounter(series).Get(); got != want {
			t.Errorf("%s is %d, want %d", series, got, want)
		}
	}
	f.gives("route", "304 index.html", "If-None-Match", `"index.html"`)
	f.gives("route", "206 index.html", "Range", "bytes=1-2")
}

func TestAccessRulesApplyToTheFinalName(t *testing.T) {
	ownFolder := auth.Claims{&auth.PathPattern{Segments: []auth.PathSegment{{Before: "users"}, {Claim: []string{"role"}}}, Below: true}}
	rules := hooks.Options{Request: onRequest{
		{Match: "me/*", Rewrite: "'users/' + claims.role + key.substring(2)"},
		{Match: "bobs/*", Rewrite: "'users/bob' + key.substring(4)"},
		{Match: "users/*", IfMissing: "'users/bob/a'"},
	}}
	for name, change := range map[string]func(*serve.Route){
		"paths in claims": guarded(false, ownFolder),
		"a policy server": guarded(false, refusesPrefix("users/bob/"), refusesPrefix("me/")),
		"a watermark": func(r *serve.Route) {
			guarded(false)(r)
			r.Originals = withholdsPrefix("users/bob/")
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHooked(t, rules, change, "users/ann/a", "users/bob/a")
			f.gives("me/a", "200 users/ann/a", "X-Role", "ann")
			f.gives("bobs/a", "403", "X-Role", "ann")
			f.gives("users/ann/none", "403", "X-Role", "ann")
			f.gives("me/a", "403")
			if slices.ContainsFunc(f.Node.ReadRequests(), func(r object.ReadRequest) bool { return r.Key.Name == "users/bob/a" }) {
				t.Error("the node was asked for a refused object")
			}
		})
	}
}

type withholdsPrefix string

func (p withholdsPrefix) Withholds(name string) bool             { return strings.HasPrefix(name, string(p)) }
func (withholdsPrefix) Allows(auth.Request, *auth.Identity) bool { return false }

func TestAFallbackRevealsNothing(t *testing.T) {
	f := newHooked(t, hooks.Options{Request: onRequest{
		{Match: "hidden", Deny: true}, {Match: "a/*", IfMissing: "'hidden'"}, {IfMissing: "'index.html'"},
	}}, guarded(true, refusesPrefix("closed/")), "index.html", "closed/there", "hidden")
	f.gives("closed/there", "403")
	f.gives("closed/none", "403")
	f.gives("a/none", "403")
	f.gives("none", "200 index.html")
	f.Node.Fail = func(r *object.ReadRequest) error {
		if r.Key.Name == "none" {
			return &object.OriginError{Status: 503}
		}
		return nil
	}
	f.gives("none", "503")
}

func TestHooksSeeOnlyVerifiedClaims(t *testing.T) {
	f := newHooked(t, hooks.Options{
		Request:  onRequest{{Match: "home", Redirect: "'/' + claims.role", Status: 302}, {Match: "open", Redirect: "'/'", Status: 302}},
		Response: onResponse{{Compute: map[string]string{"X-Who": "claims.role"}}},
	}, func(r *serve.Route) {
		guarded(false)(r)
		r.BearerChallenge = true
	}, "a")
	f.gives("home", "302 /ann", "X-Role", "ann").HasFields(t, "Cache-Control", "private")
	f.gives("a", "200 a", "X-Role", "ann").HasFields(t, "X-Who", "ann")
	for _, target := range []string{"home", "open", "a"} {
		f.gives(target, "401", "X-Role", "forged").HasFields(t, "X-Who", "")
		f.gives(target, "401")
	}
}

func TestSignedRequestsAreNotRewrittenButDenied(t *testing.T) {
	signer := auth.SignedURLKey{ID: "web", Secret: []byte(strings.Repeat("s", 32))}
	urls, err := auth.NewSignedURLs([]auth.SignedURLKey{signer}, time.Hour, func() time.Time { return gatewaytest.Clock })
	if err != nil {
		t.Fatal(err)
	}
	rules := hooks.Options{Request: onRequest{{Rewrite: "'other'"}, {Match: "secret", Deny: true}}}
	f := newHooked(t, rules, func(r *serve.Route) { r.Guard = auth.NewGuard(true, []auth.Scheme{urls}, nil) }, "a", "other", "secret")
	f.gives("secret", "200 other")
	for name, want := range map[string]string{"a": "200 a", "secret": "403"} {
		query, err := signer.Sign(&auth.URLToSign{Bucket: "public", Name: name, Expires: gatewaytest.Clock.Add(time.Minute)})
		if err != nil {
			t.Fatal(err)
		}
		f.gives(name+"?"+query, want)
		f.gives(name, "200 other", "Authorization", "AWS4-HMAC-SHA256 Credential=unchecked")
	}
}

func TestRedirectsKeepClientTextAsText(t *testing.T) {
	f := newHooked(t, hooks.Options{Request: onRequest{
		{Match: "old/*", Redirect: "'/' + key.substring(4) + '?from=old'", Status: 302},
		{Match: "next", Redirect: "query.to", Status: 302},
		{When: "key == ''", Redirect: "'https://example.test/'", Status: 301},
	}}, nil)
	for target, want := range map[string]string{
		"old/a%3Fb%23c%25%20%C3%A9": "302 /a%3Fb%23c%25%20%C3%A9?from=old", "old/a%0D%0AX:%20y": "302 /a%0D%0AX%3A%20y?from=old",
		"old/%5Cevil.test": "302 /%5Cevil.test?from=old", "old/%09/evil.test": "302 /%09/evil.test?from=old", "old//evil.test": "400",
		"next?to=https://evil.test": "302 https%3A//evil.test", "next?to=//evil.test": "400", "next?to=+//a": "302 %20//a",
		"next?to=": "500", "": "301 https://example.test/", "?list-type=2": "404",
	} {
		f.gives(target, want)
	}
}

func TestHooksOnAWebsite(t *testing.T) {
	f := newHooked(t, hooks.Options{Request: onRequest{
		{Match: "old/*", Redirect: "'/' + key.substring(4)", Status: 301},
		{Match: "latest/*", Rewrite: "'docs/' + key.substring(7)"},
		{Match: "draft/index.html", Deny: true},
		{When: "!key.contains('.')", IfMissing: "'index.html'"},
	}}, func(r *serve.Route) { r.IndexDocument, r.ErrorDocument = "index.html", "error.html" },
		"index.html", "docs/index.html", "draft/index.html", "error.html")
	for target, want := range map[string]string{
		"": "200 index.html", "docs/": "200 docs/index.html", "docs": "302 /public/docs/", "latest/": "200 docs/index.html",
		"old/a/": "301 /a/", "route/": "200 index.html", "route": "200 index.html", "draft": "200 index.html", "draft/": "403",
	} {
		f.gives(target, want)
	}
	f.gives("draft/index.html", "403").HasFields(t, "Content-Type", "text/plain", "X-Amz-Error-Code", "AccessDenied")
}

func TestAWebsiteLooksForFoldersOnlyThroughTheHooks(t *testing.T) {
	withIndex := func(r *serve.Route) { r.IndexDocument = "index.html" }
	objects := []string{"other/index.html", "site/docs/index.html", "site/about.html"}
	f := newHooked(t, hooks.Options{Request: onRequest{{Rewrite: "'site/' + key"}}}, withIndex, objects...)
	for target, want := range map[string]string{"other": "404", "other/": "404", "none": "404", "docs": "302 /public/docs/"} {
		f.gives(target, want)
	}
	f = newHooked(t, hooks.Options{Request: onRequest{
		{When: "!key.contains('.') && !key.endsWith('/')", Rewrite: "'site/' + key + '.html'"},
		{Rewrite: "'site/' + key"},
	}}, withIndex, objects...)
	for target, want := range map[string]string{"other": "404", "about": "200 site/about.html", "docs": "302 /public/docs/"} {
		f.gives(target, want)
	}
}

func TestHooksKeepTheCORSFields(t *testing.T) {
	f := newHooked(t, hooks.Options{Request: onRequest{
		{Match: "moved", Redirect: "'/'", Status: 302}, {Match: "denied", Deny: true}, {IfMissing: "'a'"},
	}}, func(r *serve.Route) {
		r.CORSOfS3 = func(_ context.Context, q object.CORSQuery, _ object.Key) []object.Field {
			return []object.Field{{Name: "Access-Control-Allow-Origin", Value: q.Origin}}
		}
	}, "a")
	for target, want := range map[string]string{"moved": "302 /", "denied": "403", "none": "200 a"} {
		f.gives(target, want, "Origin", "https://app.test").
			HasFields(t, "Access-Control-Allow-Origin", "https://app.test", "Vary", gatewaytest.CORSVary)
	}
}

func TestNoHookHidesATransform(t *testing.T) {
	h := mustHook(t, hooks.Options{Request: onRequest{
		{IfMissing: "'a'"},
		{When: "key.endsWith('.json')", Transform: "redact"},
		{Match: "hr/*", When: "claims.role != 'hr'", Transform: "blank"},
	}})
	for _, c := range []struct {
		name, role, want string
		may              bool
	}{{"a.json", "hr", "redact", true}, {"a.txt", "", "", false}, {"hr/a", "hr", "", true}, {"hr/a", "it", "blank", true}} {
		got, err := h.Transform(&auth.Request{Target: "/", Name: c.name}, &auth.Identity{Claims: map[string]any{"role": c.role}})
		if got != c.want || err != nil || h.MayTransform(c.name) != c.may {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
	if _, err := h.Transform(&auth.Request{Target: "/", Name: "hr/a"}, nil); err == nil {
		t.Error("a missing claim is no error")
	}
}

func TestAFallbackGetsItsOwnVariant(t *testing.T) {
	f := newHooked(t, hooks.Options{Request: onRequest{{IfMissing: "'a'"}}}, func(r *serve.Route) {
		r.Variants = gatewaytest.VariantsBy(func(x *serve.Exchange) {
			if x.Vary("Accept"); x.Op.Name == "none" {
				x.Variant.Description = "v"
			}
		})
	}, "a")
	f.gives("none", "200 a").HasFields(t, "Vary", "Accept")
}
