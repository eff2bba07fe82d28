package config

import (
	"slices"
	"testing"
)

func TestFilesOfAReload(t *testing.T) {
	c := mustParse(t, `
node: {name: n, zone_file: zone}
server: {tls: {cert: cert, key: key, client_ca: followed}}
audit_log: {enabled: true, outputs: [file], file: {path: written}}
cache: {redis: {url: "rediss://r", ca_file: redis, secret_file: unread}, ttl: 1h}
jwt: {enabled: true, algorithm: RS256, rsa_public_key_path: jwt, audience: a}
buckets:
  - name: a
    s3:
      replicas:
        - {name: one, bucket: a, endpoint: "https://a", ca_file: s3}
        - {name: two, bucket: a, endpoint: "https://b", ca_file: replica, priority: 2}
    auth: {enabled: true, jwt: {algorithm: RS256, jwks_url: "https://j", jwks_ca_path: jwks, audience: a}}
    authorization: {type: opa, opa_url: "https://o", opa_policy_path: a/allow, ca_file: opa}
`, environment())
	got := slices.DeleteFunc(c.Files(), func(path string) bool { return path == "" })
	if want := []string{"zone", "cert", "key", "jwks", "jwt", "opa", "redis", "replica", "s3"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
