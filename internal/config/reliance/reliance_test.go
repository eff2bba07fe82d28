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

const withKey = "auth: {enabled: true, sigv4: {keys: [{access_key: AKAPP, secret_key: the-secret-of-the-app}]}}"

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
		{cache: "ttl: 0s"},
		{cache: "freshness: {no_store: true}"},
		{cache: "", relies: true}, // a read that names its version may be a second old
		{cache: "ttl: 1s", relies: true},
		{cache: "profile: exclusive", relies: true},
		{cache: "profile: strict, lists: 1s", relies: true},
		{cache: "profile: strict, client_cache_control: true", relies: true},
		{cache: "profile: strict, freshness: {negative_404: 1s}", relies: true},
		{cache: "profile: strict, freshness: {negative_403: 1s}", relies: true},
		{cache: "profile: strict, freshness: {stale_if_error: 1s}", relies: true},
		{cache: "profile: strict, freshness: {stale_while_revalidate: 1s}", relies: true},
		{cache: "profile: strict, freshness: {override: {fresh: 1s}}", relies: true},
		{cache: "profile: strict, freshness: {ignore_lifetimes: false}", relies: true}, // S3 may send max-age
		{cache: "ttl: 1h, freshness: {no_store: true}", relies: true},                  // 404s are cached
	} {
		cfg := parse(t, "- {name: b, s3: {bucket: b}, "+withKey+", cache: {"+c.cache+"}}")
		b := &cfg.Buckets[0]
		if got, anyGot := OfName(b, c.name), OfAnyName(cfg, "b"); got != c.relies || anyGot != (c.relies || c.anyRelies) {
			t.Errorf("%+v: got %t for the name, and %t for any name", c, got, anyGot)
		}
	}
}

func TestWritesNeedALeaseForEveryEntryThatShowsTheObjects(t *testing.T) {
	const strict = "- {name: b, s3: {bucket: b, prefix: in/}, auth: {enabled: false}, cache: {profile: strict}}\n"
	for other, want := range map[string]bool{
		"{name: c, s3: {bucket: b}, auth: {enabled: false}, cache: {ttl: 1h}}":                   true,
		"{name: c, s3: {bucket: b, prefix: in/deep/}, auth: {enabled: false}, cache: {ttl: 1h}}": true,
		"{name: c, s3: {bucket: b, prefix: out/}, auth: {enabled: false}, cache: {ttl: 1h}}":     false,
		"{name: c, s3: {bucket: c}, auth: {enabled: false}, cache: {ttl: 1h}}":                   false,
		"{name: c, s3: {bucket: b}, auth: {enabled: false}, cache: {profile: strict}}":           false,
	} {
		if OfAnyName(parse(t, strict+"- "+other), "b") != want {
			t.Errorf("beside %s: got %t, want %t", other, !want, want)
		}
	}
}
