package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestDisks(t *testing.T) {
	for disks, want := range map[string]string{
		"[{path: /a, size: 1TiB}, {path: /b, size: 1GiB}]": "",
		"[{path: /a}]":             "disks[0].size",
		"[{size: 1GiB}]":           "disks[0].path",
		"[{path: /a, size: 1MiB}]": "512MiB",
		"[{path: /a, size: 1GiB}, {path: /a/, size: 1GiB}]": "twice",
		"[{path: /a, size: 16TiB}]":                         "raise it to 16778MiB",
	} {
		text := "cache: {disks: " + disks + "}" + oneBucket
		_, warnings, err := Parse("test", []byte(text), func(string) (string, bool) { return "", false })
		if got := fmt.Sprint(err, warnings); !strings.Contains(got, want) || want == "" && (err != nil || len(warnings) > 0) {
			t.Errorf("%s: %s, want %q", disks, got, want)
		}
	}
}
