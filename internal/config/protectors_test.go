package config

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

func TestAnOpenBucketWithoutRulesMustShowNoProtectedKey(t *testing.T) {
	marks := func(rule string) string {
		return "images: {enabled: true, watermarks: [{" + rule + ", marks: [{type: text, text: x, position: center}]}]}"
	}
	enforces := func(rule string) string {
		return `transforms: {r: {url: "http://h/"}}, hooks: {request: [{` + rule + `, transform: r}]}`
	}
	for _, c := range []struct {
		rules, prefix string // the rules are below site/
		isRefused     bool
	}{
		{marks(`match: "paid/*"`), "site/free/", false},
		{marks(`match: "paid/*"`), "site/pa/", false},
		{marks(`match: "paid/a.png"`), "site/paid/old/", false},
		{marks(`glob: ["*.png", "paid/*", "a?b/*/*"]`), "site/paid/old/", false},
		{marks(`glob: "a?b/*"`), "site/a/b/", false},
		{enforces(`match: "paid/*"`), "site/free/", false},
		{marks(`match: "paid/*"`), "site/", true},
		{marks(`match: "paid/*"`), "site/paid/", true},
		{marks(`match: "paid/*"`), "site/paid/old/", true},
		{marks(`match: "paid/old/a.png"`), "site/paid/", true},
		{marks(`match: "pa*"`), "site/paid/", true},
		{marks(`match: "*.png"`), "site/free/", true},
		{marks(`glob: ["other/*", "**/*.png"]`), "site/free/old/", true},
		{marks(`glob: "p??d/*/*"`), "site/paid/old/", true},
		{enforces(`match: "paid/*"`), "site/paid/", true},
		{enforces(`when: "key.endsWith('.txt')"`), "site/free/", true},
	} {
		text := fmt.Sprintf(`buckets: [{name: a, s3: {bucket: s, prefix: site/}, %s},
  {name: b, s3: {bucket: s, prefix: %s}, auth: {enabled: false}}]`, testkit.Stated(c.rules), c.prefix)
		_, warnings, err := parse("f", []byte(text+ttlLine), environment(), thisHost)
		all := fmt.Sprint(err, warnings)
		if (err != nil) != c.isRefused || strings.Contains(all, "gives them to everybody") != c.isRefused ||
			!c.isRefused && (strings.Contains(all, "403") || strings.Contains(all, "watermarks")) {
			t.Errorf("%s: %s", text, all)
		}
	}
}

func TestWarningOfKeysThatGet403(t *testing.T) {
	bucket := func(name, more, match string) string {
		return fmt.Sprintf(`{name: %s, auth: {enabled: false}, s3: {bucket: s%s, images: {enabled: true,
  watermarks: [{match: "%s", marks: [{type: text, text: x, position: center}]}]}}`, name, more, match)
	}
	for second, want := range map[string]bool{
		bucket("b", ", prefix: paid/}", "paid/*"):                       true,
		bucket("b", "}", "press/*"):                                     true,
		bucket("b", "}", "paid/*"):                                      false,
		bucket("b", ", prefix: paid/}", "*"):                            false,
		bucket("b", ", prefix: free/}", "paid/*"):                       false,
		bucket("b", ", endpoint: 'http://s3.test'}", "press/*"):         false,
		bucket("b", "}, ip_filter: {allowlist: [192.0.2.0/24]}", "x/*"): false,
	} {
		text := "buckets: [" + bucket("a", "}", "paid/*") + ", " + second + "]\n" + noProxies
		_, warnings, err := parse("f", []byte(text+ttlLine), environment(), thisHost)
		if err != nil || strings.Contains(fmt.Sprint(warnings), `"b" answers 403 for the keys at S3 that "a" marks`) != want {
			t.Errorf("%s: %v, %v", second, err, warnings)
		}
	}
}
