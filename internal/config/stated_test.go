package config

import (
	"errors"
	"strings"
	"testing"
)

func TestABucketSaysWhoMayRead(t *testing.T) {
	const (
		ask  = `buckets[0].auth: say who may read the bucket: add "auth: {enabled: false}"`
		s3   = "s3: {bucket: o}"
		open = "s3: {bucket: o, anonymous: true"
	)
	for _, c := range []struct{ top, bucket, want string }{
		{"", s3, ask},
		{"", s3 + "\nauth:", ask},
		{"", s3 + "\nauth: {}", ask},
		{"", s3 + "\nauth:\n  enabled:", "auth.enabled: has no value"},
		{"", s3 + "\nauth: {enabled: '${EMPTY}'}", "auth.enabled"},
		{"", s3 + "\nauth: {public: false}", "auth.enabled: is missing"},
		{"", s3 + "\nauth: {public: true}", "auth.enabled: is missing"},
		{"", s3 + "\nanonymous_lists: true", ask},
		{"server: {trusted_proxies: []}", s3 + "\nip_filter: {allowlist: [10.0.0.0/8]}", ask},
		{"", s3 + "\nauthorization: {type: opa, opa_url: 'http://h', opa_policy_path: a/b}", ask},
		{"", open + "}", ask},
		{"", open + ", endpoint: 'http://intranet', web_server: true}", ask},
		{"", open + ", replicas: [{name: r, bucket: p}]}", ask},
		{"", open + ", replicas: [{name: r, bucket: p, anonymous: true}]}", ask},
		{"", "huggingface: {token: hf_a, repos: 'models/a/*'}", ask},
		{"", "huggingface: {token_file: /t, repos: 'models/a/*'}", ask},
		{"logging: {level: info}", s3, ask},
		{"metrics: {port: 9090}", s3, ask},
		{"cache: {cache_layers: [memory], ttl: 1h}", s3, ask},
		{"logging: {level: info}\nnode: {name: n}", s3, ask},

		{"", s3 + "\nauth: {enabled: false}", ""},
		{"", s3 + "\nauth: {enabled: true, sigv4: {keys: [{access_key: NAME, secret_key: " + longSecret + "}]}}", ""},
		{"", open + "}\nauth: {enabled: false}", ""},
		{"compat: yatagarasu", "s3: {bucket: o, endpoint: 'http://h'}", ""},
		{"", "huggingface: {}", ""},
		{"compat: yatagarasu", s3, ""},
	} {
		text := c.top + "\nbuckets:\n- name: b\n  " + strings.ReplaceAll(c.bucket, "\n", "\n  ")
		if !strings.HasPrefix(c.top, "cache:") && !strings.HasPrefix(c.top, "compat:") {
			text += ttlLine
		}
		cfg, _, err := parse("f", []byte(text), environment("EMPTY", ""), thisHost)
		errs, _ := errors.AsType[Errors](err)
		switch {
		case c.want != "" && (len(errs) != 1 || !strings.Contains(errs[0].Message, c.want)):
			t.Errorf("%s\n got %v\nwant only %s", text, err, c.want)
		case c.want == "" && err != nil:
			t.Errorf("%s\n got %v, want no error", text, err)
		case c.want == "" && cfg.Buckets[0].AnonymousVersions:
			t.Errorf("%s\n got old versions for strangers, want none", text)
		}
	}
}

func TestEachBucketWithoutAStatementIsNamed(t *testing.T) {
	const text = `buckets:
- {name: "*"}
- {name: a, s3: {bucket: a}, auth: {enabled: false}}
- {name: b, s3: {bucket: b}}` + ttlLine
	_, _, err := parse("f", []byte(text), environment(), thisHost)
	errs, _ := errors.AsType[Errors](err)
	if len(errs) != 2 || errs[0].Line != 2 || errs[1].Line != 4 || !isUnstated(errs[0]) || !isUnstated(errs[1]) {
		t.Errorf("got %v, want the statement for the lines 2 and 4", err)
	}
}
