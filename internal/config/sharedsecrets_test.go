package config

import (
	"fmt"
	"testing"
)

// withClient has further top-level keys, a bucket with a client, and further keys in the auth of another bucket.
const withClient = `%s
cache: {ttl: 1h}
buckets:
- {name: a, s3: {bucket: a}, auth: {enabled: true, jwt: {enabled: false}, sigv4: {keys: [{access_key: ANN, secret_key: %s}]}}}
- {name: b, s3: {bucket: b}, auth: {%s}}`

func TestAClientsSecretMustOpenNothingElse(t *testing.T) {
	for _, c := range []struct{ top, auth, want string }{
		{"admin: {token: " + longSecret + "}", "enabled: false", "is an admin token"},
		{"admin: {tokens: [{name: ci, actions: [view], token: " + longSecret + "}]}", "enabled: false", "is an admin token"},
		{"", "enabled: true, signed_urls: {keys: [{id: web, secret: " + longSecret + "}]}", "could sign any URL"},
	} {
		checkVerdict(t, fmt.Sprintf(withClient, c.top, longSecret, c.auth), c.want)
		checkVerdict(t, fmt.Sprintf(withClient, c.top, longSecret+"2", c.auth), "")
	}
}

func TestAClientWithTheSecretOfTokensGivesAWarning(t *testing.T) {
	const issuer = "algorithm: HS256, secret: " + longSecret
	for top, auth := range map[string]string{
		"jwt: {enabled: true, " + issuer + "}": "enabled: true", "": "enabled: true, jwt: {" + issuer + "}",
	} {
		checkWhetherWarned(t, fmt.Sprintf(withClient, top, longSecret, auth), "could make a token", true)
		checkWhetherWarned(t, fmt.Sprintf(withClient, top, longSecret+"2", auth), "could make a token", false)
	}
}
