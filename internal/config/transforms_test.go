package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
)

func TestTransformsAreReadAndTheirURLsAreNotPrinted(t *testing.T) {
	const url = "https://u:hidden@redact/x?key=hidden"
	c := mustParse(t, `buckets: [{name: b, s3: {bucket: o}, transforms: {r: {url: "`+url+`", params: {lang: [en, "$${x}"]}}},
  auth: {enabled: false}}]`+ttlLine, environment())
	want := map[string]Transform{"r": {
		URL: url, Version: "1", Params: map[string][]string{"lang": {"en", "${x}"}},
		MaxInput: 64 * mib, MaxOutput: 64 * mib, Timeout: 30 * time.Second, MaxConcurrent: 8,
	}}
	printed := string(c.Effective())
	if strings.Contains(printed+fmt.Sprintf("%+v", c.Buckets), "hidden") {
		t.Errorf("the URL is in\n%s", printed)
	}
	again := mustParse(t, strings.Replace(printed, `"***"`, url, 1), environment())
	for _, got := range []*Config{c, again} {
		if !reflect.DeepEqual(got.Buckets[0].Transforms, want) {
			t.Errorf("got %+v", got.Buckets[0].Transforms)
		}
	}
}

func TestTransformsThatAreRefused(t *testing.T) {
	with := func(keys string) string { return `transforms: {r: {url: "http://h/", ` + keys + "}}" }
	for keys, want := range map[string]string{
		`transforms: {r: {}}`:                      "r.url: is missing",
		`transforms: {r: {url: "ftp://hidden/"}}`:  "want an http or https URL",
		`transforms: {"a;b": {url: "http://h/"}}`:  "want 1 to 63 letters",
		`hooks: {request: [{transform: unknown}]}`: `none with the name "unknown"`,
		with("max_output: 1GiB"):                   "is above derive.memory",
		with("params: {lang: []}"):                 "want at least one value",
		with("params: {versionId: [a]}"):           "another meaning",
		with("params: {tagging: [a]}"):             "another meaning",
		with("params: {transform: [a]}"):           "another meaning",
		with("retries: 1"):                         "retries",
	} {
		_, _, err := parse("f", []byte("buckets: [{name: b, s3: {bucket: o}, "+keys+"}]"), environment(), thisHost)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
}

func TestHooksThatTransformOrDenyAreAccessRules(t *testing.T) {
	enforces := func(url string) string {
		return `transforms: {r: {url: "` + url + `"}}, hooks: {request: [{transform: r}]}`
	}
	const denies = "hooks: {request: [{match: a, deny: true}]}"
	file := func(first, second string) string {
		return tokensWithCondition + "buckets: [{name: b, s3: {bucket: data}, " + testkit.Stated(first) + "}, " +
			"{" + testkit.Stated(second) + "}]" + ttlLine
	}
	const same = "name: c, s3: {bucket: data}"
	for text, want := range map[string]string{
		file(enforces("http://h/"), same):                             "without the other's enforced transforms",
		file(enforces("http://h/"), same+", auth: {enabled: true}"):   "with different auth, hooks.request",
		file(enforces("http://h/"), same+", "+enforces("http://h2/")): "with different hooks.request",
		file(denies, same): "with different hooks.request",
	} {
		_, warnings, err := parse("f", []byte(text), environment(), thisHost)
		if !strings.Contains(fmt.Sprint(err, warnings), want) || (err == nil) != strings.HasPrefix(want, "with different") {
			t.Errorf("%s: %v, %v, want %s", text, err, warnings, want)
		}
	}
	mustParse(t, file(enforces("http://h/"), same+", "+enforces("http://h/")), environment())
	for _, keys := range []string{enforces("http://h/"), denies} {
		if c := mustParse(t, file(keys, `name: "*", auth: {enabled: true}`), environment()); !c.Views().Hides("data") {
			t.Errorf(`the bucket "*" bypasses %s`, keys)
		}
	}
}
