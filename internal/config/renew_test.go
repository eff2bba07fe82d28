package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Each secret may be in a file, whose content a running node replaces.
func TestEverySecretMayBeInAFile(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	one, two := strings.Repeat("1", 64), strings.Repeat("2", 64)
	secrets := func(c *Config) []Secret {
		b := &c.Buckets[0]
		return []Secret{
			c.Admin.Token, c.JWT.Issuers[0].Keys[0].Secret, c.JWT.Issuers[1].Keys[0].Secret,
			b.OPA.Token, b.Auth.SigV4[0].SecretKey, b.Auth.SignedURLs.Keys[0].Secret,
		}
	}
	names := []string{"admin", "issuer", "key", "opa", "sigv4", "url"}
	for _, name := range names {
		write(name, one+name)
	}
	write("rookery.yaml", strings.ReplaceAll(`
node: {name: n}
admin: {token_file: DIR/admin}
jwt: {enabled: true, issuers: [{issuer: a, audience: x, algorithm: HS256, secret_file: DIR/issuer},
  {issuer: b, audience: x, keys: [{algorithm: HS512, secret_file: DIR/key}]}]}
cache: {ttl: 1h}
buckets:
  - name: b
    s3: {bucket: b}
    authorization: {type: opa, opa_url: "http://h:1", opa_policy_path: a/b, token_file: DIR/opa}
    auth: {enabled: true, jwt: {enabled: true}, sigv4: {keys: [{access_key: AKIA, secret_key_file: DIR/sigv4}]},
      signed_urls: {keys: [{id: k, secret_file: DIR/url}]}}
`, "DIR", dir))
	c, _, err := Load(filepath.Join(dir, "rookery.yaml"), environment())
	if err != nil {
		t.Fatal(err)
	}
	shown := string(c.Effective())
	if strings.Contains(shown, one) || strings.Contains(shown, mask) || strings.Count(shown, "_file: "+dir) != len(names) {
		t.Errorf("printed as %s", shown)
	}
	for i, name := range names {
		write(name, two+name)
		next, err := c.WithSecrets(c.SecretFiles().Read())
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		want := append(slices.Repeat([]Secret{Secret(two)}, i+1), slices.Repeat([]Secret{Secret(one)}, len(names)-i-1)...)
		for k := range want {
			want[k] += Secret(names[k])
		}
		if !slices.Equal(secrets(next), want) {
			t.Errorf("%s: %d secrets are the old ones", name, len(names)-i-1)
		}
		if changed, fixed := Compare(c, next); len(changed) != 1 || len(fixed) != 0 {
			t.Errorf("%s: changed %q, fixed %q", name, changed, fixed)
		}
		c = next
	}
	if same, err := c.WithSecrets(c.SecretFiles().Read()); same != c || err != nil {
		t.Errorf("without a change there is another configuration, %v", err)
	}
	write("url", "short")
	write("admin", one)
	next, err := c.WithSecrets(c.SecretFiles().Read())
	if err == nil || next.Admin.Token != Secret(one) || next.Buckets[0].Auth.SignedURLs.Keys[0].Secret != Secret(two+"url") {
		t.Errorf("an unusable file beside a good one: %v", err)
	}
}

// A refused configuration names the files with secrets that were the reason.
func TestUnusable(t *testing.T) {
	_, path, err := loadWith(t, withTokenFile, "a b")
	if files := Unusable(err); len(files) != 1 || !files.Equal(SecretFiles{path: {text: "a b"}}) {
		t.Errorf("%v", files)
	}
	if all := Errors(nil); !errors.As(err, &all) || len(all) != 1 {
		t.Errorf("%v are no Errors", err)
	}
	if _, _, err := loadWith(t, withTokenFile+"\nnod: 1", "t"); err == nil || Unusable(err) != nil {
		t.Error(fmt.Errorf("another error: %w", err))
	}
}
