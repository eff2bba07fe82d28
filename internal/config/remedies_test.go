package config

import (
	"strings"
	"testing"
)

func TestCommonMistakesGetTheirRemedy(t *testing.T) {
	const bucket = "{name: b, s3: {bucket: o}"
	for text, want := range map[string]string{
		"cache: {memory: 1Gi}\nbuckets: [" + bucket + "}]":                "write 1GiB",
		"cache: {disk: 500Mi}\nbuckets: [" + bucket + "}]":                "write 500MiB",
		"cache: {disk: 50G}\nbuckets: [" + bucket + "}]":                  "write 50GB",
		"buckets: [" + bucket + ", cache: {freshness: {max_size: 1Ti}}}]": "write 1TiB",
	} {
		_, _, err := Parse("c.yaml", []byte("node: {name: n}\n"+text), environment())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestAMisplacedTTLGetsItsPlace(t *testing.T) {
	const hint = "unknown key; write ttl directly in the section cache"
	for text, want := range map[string]bool{
		"ttl: 1h" + oneBucket:                              true,
		"cache: {default_ttl: 1h}" + oneBucket:             true,
		"cache: {ttl_seconds: 60}" + oneBucket:             true,
		"cache: {freshness: {ttl: 1h}}" + oneBucket:        true,
		"cache: {freshness: {max: {ttl: 1h}}}" + oneBucket: true,
		"cluster: {ttl: 1h}" + oneBucket:                   false,

		smallest + "    ttl: 1h":                                              true,
		smallest + "    cache: {default_ttl: 1h}":                             true,
		smallest + "    cache: {freshness: {ttl: 1h}}":                        true,
		smallest + "    cache: {rules: [{match: '*', default_ttl: 1h}]}":      true,
		smallest + "    cache: {rules: [{match: '*', freshness: {ttl: 1h}}]}": true,
		smallest + "    compress: {ttl: 1h}":                                  false,
	} {
		if got := refusalOf(text); !strings.Contains(got, "unknown key") || strings.Contains(got, hint) != want {
			t.Errorf("%s: got %q, want an unknown key, and the hint: %t", text, got, want)
		}
	}
}
