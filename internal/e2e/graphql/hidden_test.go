package graphql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/web"
)

// withHooks is a bucket that ann may read, list and write, and that signs URLs.
func withHooks(hooks string) string {
	return `
  - name: photos
    s3: {S3, bucket: photos}
    events: true
    writes: true
    auth:
      enabled: true
      jwt: {algorithm: HS256, secret: SECRET, write_claims: [{claim: sub, operator: equals, value: ann}]}
      signed_urls: {keys: [{id: web, secret: url-SECRET}]}
    transforms: {redact: {url: "http://127.0.0.1:1/"}}
    graphql: {enabled: true, sign_urls: true}
    hooks: {request: [` + hooks + `]}`
}

func TestHiddenNamesAreInNoAnswer(t *testing.T) {
	w, ann := start(t, withHooks(`{match: "secret/*", transform: redact, hide: true}`)), token("ann")
	next := w.events(`subscription{changes(cursors:true){type key}}`, ann)
	expect(t, next(), "CURSOR")
	for _, key := range []string{"secret/1", "secret/2", "a", "t"} {
		w.Do("PUT", "/photos/"+key, web.Body("text"), ann).RequireStatus(200)
	}
	expect(t, next(), `"key":"a"`)
	var keys []string
	for after := ""; len(keys) == 0 || after != ""; {
		page := resultOf(w.query(fmt.Sprintf(`{objects(first:1, after:%q){nodes{key} next}}`, after), ann).RequireStatus(200)).Data.Objects
		keys, after = append(keys, page.Nodes[0].Key), page.Next
	}
	if !slices.Equal(keys, []string{"a", "t"}) {
		t.Errorf("the pages have %q", keys)
	}
	w.query(`{objects(delimiter:"/"){prefixes}}`, ann).RequireStatus(200).RequireInBody(`"prefixes":[]`)
}

func TestHooksSeeOnlyTheParametersThatNarrowASubscription(t *testing.T) {
	const narrowed = `query.?delimiter.hasValue() || query.?suffix.hasValue() || query.?prefix.orValue('') == 'open/'`
	w := start(t, withHooks(`{when: "action == 'list' && !(`+narrowed+`)", deny: true}`))
	for _, query := range []string{"delimiter=/", "prefix=open/", "suffix=.png"} {
		w.Do("POST", "/photos?graphql&"+query, web.Body(bodyOf("subscription{changes{key}}")), token("ann"),
			web.Header("Accept", "text/event-stream")).RequireStatus(403)
	}
	expect(t, w.events(`subscription{changes(prefix:"open/", cursors:true){type}}`, token("ann"))(), "CURSOR")
}

func TestURLTellsNoNameThatASignedReadIsDenied(t *testing.T) {
	const alias = `{match: "me/*", rewrite: "'users/ann' + key.substring(2)"}`
	w := start(t, withHooks(alias))
	w.putPicture("users/ann/a")
	for _, c := range []struct {
		hook     string
		isSigned bool
	}{
		{`{match: "others/*", deny: true}`, true},
		{`{match: "users/*", deny: true}`, false},
		{`{match: "users/*", when: "!('sub' in claims)", deny: true}`, false},
		{`{when: "!('authorization' in headers)", deny: true}`, false},
		{`{when: "'rk-key' in query", deny: true}`, false},
	} {
		w.buckets.Store(withHooks(strings.TrimSuffix(c.hook, "}") + ", hide: false}," + alias))
		w.Reload()
		switch u := w.urlOf("me/a", "", token("ann")); {
		case c.isSigned:
			w.Do("GET", u.RequestURI()).RequireStatus(200).RequireInBody("picture users/ann/a")
		case u.RequestURI() != "/photos/me/a":
			t.Errorf("%s: the URL is %s", c.hook, u)
		}
	}
}
