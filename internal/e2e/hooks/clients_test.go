package hooks

import (
	"strings"
	"testing"

	"rookery/internal/testkit/imagetest"
)

// byClient has buckets whose answers depend on who asks.
const byClient = `
jwt: {enabled: true, algorithm: HS256, secret: "${JWT_SECRET}", token_sources: [{type: cookie, name: session}, {type: bearer}]}
buckets:
  - name: b
    s3: {bucket: b, region: eu-central-1}
    auth: {enabled: true, public: true}
    transforms:
      redact: {url: "http://redact:8000/", version: "1"}
    hooks:
      request:
        - {match: "rewrite/*", when: &special "SPECIAL", rewrite: "'special'"}
        - {match: "redirect/*", when: *special, redirect: "'/b/special'", status: 301}
        - {match: "deny/*", when: *special, deny: true}
        - {match: "fallback/*", when: *special, if_missing: "'special'"}
        - {match: "transform/*", when: *special, transform: redact, hide: false}
      response:
        - {match: "set/*", when: *special, set: {X-Special: "yes"}}
        - {set: {Cache-Control: "public, max-age=600"}}
  - name: media
    s3: {bucket: media, region: eu-central-1}
    auth: {enabled: true, public: true}
    compress: {enabled: true, min_size: 1}
    images:
      enabled: true
      allow: any
      watermarks:
        - match: "paid/*"
          marks: [{type: text, text: SHOP, position: center, opacity: 1, font_size: 12}]
          original_claims: [{claim: plan, operator: equals, value: paid}]
`

// distinction is a way in which a hook tells two clients apart.
type distinction struct {
	name, condition string
	special, other  []string // the header fields of a client that meets the condition, and of one that does not
	isShared        bool     // a cache may store the answers
}

func distinctions() []distinction {
	const paid = "claims.?plan.orValue('') == 'paid'"
	return []distinction{
		{"header", "'x-beta' in headers", []string{"X-Beta", "1"}, nil, true},
		{"cookie", "headers[?'cookie'].orValue('').contains('beta=1')", []string{"Cookie", "beta=1"}, []string{"Cookie", "beta=0"}, true},
		{"claim in a cookie", paid, []string{"Cookie", "session=" + token("plan", "paid")}, nil, false},
		{
			"claim", paid,
			[]string{"Authorization", "Bearer " + token("plan", "paid")},
			[]string{"Authorization", "Bearer " + token("plan", "free")},
			false,
		},
		{
			"address", "cidr('192.0.2.0/24').containsIP(address)",
			[]string{"X-Forwarded-For", "192.0.2.1"},
			[]string{"X-Forwarded-For", "198.51.100.1"},
			false,
		},
	}
}

// effects are the folders of the bucket b.
var effects = []string{"rewrite", "redirect", "deny", "fallback", "transform", "set"}

// startByClient starts a node with byClient. Each object is marked public, which hooks must overrule.
func startByClient(t *testing.T, condition string) *world {
	t.Helper()
	w := start(t, strings.Replace(byClient, "SPECIAL", condition, 1))
	for _, name := range []string{"special", "rewrite/a", "redirect/a", "deny/a", "transform/a", "set/a"} {
		w.put("b/"+name, "text/plain", name+" 1970", "Cache-Control", "public, max-age=600")
	}
	photo := string(imagetest.PNG(imagetest.Solid(64, 48, imagetest.Blue)))
	w.put("media/a.png", "image/png", photo, "Cache-Control", "public, max-age=600")
	w.put("media/paid/a.png", "image/png", photo, "Cache-Control", "public, max-age=600")
	w.put("media/a.txt", "text/plain", strings.Repeat("text ", 200), "Cache-Control", "public, max-age=600")
	return w
}
