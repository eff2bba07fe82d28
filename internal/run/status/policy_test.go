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

func TestPolicyNamesTheHeaderOrSetting(t *testing.T) {
	const size, memoryBytes = 2000, 1000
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
		{"freshness: {on_head: always}", nil, []string{"confirmed on_head"}},
		{"profile: strict", []string{"Cache-Control: max-age=60"}, []string{"confirmed cache.profile"}},
		{"profile: lakehouse", nil, []string{"confirmed cache.profile *.lock"}},
		{"profile: immutable", []string{"Cache-Control: no-cache"}, nil},
	} {
		text := "node: {name: n}\ncache: {freshness: {default: 1h}}\nbuckets: [{name: b, s3: {bucket: o}, " +
			"auth: {enabled: false}, cache: {" + c.cache + "}}]"
		cfg, _, err := config.Parse("test", []byte(text), func(string) (string, bool) { return "", false })
		testkit.Must(t, err)
		info := &object.Info{Size: size, Validated: time.Now()}
		for _, h := range c.headers {
			name, value, _ := strings.Cut(h, ": ")
			info.Header = append(info.Header, object.Field{Name: name, Value: value})
		}
		p := newPolicy(cfg, &cfg.Buckets[0], "dir/a.lock", memoryBytes)
		var got []string
		for _, r := range append(p.notStored(info), p.confirmed(info)...) {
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

func TestPolicySaysWhereS3ConfirmsTheReadsOfS3Clients(t *testing.T) {
	const text = `node: {name: n}
buckets: [{name: b, s3: {bucket: o}, auth: {enabled: false}, cache: {rules: [{match: "img/*", freshness: {default: 1h}}]}}]`
	cfg, _, err := config.Parse("test", []byte(text), func(string) (string, bool) { return "", false })
	testkit.Must(t, err)
	saysSo := func(r admin.CacheReason) bool { return strings.Contains(r.Text, "each read of an S3 client") }
	for name, want := range map[string]bool{"state": true, "img/a": false} {
		p := newPolicy(cfg, &cfg.Buckets[0], name, 1000)
		ofObject, of404 := p.confirmed(&object.Info{Validated: time.Now()}), p.refusal(&object.OriginError{Status: 404})
		if slices.ContainsFunc(ofObject, saysSo) != want || saysSo(of404) != want {
			t.Errorf("%s: got %+v and %+v, want confirmed reads named: %t", name, ofObject, of404, want)
		}
	}
}
