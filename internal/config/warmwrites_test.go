package config

import (
	"math"
	"testing"
)

func TestFirstRuleForWarmWritesApplies(t *testing.T) {
	text := `buckets: [{name: b, s3: {bucket: bbb, region: eu-1}, cache: {warm_writes: [
		{match: "ckpt/*/model*", max_size: 20GiB}, {match: "*.parquet", tail: 8MiB},
		{match: "*.orc", tail: 1MiB, max_size: 1GiB}, {match: "ckpt/*"}]}, auth: {enabled: false}}]` + ttlLine
	cfg, _, err := Parse("test", []byte(text), func(string) (string, bool) { return "", false })
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][2]int64{
		"ckpt/1/model.parquet": {20 << 30, 0}, "a/b.parquet": {math.MaxInt64, 8 << 20}, "b.orc": {1 << 30, 1 << 20},
		"ckpt/1/state": {256 << 20, 0}, "other": {},
	} {
		var got [2]int64
		if rule := cfg.Buckets[0].WarmWriteFor(name); rule != nil {
			got = [2]int64{rule.MaxBytes, rule.TailBytes}
		}
		if got != want {
			t.Errorf("%s: limit and tail are %v, want %v", name, got, want)
		}
	}
}
