package config

import (
	"strings"
	"testing"
)

func TestCommonMistakesGetTheirRemedy(t *testing.T) {
	const bucket, ttl = "{name: b, s3: {bucket: o}", "set buckets[].cache.freshness.default"
	for text, want := range map[string]string{
		"cache: {memory: 1Gi}\nbuckets: [" + bucket + "}]":                "write 1GiB",
		"cache: {disk: 500Mi}\nbuckets: [" + bucket + "}]":                "write 500MiB",
		"cache: {disk: 50G}\nbuckets: [" + bucket + "}]":                  "write 50GB",
		"buckets: [" + bucket + ", cache: {freshness: {max_size: 1Ti}}}]": "write 1TiB",
		"cache: {ttl: 1h}\nbuckets: [" + bucket + "}]":                    ttl,
		"buckets: [" + bucket + ", cache: {ttl: 1h}}]":                    ttl,
		"buckets: [" + bucket + ", cache: {freshness: {ttl: 1h}}}]":       ttl,
	} {
		_, _, err := Parse("c.yaml", []byte("node: {name: n}\n"+text), environment())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}
