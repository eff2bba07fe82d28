package config

import (
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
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
