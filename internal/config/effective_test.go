package config

import (
	"cmp"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// unmasked returns the effective configuration with its secrets instead of the masks.
func unmasked(t *testing.T, c *Config) string {
	t.Helper()
	admin := []string{string(c.Admin.Token)}
	for _, named := range c.Admin.Tokens {
		admin = append(admin, string(named.Token))
	}
	var secrets []string
	for _, b := range c.Buckets {
		secrets = append(secrets, string(b.S3.AccessKey), string(b.S3.SecretKey))
		for _, r := range b.S3.Replicas {
			secrets = append(secrets, string(r.AccessKey), string(r.SecretKey))
		}
		for _, i := range b.Auth.JWT.Issuers {
			for _, k := range i.Keys {
				secrets = append(secrets, string(k.Secret))
			}
		}
	}
	var tokens []string
	for _, i := range c.JWT.Issuers {
		for _, k := range i.Keys {
			tokens = append(tokens, string(k.Secret))
		}
	}
	for _, h := range c.Tracing.Headers {
		tokens = append([]string{string(h.Value)}, tokens...)
	}
	var queues []string
	for _, q := range c.Events.Queues {
		if q.Credentials.Path == "" {
			queues = append(queues, string(q.AccessKey), string(q.SecretKey))
		}
	}
	var redis []string
	if r := c.Cache.Redis; r != nil {
		redis = []string{string(r.Password), string(r.Sentinel.Password), string(r.Secret)}
	}
	secrets = slices.Concat(admin, []string{encodeKey(c.Cluster.GossipKey)}, redis, queues, tokens, secrets)
	text := string(c.Effective())
	for _, secret := range secrets {
		if secret != "" {
			text = strings.Replace(text, `"***"`, strconv.Quote(escape(secret)), 1)
		}
	}
	if strings.Contains(text, `: "***"`) {
		t.Errorf("more masks than secrets:\n%s", text)
	}
	return text
}

func TestEffectiveParsesAgain(t *testing.T) {
	for name, text := range map[string]string{
		"smallest": smallest, "everything": everything, "old": oldFile, "tokens": tokensFile, "openfga": openFGAFile,
		"images": imagesFile,
		"credentials of S3": `
node: {name: n}
jwt: {enabled: true, algorithm: HS256, secret: 0123456789abcdef0123456789abcdef}
buckets:
  - {name: "*", s3: {region: us-east-1}, auth: {enabled: true, s3: {enabled: true, remember: 0s}}}
  - {name: acme, writes: true, s3: {bucket: acme, endpoint: "https://10.0.0.1"}, auth: {enabled: true, s3: {enabled: true, hosts: s3.test}}}
`,
		"odd texts": `
node: {name: "123", zone: "0x1", data_dir: "/a b/#c: $${D} \"é\"'"}
cluster: {join: ["dns+h:1"], expect: 3, gossip_key: MDEyMzQ1Njc4OWFiY2RlZg==, peer_tls: {cert: " x ", key: "- y", ca: "{z"}}
admin: {token: "no"}
cache: {ttl: 1h}
prices: {get_per_1000: 1e-9, egress_per_gb: 123456789.125}
buckets: [{name: "null", path_prefix: "/ü &a", s3: {bucket: "1_000", access_key: "~", secret_key: "a: b"}, auth: {enabled: false}}]
`,
	} {
		c, _, err := parse(name, []byte(text), everythingEnvironment(), thisHost)
		if err != nil {
			t.Fatal(err)
		}
		again, _, err := parse(name, []byte(unmasked(t, c)), environment(), thisHost)
		if err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("%s: %v\ngot  %+v\nwant %+v\n%s", name, err, again, c, c.Effective())
		}
	}
}

// printedFreshness returns the keys that set a TTL or a stale window in a printed section cache, or in a rule.
func printedFreshness(section any) string {
	own, _ := section.(map[string]any)
	freshness, _ := own["freshness"].(map[string]any)
	var all []string
	for _, key := range []string{"ttl", "default", "stale_while_revalidate", "stale_if_error"} {
		if value := cmp.Or(own[key], freshness[key]); value != nil {
			all = append(all, fmt.Sprint(key, ": ", value))
		}
	}
	return strings.Join(all, ", ")
}

// A printed window would be a stated one, so only the windows of the file and of its profile are printed.
func TestEffectiveHasOnlyTheTTLThatApplies(t *testing.T) {
	const hour = "freshness: {default: 1h}"
	for _, c := range []struct{ global, own, wantTop, wantBucket string }{
		{"", "", "", ""},
		{"", "freshness: {default: 0s}", "", "default: 0s"},
		{"ttl: 2s", "", "ttl: 2s", "ttl: 2s"},
		{"ttl: 2s", hour, "ttl: 2s", "default: 1h"},
		{hour, "ttl: 2s", "default: 1h", "ttl: 2s"},
		{"freshness: {stale_if_error: 1m}", "ttl: 2s", "stale_if_error: 1m", "ttl: 2s, stale_if_error: 1m"},
		{"ttl: 2s", "profile: strict", "ttl: 2s", "stale_if_error: 0s"},
		{hour, "profile: immutable, ttl: 2s", "default: 1h", "ttl: 2s"},
	} {
		tree, err := withFreshness(t, c.global, c.own).EffectiveTree()
		testkit.Must(t, err)
		bucket := tree["buckets"].([]any)[0].(map[string]any)
		top, own := printedFreshness(tree["cache"]), printedFreshness(bucket["cache"])
		if top != c.wantTop || own != c.wantBucket {
			t.Errorf("%q, %q: got %q and %q, want %q and %q", c.global, c.own, top, own, c.wantTop, c.wantBucket)
		}
	}
}

func TestEffectiveKeepsTheFreshness(t *testing.T) {
	testkit.Slow(t)
	const auth = "{enabled: true, s3: {enabled: true}}" // it needs no statement, and has no secret
	lines := []string{
		"", "ttl: 2s", "ttl: 0s", "freshness: {default: 1h}", "freshness: {default: 0s}",
		"freshness: {stale_while_revalidate: 5s, stale_if_error: 1m}",
	}
	profiles := []string{"", exclusiveProfile, followedProfile, immutableProfile, lakehouseProfile, strictProfile}
	var rules []string
	for i, line := range lines {
		rules = append(rules, fmt.Sprintf("{match: '%d/*', %s}", i, line))
	}
	for _, profile := range profiles {
		own := "rules: [" + strings.Join(rules, ", ") + "], "
		if profile != "" {
			own += "profile: " + profile + ", "
		}
		for _, global := range lines {
			for _, line := range lines {
				checkEffective(t, bucketFile(global, "", auth, own+line))
			}
		}
	}
}

// checkEffective expects that the printed form of a file gives its bucket the same freshness.
func checkEffective(t *testing.T, text string) {
	t.Helper()
	c, _, err := parse("f", []byte(text), environment(), thisHost)
	testkit.Must(t, err)
	again, _, err := parse("f", c.Effective(), environment(), thisHost)
	testkit.Must(t, err)
	if changed, fixed := Compare(c, again); !reflect.DeepEqual(again, c) {
		t.Errorf("%s: got changes in %v %v after printing, want none", text, changed, fixed)
	}
}

// testdata/defaults.yaml has every default, as `rookery check` prints it.
func TestDefaults(t *testing.T) {
	const golden = "testdata/defaults.yaml"
	got := string(mustParse(t, "node: {name: rook-0}\nadmin: {token: t}"+oneBucket, environment()).Effective())
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want := readText(t, golden); got != want {
		t.Errorf("got\n%s\nwant\n%s\nTo accept it: go test ./internal/config -update", got, want)
	}
}
