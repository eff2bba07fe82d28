package reliance

import (
	"testing"

	"rookery/internal/config"
	"rookery/internal/testkit"
)

func parse(t *testing.T, buckets string) *config.Config {
	t.Helper()
	text := "node: {name: n}\nbuckets:\n" + buckets
	cfg, _, err := config.Parse("test.yaml", []byte(text), func(string) (string, bool) { return "", false })
	testkit.Must(t, err)
	return cfg
}

func TestWhichReadersRelyOnPurges(t *testing.T) {
	const noWindows = "{fresh: 0s, stale_while_revalidate: 0s, stale_if_error: 0s}"
	for _, c := range []struct {
		cache, name       string
		relies, anyRelies bool
	}{
		{cache: "profile: strict"},
		{cache: "freshness: {no_store: true, negative: 0s}"},
		{cache: "freshness: {negative: 0s, max: " + noWindows + "}"},
		{cache: "freshness: {negative: 0s, override: " + noWindows + "}"},
		{cache: "profile: lakehouse", name: "_delta_log/_last_checkpoint", anyRelies: true},
		{cache: "profile: strict, rules: [{match: 'a*', freshness: {default: 1s}}]", name: "b", anyRelies: true},
		{cache: "profile: strict, rules: [{match: 'a*', freshness: {default: 1s}}]", name: "a", relies: true},
		{cache: "profile: lakehouse", name: "t/part.parquet", relies: true},
		{cache: "", relies: true},
		{cache: "profile: exclusive", relies: true},
		{cache: "profile: strict, lists: 1s", relies: true},
		{cache: "profile: strict, client_cache_control: true", relies: true},
		{cache: "profile: strict, freshness: {negative_404: 1s}", relies: true},
		{cache: "profile: strict, freshness: {negative_403: 1s}", relies: true},
		{cache: "profile: strict, freshness: {stale_if_error: 1s}", relies: true},
		{cache: "profile: strict, freshness: {stale_while_revalidate: 1s}", relies: true},
		{cache: "profile: strict, freshness: {override: {fresh: 1s}}", relies: true},
		{cache: "profile: strict, freshness: {ignore_lifetimes: false}", relies: true}, // S3 may send max-age
		{cache: "freshness: {no_store: true}", relies: true},                           // 404s are cached
	} {
		cfg := parse(t, "- {name: b, s3: {bucket: b}, auth: {enabled: false}, cache: {"+c.cache+"}}")
		b := &cfg.Buckets[0]
		if got, anyGot := OfName(b, c.name), OfAnyName(cfg, "b"); got != c.relies || anyGot != (c.relies || c.anyRelies) {
			t.Errorf("%+v: got %t for the name, and %t for any name", c, got, anyGot)
		}
	}
}

func TestWritesNeedALeaseForEveryEntryThatShowsTheObjects(t *testing.T) {
	const strict = "- {name: b, s3: {bucket: b, prefix: in/}, auth: {enabled: false}, cache: {profile: strict}}\n"
	for other, want := range map[string]bool{
		"{name: c, s3: {bucket: b}, auth: {enabled: false}}":                           true,
		"{name: c, s3: {bucket: b, prefix: in/deep/}, auth: {enabled: false}}":         true,
		"{name: c, s3: {bucket: b, prefix: out/}, auth: {enabled: false}}":             false,
		"{name: c, s3: {bucket: c}, auth: {enabled: false}}":                           false,
		"{name: c, s3: {bucket: b}, auth: {enabled: false}, cache: {profile: strict}}": false,
	} {
		if OfAnyName(parse(t, strict+"- "+other), "b") != want {
			t.Errorf("beside %s: got %t, want %t", other, !want, want)
		}
	}
}
