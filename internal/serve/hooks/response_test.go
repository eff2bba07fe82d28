package hooks_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

type byName = map[string]string

func (f hooked) addFields(name string, fields ...string) {
	info := &f.Node.Held[gatewaytest.Key(name)].Result.Info
	for i := 0; i < len(fields); i += 2 {
		info.Header = append(info.Header, object.Field{Name: fields[i], Value: fields[i+1]})
	}
}

func TestResponseHooksApplyToEveryResponse(t *testing.T) {
	f := newHooked(t, hooks.Options{
		Request: onRequest{{Match: "moved", Redirect: "'/'", Status: 302}, {Match: "denied", Deny: true}},
		Response: onResponse{
			{Set: byName{"X-All": "1", "X-Twice": "first", "X-Gone": "1"}, Remove: []string{"x-amz-meta-*"}},
			{Set: byName{"x-twice": "second"}, Remove: []string{"X-GONE"}, Compute: byName{"X-Status": "string(status)"}},
			{Match: "a", Set: byName{"Content-Type": "a/b"}, Compute: byName{"X-Owner": "object['x-amz-meta-owner']"}},
			{Match: "none", When: "object.etag != ''", Set: byName{"X-Gone": "2"}},
			{Match: "broken", Compute: byName{"X-Gone": "query.none"}},
		},
	}, nil, "a", "broken")
	f.addFields("a", "X-Amz-Meta-Owner", "ann")
	for range 2 { // the second time with the prepared lines
		for status, r := range map[string]gatewaytest.Response{
			"200": f.gives("a", "200 a"), "206": f.gives("a", "206 a", "Range", "bytes=0-1"),
			"304": f.gives("a", "304 a", "If-None-Match", `"a"`), "412": f.gives("a", "412", "If-Match", `"b"`),
			"404": f.gives("none", "404"), "403": f.gives("denied", "403"), "302": f.gives("moved", "302 /"),
			"500": f.gives("broken", "500"),
		} {
			r.HasFields(t, "X-All", "1", "X-Twice", "second", "X-Gone", "", "X-Amz-Meta-Owner", "", "X-Status", status)
		}
	}
	f.Do("OPTIONS", "/public/a", "Origin", "https://app.test").HasFields(t, "X-All", "1")
	f.Do("HEAD", "/public/a").HasFields(t, "Content-Type", "a/b", "X-Owner", "ann", "Content-Length", "10")
	if err := f.Core.SetPolicy(serve.Policy{Routes: []serve.Route{{Bucket: "public"}}}); err != nil {
		t.Fatal(err)
	}
	f.gives("a", "200 a").HasFields(t, "X-All", "", "X-Amz-Meta-Owner", "ann", "Content-Type", "text/plain")
}

func TestComputedHeadersKeepClientTextAsText(t *testing.T) {
	f := newHooked(t, hooks.Options{Response: onResponse{{Compute: byName{"X-Name": `'n="' + query.n + '"'`}}}}, nil, "a")
	f.gives("a?n=%22%5C%0D%0AX-Evil:+%C3%A9%00", "200 a").HasFields(t, "X-Name", `n="%22%5C%0D%0AX-Evil: %C3%A9%00"`, "X-Evil", "")
}

func TestVaryAndPrivateFollowFromTheExpressions(t *testing.T) {
	f := newHooked(t, hooks.Options{
		Request: onRequest{
			{Match: "lang/*", When: "'x-first' in headers", Rewrite: "'a'"},
			{Match: "lang/*", When: "headers[?'accept-language'].orValue('') == 'de'", Rewrite: "'a'"},
			{Match: "near/*", When: "address == '192.0.2.1'", Deny: true},
			{Match: "alias", Rewrite: "'redacted'"},
			{Match: "redacted", When: "'x-strict' in headers", Transform: "redact"},
			{When: "content_length > 5 && claims.role != 'admin'", Deny: true},
		},
		Response: onResponse{
			{Match: "themed", When: "'x-theme' in headers", Set: byName{"X-A": "1"}},
			{Match: "personal", When: "'role' in claims", Set: byName{"X-A": "1"}},
		},
	}, nil, "a", "lang/a", "near/a", "themed", "personal", "redacted")
	for _, name := range []string{"a", "near/a", "personal"} {
		f.addFields(name, "Cache-Control", "public")
	}
	f.gives("a", "200 a").HasFields(t, "Vary", "", "Cache-Control", "public")
	f.gives("lang/a", "200 lang/a").HasFields(t, "Vary", "X-First, Accept-Language")
	f.gives("lang/a", "200 a", "X-First", "1").HasFields(t, "Vary", "X-First, Accept-Language")
	f.gives("lang/none", "404").HasFields(t, "Vary", "X-First, Accept-Language")
	f.gives("alias", "200 redacted").HasFields(t, "Vary", "X-Strict")
	f.gives("themed", "304 themed", "If-None-Match", "*").HasFields(t, "Vary", "X-Theme")
	f.gives("near/a", "200 near/a").HasFields(t, "Cache-Control", "private")
	f.gives("personal", "200 personal").HasFields(t, "Cache-Control", "private")
}

func TestHooksCannotMakeAPrivateResponseCacheable(t *testing.T) {
	const shared = "public, s-maxage=9, max-age=60"
	caching := byName{
		"Cache-Control": shared, "CDN-Cache-Control": shared, "Surrogate-Control": shared, "Expires": "1", "X-Accel-Expires": "1",
	}
	f := newHooked(t, hooks.Options{Response: onResponse{
		{Match: "set*", Set: caching},
		{Match: "computed", Compute: byName{"cache-control": "'public, max-age=60'"}},
		{Match: "removed", Remove: []string{"Cache-Control"}},
	}}, guarded(true), "set", "set-own", "computed", "removed")
	f.addFields("set-own", "Cache-Control", "private")
	f.gives("set", "200 set").HasFields(t, "Cache-Control", shared, "Surrogate-Control", shared)
	for _, r := range []gatewaytest.Response{
		f.gives("set", "200 set", "X-Role", "ann"),
		f.gives("set", "403", "X-Role", "forged"), f.gives("set-own", "200 set-own"), f.gives("computed", "200 computed", "X-Role", "ann"),
	} {
		r.HasFields(t, "Cache-Control", "private, max-age=60", "CDN-Cache-Control", "", "Surrogate-Control", "",
			"Expires", "", "X-Accel-Expires", "")
	}
	f.gives("set", "200 set", "Authorization", "Bearer a").HasFields(t, "Cache-Control", "private, max-age=60",
		"CDN-Cache-Control", "private", "Surrogate-Control", "", "Expires", "", "X-Accel-Expires", "")
	f.gives("removed", "200 removed", "X-Role", "ann").HasFields(t, "Cache-Control", "private")
}

// withTwoHooks gives the bucket a request hook with that condition, and a fixed response hook.
func withTwoHooks(t testing.TB, match, when string) func(*serve.Policy) {
	return func(p *serve.Policy) {
		p.Routes[0].Hooks = mustHook(t, hooks.Options{
			Request:  onRequest{{Match: match, When: when, Deny: true}},
			Response: onResponse{{Set: byName{"Strict-Transport-Security": "max-age=31536000"}, Remove: []string{"x-amz-meta-*"}}},
		})
	}
}

func TestHooksAllocateOnlyForTheVariablesThatTheyRead(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("the race detector allocates too")
	}
	for match, most := range map[string]float64{"other/*": 2, "*": 3} {
		if n := testing.AllocsPerRun(500, gatewaytest.Hits(t, 4<<10, "", withTwoHooks(t, match, "key.endsWith('.bak')"))); n > most {
			t.Errorf("match %s: %v allocations, want at most %v", match, n, most)
		}
	}
}

func BenchmarkHitFrontWithHooks(b *testing.B) {
	once := gatewaytest.Hits(b, 4<<10, "", withTwoHooks(b, "", "key.endsWith('.bak')"))
	b.ReportAllocs()
	for b.Loop() {
		once()
	}
}
