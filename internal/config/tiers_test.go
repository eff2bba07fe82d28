package config

import (
	"strings"
	"testing"

	"rookery/internal/object"
)

func TestTiers(t *testing.T) {
	const redis = `redis: {url: "redis://h", without_secret: true}`
	for _, c := range []struct {
		cache, tiers string
		want         object.Tiers
		problem      string
	}{
		{"", "[memory]", object.Tiers{NoDisk: true, NoRedis: true}, ""},
		{"", "[disk]", object.Tiers{NoMemory: true, NoRedis: true}, ""},
		{"", "[disk, memory]", object.Tiers{NoRedis: true}, ""},
		{redis, "[redis]", object.Tiers{NoMemory: true, NoDisk: true}, ""},
		{redis, "[memory, redis]", object.Tiers{NoDisk: true}, ""},
		{redis, "[memory, disk, redis]", object.Tiers{}, ""},
		{"", "[memory, redis]", object.Tiers{}, "there is no Redis"},
		{"", "[]", object.Tiers{}, "at least one"},
		{"", "", object.Tiers{}, "tiers"},
		{"", "memory", object.Tiers{}, "want a list"},
		{"", "[Memory]", object.Tiers{}, "want one of memory, disk, redis"},
		{"", "[disk, disk]", object.Tiers{}, "twice"},
		{"memory_max_object: 11MiB", "[memory]", object.Tiers{}, "memory_max_object"},
	} {
		text := "cache: {" + c.cache + "}\nbuckets:\n  - name: b\n    s3: {bucket: bbb, " +
			"region: eu-1}\n    auth: {enabled: false}\n    cache:\n      ttl: 1h\n      tiers: " + c.tiers
		cfg, _, err := Parse("test", []byte(text), func(string) (string, bool) { return "", false })
		switch {
		case c.problem != "" && (err == nil || !strings.Contains(err.Error(), c.problem)):
			t.Errorf("%+v: %v", c, err)
		case c.problem == "" && (err != nil || cfg.Buckets[0].Tiers != c.want):
			t.Errorf("%+v: %v, %+v", c, err, cfg)
		}
	}
}
