package config

import (
	"strings"
	"testing"
)

func TestAdminTokensAreNeverWiderThanWritten(t *testing.T) {
	for tokens, want := range map[string]string{
		"{name: a, token: t, actions: [view], buckets: []}":                          "want at least one",
		"{name: a, token: t, actions: [view], buckets: null}":                        "want at least one",
		"{name: a, token: t, actions: []}":                                           "actions",
		"{name: a, token: t}":                                                        "actions",
		"{name: a, actions: [view]}":                                                 "token",
		"{name: a, token: t, actions: [drain]}":                                      "want view, purge or warm",
		"{name: a, token: all, actions: [view]}":                                     "a token of its own",
		"{name: a, token: t, actions: [view]}, {name: b, token: t, actions: [warm]}": "a token of its own",
		"{name: a, token: t, actions: [view]}, {name: a, token: u, actions: [warm]}": "given twice",
	} {
		_, _, err := Parse("c.yaml", []byte("node: {name: n}\nadmin: {token: all, tokens: ["+tokens+"]}"+oneBucket), environment())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", tokens, err, want)
		}
	}
}

func TestOnlyTheSameEntryKeepsItsToken(t *testing.T) {
	before := Admin{Tokens: []AdminToken{{Name: "ci", Token: "old", TokenFile: "/ci"}}}
	unusable := AdminToken{Name: "ci", TokenFile: "/ci", File: TokenFileUnusable}
	for name, c := range map[string]struct {
		tokens []AdminToken
		want   Secret
	}{
		"the same entry":           {[]AdminToken{unusable}, "old"},
		"a missing file":           {[]AdminToken{{Name: "ci", TokenFile: "/ci", File: TokenFileMissing}}, ""},
		"another file":             {[]AdminToken{{Name: "ci", TokenFile: "/new", File: TokenFileUnusable}}, ""},
		"another name":             {[]AdminToken{{Name: "ops", TokenFile: "/ci", File: TokenFileUnusable}}, ""},
		"another entry has it now": {[]AdminToken{unusable, {Name: "ops", Token: "old"}}, ""},
	} {
		now := Admin{Token: "all", Tokens: c.tokens}
		if now.KeepTokens(&before); now.Tokens[0].Token != c.want {
			t.Errorf("%s: got the token %q, want %q", name, string(now.Tokens[0].Token), string(c.want))
		}
	}
}
