package main

import (
	"regexp"
	"strings"
	"testing"
)

// unstated is a file that 0.9.0 accepts. Each comment has the line that the file now needs in its place.
const unstated = `
server:
  port: 8080
  # trusted_proxies: []
cache:
  redis:
    url: redis://127.0.0.1:1
    # without_secret: true
jwt:
  enabled: true
  issuers:
    - {issuer: batch, audience: files, algorithm: HS256, secret: the-secret-of-the-issuer-with-32-bytes}
    - issuer: login
      algorithm: HS256
      secret: the-secret-of-the-login-with-32-bytes
      # audience: []
buckets:
  - name: assets
    s3: {bucket: assets, region: eu-1}
    # auth: {enabled: false}
    # cache: {profile: strict}
  - name: payroll
    s3: {bucket: payroll, region: eu-1, replicas: [{name: far, bucket: copy, region: eu-2}]}
    # cache: {freshness: {stale_if_error: 1h}}
    ip_filter: {allowlist: [192.0.2.0/24]}
    auth:
      enabled: true
      sigv4: {keys: [{access_key: ACCOUNTS, secret_key: the-secret-of-the-client-with-32-bytes}]}
      # jwt: {enabled: false}
  - name: docs
    s3: {bucket: docs, region: eu-1}
    auth: {enabled: true}
    # cache: {ttl: 1h}
    authorization:
      type: openfga
      openfga_url: http://127.0.0.1:1
      openfga_store: S
      # openfga_user: "user:${iss}/${sub}"
    hooks:
      request:
        - {match: "v/*", rewrite: "key.substring(2)"}
        - match: "private/*"
          deny: true
          # hide: true
`

func TestCheckNamesAllMissingLinesInOneRun(t *testing.T) {
	const sharedSecret = "sessions: {keys: [{id: k1, secret: the-secret-of-the-client-with-32-bytes}]}\n"
	r := rookery(t, nil, "check", "--config", writeConfig(t, unstated+sharedSecret))
	wanted := []string{
		"a client has the secret of sessions.keys", "buckets[0].auth: say who may read",
		"buckets[0]: state the bucket's freshness", "buckets[2]: state the bucket's freshness",
	}
	for _, comment := range regexp.MustCompile(`# (.*)`).FindAllStringSubmatch(unstated, -1) {
		wanted = append(wanted, comment[1])
	}
	for _, want := range wanted {
		if r.code == exitDone || !strings.Contains(r.stderr, want) {
			t.Errorf("got %+v, want a refusal that names %q", r, want)
		}
	}
	if r := rookery(t, nil, "check", "--config", writeConfig(t, strings.ReplaceAll(unstated, "# ", ""))); r.code != exitDone {
		t.Errorf("with the lines: got %+v, want the file accepted", r)
	}
}
