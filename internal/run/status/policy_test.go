package status

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/testkit"
)

// policyWith returns the policy for dir/a.lock with the keys of cache at the top and in the bucket.
func policyWith(t *testing.T, top, own string) *policy {
	t.Helper()
	text := "node: {name: n}\ncache: {" + top + "}\nbuckets: [{name: b, s3: {bucket: o}, cache: {" + own + "}, " +
		"auth: {enabled: true, sigv4: {keys: [{access_key: KEY, secret_key: the-secret-of-the-client-with-32-bytes}]}}}]"
	cfg, _, err := config.Parse("test", []byte(text), func(string) (string, bool) { return "", false })
	testkit.Must(t, err)
	return newPolicy(cfg, &cfg.Buckets[0], "dir/a.lock", 1000)
}

func TestPolicyNamesTheHeaderOrSetting(t *testing.T) {
	const size = 2000
	for _, c := range []struct {
		cache   string   // the bucket's section
		headers []string // of S3
		want    []string // the effect, the header or setting, and the rule
	}{
		{"", []string{"Cache-Control: max-age=60", "Vary: Origin"}, nil},
		{"", []string{"Cache-Control: no-store"}, []string{"not_stored Cache-Control: no-store"}},
		{"", []string{"Cache-Control: private", "Vary: *"}, []string{"not_stored Cache-Control: private", "not_stored Vary: *"}},
		{"", []string{"Cache-Control: no-store, must-understand"}, nil},
		{"", []string{"Cache-Control: private", "Cdn-Cache-Control: max-age=60"}, nil},
		{"", []string{"Cache-Control: max-age=60", "Cdn-Cache-Control: private"}, []string{"not_stored Cdn-Cache-Control: private"}},
		{"", []string{"Cache-Control: private", "Cdn-Cache-Control: !"}, []string{"not_stored Cache-Control: private"}},
		{"freshness: {ignore_origin: true}", []string{"Cache-Control: no-store"}, nil},
		{"freshness: {ignore_origin: true}", []string{"Vary: *"}, []string{"not_stored Vary: *"}},
		{"freshness: {no_store: true}", nil, []string{"not_stored no_store"}},
		{"freshness: {max_size: 2000}", nil, nil},
		{
			`rules: [{match: "x*", freshness: {no_store: true}}, {match: "*.lock", freshness: {max_size: 1999}}]`,
			nil,
			[]string{"not_stored max_size *.lock"},
		},
		{"tiers: [memory]", nil, []string{"not_stored cache.tiers"}},
		{"", []string{"Cache-Control: no-cache"}, []string{"confirmed Cache-Control: no-cache"}},
		{"", []string{"Cache-Control: public", "Expires: 0"}, []string{"confirmed Expires: 0"}},
		{"freshness: {override: {fresh: 1m}}", []string{"Cache-Control: no-cache"}, nil},
		{"freshness: {override: {fresh: 0s}}", nil, []string{"confirmed override.fresh"}},
		{"freshness: {max: {fresh: 0s}}", nil, []string{"confirmed max.fresh"}},
		{"freshness: {default: 0s}", nil, []string{"confirmed default"}},
		{"ttl: 0s", []string{"Cache-Control: no-cache"}, []string{"confirmed ttl"}},
		{"ttl: 0s, freshness: {override: {fresh: 1m}}", nil, []string{"confirmed ttl"}},
		{`rules: [{match: "*.lock", ttl: 0s}]`, nil, []string{"confirmed ttl *.lock"}},
		{"ttl: 1h", []string{"Cache-Control: no-cache"}, []string{"confirmed Cache-Control: no-cache"}},
		{"freshness: {on_head: always}", nil, []string{"confirmed on_head"}},
		{"profile: strict", []string{"Cache-Control: max-age=60"}, []string{"confirmed cache.profile"}},
		{"profile: lakehouse", nil, []string{"confirmed cache.profile *.lock"}},
		{"profile: immutable", []string{"Cache-Control: no-cache"}, nil},
	} {
		info := &object.Info{Size: size, Validated: time.Now()}
		for _, h := range c.headers {
			name, value, _ := strings.Cut(h, ": ")
			info.Header = append(info.Header, object.Field{Name: name, Value: value})
		}
		p := policyWith(t, "freshness: {default: 1h}", c.cache)
		var got []string
		for _, r := range append(p.notStored(info), p.revalidated(info)...) {
			got = append(got, strings.TrimSpace(string(r.Effect)+" "+r.Header+r.Setting+" "+r.Rule))
			if !strings.Contains(r.Text, r.Header+r.Setting) || !strings.Contains(r.Text, r.Rule) {
				t.Errorf("the text does not name the cause: %+v", r)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("{%s} with %q: got %q, want %q", c.cache, c.headers, got, c.want)
		}
	}
}

func TestPolicyNamesTheMissingTTLAndAHeaderThatWouldEndIt(t *testing.T) {
	for control, want := range map[string][]string{"max-age=60": {"ttl"}, "no-cache": {"ttl", "Cache-Control: no-cache"}} {
		var got []string
		for _, r := range policyWith(t, "", "").revalidated(&object.Info{Header: []object.Field{{Name: cacheControl, Value: control}}}) {
			got = append(got, r.Setting+r.Header)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", control, got, want)
		}
	}
}

func TestPolicySaysHowLongA404IsCached(t *testing.T) {
	for _, c := range []struct{ cache, setting, says string }{
		{"", "ttl", "not cached, because the name has no TTL"},
		{"ttl: 0s", "ttl", "not cached, because `ttl`"},
		{"ttl: 2s", "ttl", "for 2s"},
		{"ttl: 1h", "negative_404", "for 10s"},
		{"profile: strict", "cache.profile", "not cached"},
		{"profile: strict, freshness: {negative_404: 1m}", "negative_404", "for 1m"},
	} {
		got := policyWith(t, "", c.cache).refusal(&object.OriginError{Status: 404})
		if got.Effect != admin.EffectMissing || got.Setting != c.setting || !strings.Contains(got.Text, c.says) {
			t.Errorf("got %+v, want %+v", got, c)
		}
	}
}
