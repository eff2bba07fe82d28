package config

import (
	"strings"
	"testing"
)

func hookErrors(hooks string) string {
	_, _, err := parse("f", []byte("buckets:\n- name: b\n  s3: {bucket: o, "+
		"anonymous: true}\n  hooks:\n"+hooks+"\n  auth: {enabled: false}"+ttlLine), environment("E", "key +"), thisHost)
	if err == nil {
		return "accepted"
	}
	return strings.NewReplacer("f:", "", "buckets[0].hooks.", "").Replace(err.Error())
}

func TestAFaultInAnExpressionHasItsPositionInTheFile(t *testing.T) {
	const start = "    request:\n    - deny: true\n      when: "
	for expression, want := range map[string]string{
		`key == nope`:                             "7:20: request[0].when: undeclared reference to 'nope'",
		`"key == \"é\" && nope"`:                  "7:30: request[0].when: undeclared reference to 'nope'",
		`'key == ''a'' && nope'`:                  "7:30: request[0].when: undeclared reference to 'nope'",
		"|\n        key == 'a' &&\n         nope": "9:10: request[0].when: undeclared reference to 'nope'",
		">\n        key == 'a' &&\n        nope":  "9:9: request[0].when: undeclared reference to 'nope'",
		`true && status == 1`:                     "7:21: request[0].when: only response hooks have status",
		`${E}`:                                    "7:13: request[0].when: Syntax error",
	} {
		if got := hookErrors(start + expression); !strings.HasPrefix(got, want) {
			t.Errorf("%s\n got %s\nwant %s", expression, got, want)
		}
	}
}

func TestHooksThatAreRefused(t *testing.T) {
	for hooks, want := range map[string]string{
		`request: [{match: a}]`:                                       "want one of rewrite",
		`request: [{deny: false}]`:                                    "want one of rewrite",
		`request: [{deny: true, rewrite: key}]`:                       "want one of rewrite",
		`request: [{rewrite: key, status: 301}]`:                      "is only for redirect",
		`request: [{redirect: key, status: 404}]`:                     "want 301, 302",
		`request: [{deny: true, status: 302}]`:                        "want 403, 404 or 410",
		`request: [{rewrite: key, keep_query: true}]`:                 "is only for redirect",
		`request: [{redirect: key, status: 304}]`:                     "want 301, 302",
		`request: [{match: /a, deny: true}]`:                          "without the bucket's path",
		`request: [{rewrite: "1"}]`:                                   "want an expression of the type string, got int",
		`request: [{rewrite: claims.sub}]`:                            "the bucket accepts no tokens",
		`request: [{rewrite: content_type}]`:                          "only hooks with deny",
		"request: [{rewrite: key}]\n  auth: {s3: {enabled: true}}":    "never applies with auth.s3",
		`request: [{match: a, rewrite: key, hide: true}]`:             "is only for deny and transform",
		`request: [{deny: true, hide: true}]`:                         "needs a match and no when",
		`request: [{match: a, when: "true", deny: true, hide: true}]`: "needs a match and no when",
		`response: [{match: a}]`:                                      "want set, compute or remove",
		`response: [{set: {content-length: "1"}}]`:                    "cannot be changed",
		`response: [{compute: {ETag: key}}]`:                          "cannot be changed",
		`response: [{set: {"a b": c}}]`:                               "is not a header's name",
		`response: [{set: {A: "b\nc"}}]`:                              "line break",
		`response: [{set: {A: b}, compute: {a: key}}]`:                "sets a twice",
		`response: [{remove: [Vary]}]`:                                "cannot be changed",
		`response: [{remove: ["*"]}]`:                                 "covers headers",
		`response: [{remove: ["Cache-*"]}]`:                           "covers headers",
	} {
		if got := hookErrors("    " + hooks); !strings.Contains(got, want) {
			t.Errorf("%s\n got %s\nwant %s", hooks, got, want)
		}
	}
}
