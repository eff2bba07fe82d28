package config

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func withFreshness(t *testing.T, global, own string) *Config {
	t.Helper()
	return mustParse(t, fmt.Sprintf("cache: {%s}\nbuckets:\n  - {name: b, s3: {bucket: b}, "+
		"auth: {enabled: false}, cache: {%s}}\n", global, own), environment())
}

func TestWhatChoosesALifetime(t *testing.T) {
	for _, c := range []struct {
		global, own string
		lacking     []string // of a.txt and a.zarr
	}{
		{"", "", []string{"a.txt", "a.zarr"}},
		{"", "freshness: {default: 0s}", []string{"a.txt", "a.zarr"}},
		{"", "freshness: {override: {fresh: 0s}}", []string{"a.txt", "a.zarr"}},
		{"", "freshness: {max: {fresh: 1h}, stale_if_error: 1h, negative: 1h, on_head: never}", []string{"a.txt", "a.zarr"}},
		{"freshness: {default: 1h}", "freshness: {default: 0s}", []string{"a.txt", "a.zarr"}},
		{"freshness: {default: 1h}", "", nil},
		{"memory: {default_ttl_seconds: 3600}", "", nil},
		{"", "freshness: {default: 1h}", nil},
		{"", "ttl_seconds: 1", nil},
		{"", "freshness: {immutable: true}", nil},
		{"", "freshness: {override: {fresh: 1s}}", nil},
		{"", "profile: strict", nil},
		{"", "profile: lakehouse", nil},
		{"", `rules: [{match: "*.zarr", freshness: {default: 1h}}]`, []string{"a.txt"}},
		{"", `rules: [{match: "*.zarr", freshness: {max_size: 1GiB}}]`, []string{"a.txt", "a.zarr"}},
		{"freshness: {default: 1h}", `rules: [{match: "*.zarr", freshness: {default: 0s}}]`, []string{"a.zarr"}},
	} {
		b := &withFreshness(t, c.global, c.own).Buckets[0]
		got := slices.DeleteFunc([]string{"a.txt", "a.zarr"}, func(name string) bool { return !b.LacksLifetime(name) })
		if !slices.Equal(got, c.lacking) || b.MayLackLifetime() != (c.lacking != nil) {
			t.Errorf("%q, %q: %v lack a lifetime, and some may: %t; want %v", c.global, c.own, got, b.MayLackLifetime(), c.lacking)
		}
	}
}

func TestConfirmedReadsAreStaleOnlyIfTheFileSaysSo(t *testing.T) {
	for own, want := range map[string]time.Duration{
		"":                               0,
		"max: {stale_if_error: 1h}":      0,
		"stale_if_error: 24h":            24 * time.Hour,
		"override: {stale_if_error: 1m}": time.Minute,
		"stale_if_error: 2h, max: {stale_if_error: 1h}": time.Hour,
	} {
		if got := withFreshness(t, "", "freshness: {"+own+"}").Buckets[0].Freshness.ChosenStaleIfError(); got != want {
			t.Errorf("%q: got %v, want %v", own, got, want)
		}
	}
}

func TestStatingTheBuiltInLifetimeIsAChange(t *testing.T) {
	changed, fixed := Compare(withFreshness(t, "", ""), withFreshness(t, "", "freshness: {default: 1h}"))
	if want := []string{"buckets.b.cache.freshness.default"}; !slices.Equal(changed, want) || fixed != nil {
		t.Errorf("got %v and %v, want %v and nothing that needs a restart", changed, fixed, want)
	}
}
