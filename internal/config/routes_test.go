package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestObjectsHiddenByProbesGiveAWarning(t *testing.T) {
	for _, c := range []struct {
		server, prefix string
		warned         bool
	}{
		{"{}", "/", true},
		{"{probes: /-/}", "/", false},
		{"{probes: /}", "/", false},
		{"{}", "/b", false},
	} {
		text := "server: " + c.server + "\nbuckets:\n- {name: b, path_prefix: " + c.prefix + ", name_in_path: true, s3: {bucket: b}}"
		d := &document{findings: findings{file: "f"}, getenv: environment(), hostname: thisHost}
		root := d.open([]byte(text))
		read := readConfig(root)
		sections := root.list("buckets")
		warnHidden(root.section("server"), sections, read)
		_, warnings := d.sorted()
		got := fmt.Sprint(warnings)
		if strings.Contains(got, "f:3:26: buckets[0].path_prefix: the probes hide its objects health and ready") != c.warned ||
			!c.warned && len(warnings) > 0 {
			t.Errorf("%s at %s: %s", c.server, c.prefix, got)
		}
	}
}

func TestObjectsHiddenByTheBucketsNameGiveAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"path_prefix: /": "[f:2:10: buckets[0].name: " +
			"/b/x is the object x, not b/x: say name_in_path: false for the latter, or true to keep it so]",
		"path_prefix: /, name_in_path: true":  "[]",
		"path_prefix: /, name_in_path: false": "[]",
		"path_prefix: /a":                     "[]",
	} {
		_, warnings, err := parse("f",
			[]byte("buckets:\n- {name: b, "+text+", s3: {bucket: b}, "+
				"auth: {enabled: false}}\nserver: {probes: /-/}"+ttlLine), environment(), thisHost)
		if got := fmt.Sprint(warnings); err != nil || got != want {
			t.Errorf("%s: %v\ngot  %s\nwant %s", text, err, got, want)
		}
	}
}

// A bucket's name identifies its objects even if no path has it.
func TestBucketsWithoutTheirNamesInPaths(t *testing.T) {
	const text = "buckets:\n- {name: a, path_prefix: /b, s3: {bucket: o}, auth: {enabled: false}}\n- {name: %s, " +
		"path_prefix: /x, name_in_path: %t, s3: {bucket: o}, auth: {enabled: false}}" + ttlLine
	for _, c := range []struct {
		name   string
		inPath bool
		err    string
	}{
		{"b", false, ""},
		{"b", true, "f:3:10: buckets[1]: name b also selects buckets[0] (path_prefix /b"},
		{"a", false, "f:3:10: buckets[1]: name a also selects buckets[0] (name a"},
	} {
		_, _, err := parse("f", fmt.Appendf(nil, text, c.name, c.inPath), environment(), thisHost)
		if (err == nil) != (c.err == "") || err != nil && !strings.HasPrefix(err.Error(), c.err) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
