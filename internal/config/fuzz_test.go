package config

import (
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

func encodeKey(key []byte) string { return base64.StdEncoding.EncodeToString(key) }

// FuzzParse checks that Parse never panics, that errors have a position, and that the effective
// configuration of an accepted file gives the same one again.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		"", smallest, everything, oldFile, "a: &a [*a]", "a: &a\n  b: *a",
		"? a\n: b", "- - -", "a: |\n  b", "a: >-\n b\n", "%YAML 1.2\n---\n",
		"node: {name: \"${A:-x}\"}", "\ufeffnode:\r\n  name: n\r\n", "[[[[", "{{{{", "!!", "&", "*", "a:\t1", "<<: *x", "'", "\"\\x", "# c",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, _, err := parse("f", []byte(text), everythingEnvironment(), thisHost)
		if err != nil {
			checkPositions(t, err)
			return
		}
		again, _, err := parse("f", []byte(unmasked(t, c)), environment(), thisHost)
		if err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("%v\ngot  %+v\nwant %+v\n%s", err, again, c, c.Effective())
		}
	})
}

// FuzzOld checks that the translation of an old file is always YAML, and that errors have the old file's
// positions.
func FuzzOld(f *testing.F) {
	files, err := filepath.Glob("testdata/old/*.yaml")
	if err != nil {
		f.Fatal(err)
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text))
	}
	f.Add(simpleOld + "node: {\"a: b\\n# c\": [{x: \"\\u2028\\x07\"}, [1, {y: 2}]]}")
	f.Fuzz(func(t *testing.T, text string) {
		d := &document{findings: findings{file: "f"}, getenv: everythingEnvironment(), hostname: thisHost}
		root := d.open([]byte(text))
		if root == nil || len(d.errors) > 0 {
			return
		}
		done := d.translate(root, d.checkRedis)
		next := &document{findings: findings{file: "new"}, getenv: d.getenv}
		if next.open(done.Text); len(next.errors) > 0 {
			t.Errorf("%v\n%s", next.errors, done.Text)
		}
		_, _, err := (&document{findings: findings{file: "f"}, getenv: d.getenv, hostname: thisHost, old: true}).parse([]byte(text))
		if err != nil {
			checkPositions(t, err)
		}
	})
}

func checkPositions(t *testing.T, err error) {
	t.Helper()
	var all Errors
	if !errors.As(err, &all) || len(all) == 0 {
		t.Fatalf("not Errors: %v", err)
	}
	for _, one := range all {
		if one.Line < 1 || one.Column < 1 || one.Message == "" {
			t.Errorf("no position or no message: %+v", one)
		}
	}
}
