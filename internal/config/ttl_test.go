package config

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

const onlyKeys = "{enabled: true, sigv4: {keys: [{access_key: AKAPP, secret_key: the-secret-of-the-app}]}}"

// bucketFile returns a file with one bucket. global and own are the contents of the two sections cache.
func bucketFile(global, s3, auth, own string) string {
	return fmt.Sprintf("cache: {%s}\nbuckets:\n  - {name: b, s3: {bucket: b%s}, auth: %s, cache: {%s}}\n",
		global, s3, auth, own)
}

func withFreshness(t *testing.T, global, own string) *Config {
	t.Helper()
	return mustParse(t, bucketFile(global, "", onlyKeys, own), environment())
}

// refusalOf returns the errors of a file, or "" if it is valid.
func refusalOf(text string) string {
	if _, _, err := Parse("test.yaml", []byte(text), environment()); err != nil {
		return err.Error()
	}
	return ""
}

func TestWhichNamesAreStronglyConsistent(t *testing.T) {
	both := []string{"a.txt", "a.orc"}
	for _, c := range []struct {
		global, own string
		strong      []string
	}{
		{"", "", both},
		{"", "ttl: 0s", both},
		{"", "ttl_seconds: 0", both},
		{"", "freshness: {default: 0s, stale_while_revalidate: 1m}", both},
		{"freshness: {default: 1h}", "freshness: {override: {fresh: 0s}}", both},
		{"ttl: 1h", "freshness: {max: {fresh: 0s}}", both},
		{"", "freshness: {max: {fresh: 1h}, stale_if_error: 1h, negative: 1h, on_head: never}", both},
		{"freshness: {default: 1h}", "freshness: {default: 0s}", both},
		{"ttl: 1h", "profile: strict", both},
		{"", "profile: immutable, ttl: 0s, freshness: {negative: 0s}", both},
		{"", "profile: lakehouse", []string{"a.txt"}},
		{"", "profile: lakehouse, freshness: {default: 0s}", []string{"a.txt"}},
		{"", "profile: followed, freshness: {stale_while_revalidate: 1m}, rules: [{match: '*', ttl: 0s}]", both},
		{"", "profile: followed, rules: [{match: '*', freshness: {default: 0s}}]", both},
		{"", "profile: followed, rules: [{match: '*', freshness: {override: {fresh: 0s}}}]", both},
		{"", "profile: immutable, rules: [{match: '*', freshness: {max: {fresh: 0s}}}]", both},
		{"", "freshness: {immutable: true}, rules: [{match: '*', freshness: {default: 0s}}]", both},
		{"", "profile: strict, freshness: {negative_404: 1s}", nil},
		{"ttl: 1h", "", nil},
		{"freshness: {default: 1h}", "", nil},
		{"memory: {default_ttl_seconds: 3600}", "", nil},
		{"", "ttl_seconds: 1, rules: [{match: '*.orc', freshness: {max_size: 1GiB}}]", nil},
		{"", "freshness: {immutable: true}", nil},
		{"", "freshness: {override: {fresh: 1s}}", nil},
		{"", "rules: [{match: '*.orc', ttl: 1h}]", []string{"a.txt"}},
		{"", "rules: [{match: '*.orc', freshness: {max_size: 1GiB}}]", both},
		{"ttl: 1h", "rules: [{match: '*.orc', freshness: {default: 0s}}]", []string{"a.orc"}},
	} {
		b := &withFreshness(t, c.global, c.own).Buckets[0]
		hasTTL := func(name string) bool { return !b.FreshnessOf(name).IsStronglyConsistent() }
		if got := slices.DeleteFunc(slices.Clone(both), hasTTL); !slices.Equal(got, c.strong) {
			t.Errorf("%q, %q: got %v, want %v", c.global, c.own, got, c.strong)
		}
	}
}

func TestTTLIsAnUpperBound(t *testing.T) {
	const s, m, h, year = time.Second, time.Minute, time.Hour, "max-age=31536000"
	const windows = "stale-while-revalidate=600, stale-if-error=600"
	type times struct{ fresh, whileRevalidating, ifError, notFound time.Duration }
	for _, c := range []struct {
		global, own, header string
		want                times
	}{
		{"", "", year + ", " + windows, times{}},
		{"ttl: 2s", "", "", times{fresh: 2 * s, notFound: 2 * s}},
		{"", "ttl: 1m", year + ", immutable, " + windows, times{fresh: m, notFound: 10 * s}},
		{"", "ttl: 1m", "max-age=5", times{fresh: 5 * s, notFound: 10 * s}},
		{"", "ttl: 1m", "no-cache", times{notFound: 10 * s}},
		{"freshness: {override: {fresh: 1h}}", "ttl: 1m", "", times{fresh: m, notFound: 10 * s}},
		{"", "ttl: 1m, freshness: {immutable: true, negative: 1h}", "", times{fresh: m, notFound: m}},
		{"freshness: {stale_while_revalidate: 5s, stale_if_error: 1m}", "ttl: 1m", windows, times{m, 5 * s, m, 10 * s}},
		{"", "ttl: 1m, freshness: {stale_if_error: 1h}", "must-revalidate", times{fresh: m, notFound: 10 * s}},
		{"", "freshness: {stale_if_error: 1h, max: {stale_if_error: 1m}}", "", times{ifError: m}},
		{"", "freshness: {stale_if_error: 1h}", "max-age=5, must-revalidate", times{ifError: 5 * s}},
		{"", "freshness: {override: {stale_if_error: 1m}}", "no-cache", times{ifError: m}},
		{"", "profile: lakehouse, ttl: 1m", "", times{fresh: m}},
		{"", "profile: immutable, ttl: 1m", "", times{fresh: m, notFound: 10 * s}},
		// The innermost of the two keys wins.
		{"ttl: 2s", "freshness: {default: 1h}", "", times{h, m, 24 * h, 10 * s}},
		{"freshness: {default: 1h}", "ttl: 2s", year, times{fresh: 2 * s, notFound: 2 * s}},
		{"", "ttl: 2s, rules: [{match: '*', freshness: {default: 1m}}]", "max-age=3600", times{h, 0, 24 * h, 10 * s}},
		{"", "freshness: {default: 1h}, rules: [{match: '*', ttl: 1m}]", year, times{fresh: m, notFound: 10 * s}},
	} {
		f := withFreshness(t, c.global, c.own).Buckets[0].FreshnessOf("a.parquet")
		life := f.Lifetime(&object.Info{Header: []object.Field{{Name: "Cache-Control", Value: c.header}}})
		got := times{life.Fresh, life.StaleWhileRevalidate, life.StaleIfError, f.NegativeTTL(http.StatusNotFound)}
		if got != c.want {
			t.Errorf("%q, %q, %q: got %v, want %v", c.global, c.own, c.header, got, c.want)
		}
	}
}

func TestASectionHasOnlyOneOfTTLAndDefault(t *testing.T) {
	for _, c := range [][2]string{
		{"ttl: 1h, freshness: {default: 1h}", ""},
		{"ttl: 1h, memory: {default_ttl_seconds: 60}", ""},
		{"", "ttl: 1h, freshness: {default: 1h}"},
		{"", "ttl: 1h, ttl_seconds: 60"},
		{"", "rules: [{match: '*', ttl: 1h, freshness: {default: 1h}}]"},
	} {
		if got := refusalOf(bucketFile(c[0], "", onlyKeys, c[1])); !strings.Contains(got, "also has a default TTL") {
			t.Errorf("%q: got %q, want a refusal of the two keys", c, got)
		}
	}
}

func TestABucketForBrowsersStatesItsFreshness(t *testing.T) {
	const secret = "a-secret-of-more-than-thirty-two-bytes"
	forBrowsers := []string{
		"{enabled: false}",
		strings.Replace(onlyKeys, "sigv4", "public: true, sigv4", 1),
		"{enabled: true, jwt: {algorithm: HS256, secret: " + secret + "}}",
		"{enabled: true, signed_urls: {keys: [{id: k, secret: " + secret + "}]}}",
		"{enabled: true, certificates: {}}",
	}
	for line, states := range map[string]bool{
		"": false, "freshness: {default: 0s}": false, "freshness: {max: {fresh: 1h}, stale_if_error: 1h}": false,
		"ttl: 1h": true, "ttl: 0s": true, "freshness: {default: 1s}": true, "freshness: {override: {fresh: 0s}}": true,
		"freshness: {max: {fresh: 0s}}": true, "freshness: {immutable: true}": true, "freshness: {no_store: true}": true,
	} {
		for _, auth := range forBrowsers {
			for _, text := range []string{bucketFile(line, "", auth, ""), bucketFile("", "", auth, line)} {
				got := refusalOf(text)
				if asks := strings.Contains(got, "profile: strict") && strings.Contains(got, "ttl: 1h"); asks == states {
					t.Errorf("%s: got %q, want the line to state the freshness: %t", text, got, states)
				}
			}
		}
	}
	for own, states := range map[string]bool{
		"profile: strict": true, "ttl_seconds: 1": true, "ttl_seconds: 0": false,
		"rules: [{match: '*', ttl: 1h}]": true, "rules: [{match: '*.js', ttl: 1h}]": false,
	} {
		if got := refusalOf(bucketFile("", "", forBrowsers[0], own)); (got == "") != states {
			t.Errorf("%s: got %q, want a valid file: %t", own, got, states)
		}
	}
}

func TestABucketWithReplicasAndNoTTLStatesItsFailover(t *testing.T) {
	const replica, refused, fails, failsOver = ", replicas: [{name: far, bucket: c}]", "refused", "fails", "fails over"
	for _, c := range []struct{ global, own, want string }{
		{"", "", refused},
		{"", "profile: strict", refused},
		{"", "profile: lakehouse", refused},
		{"freshness: {stale_if_error: 1h}", "profile: strict", refused}, // the profile replaces that key
		{"ttl: 1h", "rules: [{match: '*', ttl: 0s}]", refused},
		{"", "freshness: {max: {stale_if_error: 0s}}", refused},
		{"", "freshness: {stale_if_error: 0s}", fails},
		{"freshness: {stale_if_error: 0s}", "", fails},
		{"", "profile: strict, freshness: {stale_if_error: 0s}", fails},
		{"freshness: {stale_if_error: 1h}", "", failsOver},
		{"", "profile: lakehouse, freshness: {stale_if_error: 1h}", failsOver},
		{"", "freshness: {stale_if_error: 1h, max: {stale_if_error: 0s}}", failsOver},
		{"ttl: 1h", "rules: [{match: '_*', freshness: {no_store: true}}]", refused},
		{"ttl: 1h", "freshness: {stale_if_error: 0s}, rules: [{match: '_*', freshness: {no_store: true}}]", fails},
		{"", "ttl: 1s", failsOver},
		{"", "rules: [{match: '*', ttl: 1s}]", failsOver},
		{"", "rules: [{match: '*_checkpoint', ttl: 1s}]", refused},
		{"", "profile: followed", failsOver},
	} {
		text, got := bucketFile(c.global, replica, onlyKeys, c.own), fails
		if strings.Contains(refusalOf(text), "stale_if_error: 0s") {
			got = refused
		} else if mustParse(t, text, environment()).Buckets[0].FreshnessOf("_last_checkpoint").FailsOver() {
			got = failsOver
		}
		if got != c.want {
			t.Errorf("%q, %q: got %q, want %q", c.global, c.own, got, c.want)
		}
	}
}

func TestStatingATTLIsAChange(t *testing.T) {
	for _, c := range []struct {
		before, after string
		want          []string
	}{
		{"", "freshness: {default: 1h}", []string{"buckets.b.cache.freshness.default"}},
		{"", "ttl: 1h", []string{"buckets.b.cache.ttl"}},
		{"ttl: 1m", "ttl: 1h", []string{"buckets.b.cache.ttl"}},
		{"freshness: {default: 1h}", "ttl: 1h", []string{"buckets.b.cache.ttl", "buckets.b.cache.freshness.default"}},
	} {
		changed, fixed := Compare(withFreshness(t, "", c.before), withFreshness(t, "", c.after))
		if !slices.Equal(changed, c.want) || fixed != nil {
			t.Errorf("%q to %q: got %v and %v, want %v and no restart", c.before, c.after, changed, fixed, c.want)
		}
	}
}
