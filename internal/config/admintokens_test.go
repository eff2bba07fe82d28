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
