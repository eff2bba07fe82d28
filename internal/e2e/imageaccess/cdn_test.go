package imageaccess

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestResponsesToAuthorizationAreHiddenFromCDNs(t *testing.T) {
	const field = "Cdn-Cache-Control"
	w := start(t, privateBucket("private", "allow: any")+bucket("public", "allow: any")+
		privateBucket("trusting", "allow: any")+"\n    trust_cdn: true\n")
	expect := func(r web.Response, want string) {
		t.Helper()
		if got := r.Header.Values(field); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %s %q, want %q", r.Asked(), field, got, want)
		}
	}
	for name, c := range map[string]struct{ control, own, want string }{
		"plain":         {"max-age=60", "", "private"},
		"for-cdns":      {"max-age=60", "max-age=600", "private"},
		"public":        {"public, max-age=60", "", "private"},
		"public-to-cdn": {"max-age=60", "public,max-age=600", "private"},
	} {
		for _, in := range []string{"private/", "public/", "trusting/"} {
			w.put(in+name, "text/plain", []byte("text"), func(m *s3test.Meta) {
				m.Header.Set("Cache-Control", c.control)
				if c.own != "" {
					m.Header.Set(field, c.own)
				}
			})
		}
		for range 3 { // hits from memory share prepared lines
			for _, who := range []web.Option{token("sub", "ann"), signedBy("DEFAULT")} {
				expect(w.Get("/private/"+name, who).RequireStatus(200).HeaderIs("Cache-Control", c.control), c.want)
				expect(w.Do(http.MethodHead, "/private/"+name, who).RequireStatus(200), c.want)
				expect(w.Get("/private/"+name, web.Header("Range", "bytes=1-"), who).RequireStatus(206), c.want)
				expect(w.Get("/public/"+name, who).RequireStatus(200), c.want)
				expect(w.Get("/public/"+name).RequireStatus(200), c.own)
				expect(w.Get("/trusting/"+name, who).RequireStatus(200), c.own)
			}
		}
	}
	expect(w.Get("/private/for-cdns", web.Header("If-None-Match", "*"), token("sub", "ann")).RequireStatus(304), "private")
	expect(w.Get("/private/missing", token("sub", "ann")).RequireStatus(404), "private")
	expect(w.Get("/private?list-type=2", signedBy("DEFAULT")).RequireStatus(200), "private")
	expect(w.Get("/", signedBy("DEFAULT")).RequireStatus(200), "private")
	expect(w.Get("/").RequireStatus(200), "")
}
