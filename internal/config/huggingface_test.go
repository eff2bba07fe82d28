package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

func TestTheKeysOfAMirrorArrive(t *testing.T) {
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("\ufeffhf_token\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := `
cache: {freshness: {default: 1h, ignore_origin: true}}
buckets:
  - name: hf
    huggingface: {endpoint: "https://hub.test/mirror/", token_file: "` + token + `", repos: ["models/acme/*", datasets/squad],
      refresh: 5m, ca_file: ca.pem, timeout: 7s, connection_pool_size: 9, parallel: 3, retry: {max_attempts: 2}}
    auth: {enabled: false}
  - {name: public, huggingface: {endpoint: "https://hub.test/mirror"}}
  - {name: plain, huggingface: {}}`
	file := filepath.Join(t.TempDir(), "rookery.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, warnings, err := Load(file, environment())
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	b := &c.Buckets[0]
	h := b.HuggingFace
	got := []any{
		string(h.Token), h.Repos, h.Refresh, b.S3.Endpoint, b.S3.CAFile, b.S3.Timeout, b.S3.MaxConns, b.S3.Protection.Parallel,
		b.S3.Protection.Retry.MaxAttempts, b.Freshness, c.Buckets[2].HuggingFace.Endpoint, c.Buckets[2].HuggingFace.Refresh,
	}
	want := []any{
		"hf_token",
		[]string{"models/acme/*", "datasets/squad"},
		5 * time.Minute, "https://hub.test/mirror", "ca.pem", 7 * time.Second, 9, 3,
		2,
		object.Freshness{IsPreset: true, ExpiresOnly: true},
		"https://huggingface.co", time.Minute,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	if twins := c.Views().Twins(object.Key{Bucket: "hf", Name: "a"}); len(twins) != 1 || b.OriginID() == c.Buckets[1].OriginID() {
		t.Errorf("mirrors with and without a token share their objects: %v", twins)
	}
}

func TestAMirrorRefusesWhatItCannotDo(t *testing.T) {
	for keys, want := range map[string]string{
		`huggingface: {token: a}`:                            "huggingface.repos: clients could read all",
		`huggingface: {token: a, repos: []}`:                 "huggingface.repos",
		`huggingface: {repos: []}`:                           "huggingface.repos",
		`huggingface: {token: "a b", repos: "*"}`:            "want the token alone",
		`huggingface: {repos: "acme/*"}`:                     "want models/, datasets/, spaces/ or kernels/",
		`huggingface: {repos: "models/a/b/*"}`:               "want models/, datasets/, spaces/ or kernels/",
		`huggingface: {endpoint: "https://a:b@hub.test"}`:    "without a user",
		`huggingface: {refresh: 0s}`:                         "huggingface.refresh",
		`s3: {bucket: b}`:                                    ".s3: a bucket with huggingface cannot",
		`s3: {replicas: [{name: r, bucket: b}]}`:             ".s3: a bucket with huggingface cannot",
		`writes: true`:                                       ".writes: a bucket with huggingface cannot",
		`passthrough: list`:                                  ".passthrough: a bucket with huggingface cannot",
		`s3_cors: true`:                                      ".s3_cors: a bucket with huggingface cannot",
		`auth: {enabled: true, s3: {enabled: true}}`:         "auth.s3 needs an S3",
		`cache: {profile: strict}`:                           "give huggingface.refresh",
		`cache: {identity: shared}`:                          "cache.identity",
		`hooks: {request: [{match: "a/*", rewrite: "'b'"}]}`: "only have request hooks with deny",
	} {
		if !strings.HasPrefix(keys, "huggingface") {
			keys = "huggingface: {}, " + keys
		}
		_, _, err := Parse("f", []byte("buckets: [{name: hf, "+keys+"}]"), environment())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", keys, err)
		}
	}
}
