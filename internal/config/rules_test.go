package config

import (
	"testing"
	"time"
)

// The rules of a bucket inherit its freshness, which inherits that of the cache.
func TestRulesInheritFreshness(t *testing.T) {
	cfg, _, err := parse("f", []byte(`
cluster: {expect: 1}
cache: {freshness: {stale_if_error: 2h, default: 1h}}
buckets:
  - name: b
    auth: {enabled: false}
    s3: {bucket: o}
    cache:
      rules: [{match: "*.m3u8", freshness: {default: 2s}}, {match: "tmp/*", freshness: {no_store: true, max_size: 1MiB}}]
      freshness: {default: 10m}
`), environment(), thisHost)
	if err != nil {
		t.Fatal(err)
	}
	b := cfg.Buckets[0]
	if len(b.Rules) != 2 || b.Rules[0].Default != 2*time.Second || b.Rules[0].StaleIfError != 2*time.Hour || b.Rules[0].Unstored ||
		b.Rules[1].Default != 10*time.Minute || !b.Rules[1].Unstored || b.Rules[1].MaxSize != 1<<20 {
		t.Errorf("%+v", b.Rules)
	}
}
