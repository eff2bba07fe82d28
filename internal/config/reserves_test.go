package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestReservesAreChecked(t *testing.T) {
	const file = `
node: {data_dir: d}
cache: {disk: 512MiB, ttl: 1h}
buckets:
  - {name: a, s3: {bucket: a, region: r, anonymous: true}, auth: {enabled: false}, cache: {reserves: [{match: "*", size: 100MiB}]}}
  - {name: b, s3: {bucket: b, region: r, anonymous: true}, auth: {enabled: false}, cache: {%s}}
`
	for keys, want := range map[string]string{
		`reserves: [{match: "m/*", size: 200MiB}, {match: "*", size: 48MiB}]`: "",
		`reserves: [{match: "m/*", size: 200MiB}, {match: "*", size: 49MiB}]`: "have 349MiB, but disks of this size allow 348MiB",
		`reserves: [{match: "m/*", size: 8000000TiB}]`:                        "allow 348MiB",
		`reserves: [{match: "m/*", size: 1MiB}, {match: "m/a*", size: 1MiB}]`: "an earlier reserve has all objects",
		`reserves: [{match: "m/*", size: 1MiB}, {match: "m/*", size: 1MiB}]`:  "an earlier reserve has all objects",
		`reserves: [{match: "m/*"}]`:                                          "size",
		`reserves: [{size: 1MiB}]`:                                            "match",
		`reserves: [{match: "*", size: 1MiB}], tiers: [memory]`:               "not among the bucket's tiers",
	} {
		_, _, err := Parse("test", fmt.Appendf(nil, file, keys), func(string) (string, bool) { return "", false })
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", keys, err, want)
		}
	}
}

func TestReservesThatLookLikeMistakesGetAWarning(t *testing.T) {
	const file = `
node: {data_dir: d}
cache: {ttl: 1h}
buckets: [{name: ml, s3: {bucket: a, region: r, anonymous: true}, auth: {enabled: false}, cache: {reserves: [{match: %q, size: %s}]}}]
`
	for _, c := range []struct{ match, size, want string }{
		{"m/*", "1GiB", ""},
		{"/m/*", "1GiB", "slash"},
		{"ml/m/*", "1GiB", "bucket's name"},
		{"ml:m/*", "1GiB", "bucket's name"},
		{"m/", "1GiB", "add *"},
		{"*.{a,b}", "1GiB", "only wildcard"},
		{"m/*", "200", "give a unit"},
	} {
		_, warnings, err := Parse("test", fmt.Appendf(nil, file, c.match, c.size), func(string) (string, bool) { return "", false })
		text := fmt.Sprint(warnings)
		if err != nil || strings.Contains(text, "reserves") != (c.want != "") || !strings.Contains(text, c.want) {
			t.Errorf("%v: error %v, warnings %s", c, err, text)
		}
	}
}
