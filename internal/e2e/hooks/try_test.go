package hooks

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"rookery/internal/cli/try"
	"rookery/internal/testkit/web"
)

// compareWithTry checks that try predicts the node's answer to a request. with has what S3 has for it, and may have
// claims in place of the request's token.
func (w *world) compareWithTry(q request, with try.Request) *try.Report {
	w.T.Helper()
	u := web.URL(w.T, "http://"+w.Address+q.target)
	with.Method, with.URL, with.Header, with.Address = q.method, *u, web.Fields(q.fields...), netip.MustParseAddr("127.0.0.1")
	with.AccessKey, with.Status, with.Size = q.accessKey, cmp.Or(with.Status, 200), int64(cmp.Or(len(q.body), 1000))
	if with.Claims != nil {
		with.Header.Del("Authorization")
	}
	report, err := try.Run(w.T.Context(), w.Node.Config(), with)
	if err != nil {
		w.T.Fatalf("%s: %v", q.target, err)
	}
	got := w.do(q).StatusIs(report.Status).HeaderIs("Vary", strings.Join(report.Vary, ", "))
	var fields []string
	for _, f := range report.Header {
		fields = append(fields, f.Name, f.Value)
	}
	for _, name := range []string{"Location", "Cache-Control", "X-Special", "Content-Disposition", "Content-Security-Policy"} {
		got.HeaderIs(name, strings.Join(web.Fields(fields...).Values(name), ", "))
	}
	if report.Private != strings.Contains(got.Field("Cache-Control"), "private") {
		w.T.Errorf("%s: private is %t for %v", got.Asked(), report.Private, got.Header)
	}
	if name, isText := strings.CutSuffix(strings.ReplaceAll(got.Text(), "####", "1970"), " 1970"); isText {
		if isRedacted := strings.HasSuffix(got.Text(), "#"); name != report.FinalKey || isRedacted != (report.Transform != "") {
			w.T.Errorf("%s: the node gives %q, try %+v", got.Asked(), got.Text(), report)
		}
	}
	return report
}

func TestTryAgreesWithANode(t *testing.T) {
	for _, d := range distinctions() {
		t.Run(d.name, func(t *testing.T) {
			w := startByClient(t, d.condition)
			for i, effect := range effects {
				with := try.Request{Object: web.Fields(kind, "text/plain", "Cache-Control", "public, max-age=600")}
				if effect == "fallback" {
					with.Status = 404
				}
				hook := "hooks.request[" + string(rune('0'+i)) + "]"
				if effect == "set" {
					hook = "hooks.response[0]"
				}
				for isSpecial, fields := range map[bool][]string{true: d.special, false: d.other} {
					report := w.compareWithTry(request{method: "GET", target: "/b/" + effect + "/a", fields: fields}, with)
					if slices.ContainsFunc(report.Hooks, func(h try.Hook) bool { return h.Key == hook }) != isSpecial {
						t.Errorf("%s, special is %t: %+v", effect, isSpecial, report.Hooks)
					}
				}
			}
		})
	}
}

func TestTryAgreesAboutTheRecipes(t *testing.T) {
	get := func(target string, fields ...string) request {
		return request{method: "GET", target: target, fields: fields}
	}
	ann := []string{"Authorization", "Bearer " + token("sub", "ann")}
	asAnn := try.Request{Claims: map[string]any{"sub": "ann"}}

	w := start(t, recipe(t, "A single-page application"))
	w.put("acme-app/index.html", "text/html", "index.html 1970")
	for target, status := range map[string]int{
		"/": 200, "/settings": 404, "/settings/": 404, "/a.js": 404, "/old/a%20b": 404, "/old//a": 404,
	} {
		w.compareWithTry(get(target), try.Request{Status: status})
	}

	w = start(t, recipe(t, "A prefix for each user"))
	w.put("acme-home/users/ann/a", "text/plain", "users/ann/a 1970")
	for _, target := range []string{"/home/me/a", "/home/users/ann/a", "/home/users/bob/a", "/home/me/../a", "/nowhere/a"} {
		w.compareWithTry(get(target, ann...), asAnn)
		w.compareWithTry(get(target), try.Request{})
	}

	w = start(t, recipe(t, "Restrict uploads"))
	for _, q := range []request{
		upload("PUT", "a.png", "pixels", kind, "image/png"), upload("PUT", "a.png", "page", kind, "text/html"),
		upload("PUT", "a.txt", "pixels", kind, "image/png"), upload("POST", "a.png?uploads", "", kind, "text/html"),
		upload("PUT", "a.png?partNumber=1&uploadId=7", "pixels"), upload("DELETE", "a.txt", ""),
	} {
		if report := w.compareWithTry(q, try.Request{}); (len(report.Hooks) > 0) != (report.Status == 403) {
			t.Errorf("%s %s: %+v", q.method, q.target, report)
		}
	}
}
