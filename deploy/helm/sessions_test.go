package helm

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	sessionsOn    = "sessions.enabled=true"
	trainers      = `"jwt": {"claims": [{"claim": "sub", "operator": "equals", "value": "trainer"}]}`
	sessionBucket = `config.buckets=[{"name": "ml", "s3": {"bucket": "ml"}, "cache": {"ttl": "1h"}, ` +
		`"auth": {"enabled": true, "sessions": true, ` + trainers + `}}]`
)

// One value makes the cluster the issuer, and gives the nodes the files with which they fetch its keys.
func TestChartWithSessions(t *testing.T) {
	c, pods := configured(t, sessionsOn, sessionBucket, `sessions.issuer="https://oidc.example.com"`, `config.sessions={"lifetime": "2h"}`)
	issuer := c.JWT.Issuers[0]
	if issuer.Name != "https://oidc.example.com" || !slices.Equal(issuer.Audience, []string{"rookery"}) ||
		c.Sessions.Keys[0].SecretFile != "/secrets/session_key" || c.Sessions.Lifetime != 2*time.Hour {
		t.Errorf("%+v, %+v", issuer, c.Sessions)
	}
	for _, want := range []string{
		"mountPath: " + path.Dir(issuer.JWKS.TokenFile) + ",", "mountPath: " + path.Dir(issuer.JWKS.CA) + ",",
		"serviceAccountToken: {path: " + path.Base(issuer.JWKS.TokenFile) + ", expirationSeconds: 3600",
	} {
		if !strings.Contains(pods, want) {
			t.Errorf("no %q in\n%s", want, pods)
		}
	}
}

func TestChartWithoutSessionsGivesNodesNoToken(t *testing.T) {
	if c, pods := configured(t); c.JWT.Enabled || len(c.Sessions.Keys) > 0 || strings.Contains(pods, "name: kubernetes,") {
		t.Errorf("%+v, %+v\n%s", c.JWT, c.Sessions, pods)
	}
}

func TestChartKeepsOwnIssuersAndSessionKeys(t *testing.T) {
	c, _ := configured(t, sessionsOn, sessionBucket,
		`config.jwt={"issuers": [{"issuer": "own", "audience": "a", "algorithm": "RS256", "jwks_url": "https://own.example.com/keys"}]}`,
		`config.sessions={"keys": [{"id": "k2", "secret_file": "/secrets/session_key_2"}]}`)
	if len(c.JWT.Issuers) != 1 || c.JWT.Issuers[0].Name != "own" || len(c.Sessions.Keys) != 1 || c.Sessions.Keys[0].ID != "k2" {
		t.Errorf("%+v, %+v", c.JWT, c.Sessions)
	}
	text, err := render(t, secret, bucket, sessionsOn, `config.jwt={"enabled": true, "algorithm": "HS256", "secret_file": "/secrets/jwt"}`)
	if err == nil || !strings.Contains(text, "list both in config.jwt.issuers") {
		t.Errorf("another issuer beside sessions: %v\n%s", err, text)
	}
}

func TestChartGivesTokensOnlyToBucketsThatOptIn(t *testing.T) {
	const key = `"enabled": true, "sigv4": {"keys": [{"access_key": "ACCOUNTS", "secret_key": "a-secret-of-16-bytes"}]}`
	cases := []struct {
		auth        string
		all, optsIn bool // whether it accepts tokens without optIn, and with it
	}{
		{key, true, false},
		{key + `, "sessions": false`, true, false},
		{key + `, "jwt": {}`, true, false},
		{key + `, "jwt": {"enabled": false}`, false, false},
		{key + `, "sessions": true`, true, true},
		{key + ", " + trainers, true, true},
		{`"enabled": true, "s3": {"enabled": true}`, false, false},
		{`"enabled": false`, false, false},
	}
	buckets := `config.buckets=[{"name": "open", "s3": {"bucket": "open"}, "auth": {"enabled": false}}`
	for i, c := range cases {
		buckets += fmt.Sprintf(`, {"name": "b-%d", "s3": {"bucket": "b-%[1]d"}, "auth": {%s}}`, i, c.auth)
	}
	values := []string{sessionsOn, buckets + "]", `config.jwt.claims=[{"claim": "sub", "operator": "exists"}]`, `config.cache.ttl="1h"`}
	// null removes the default, as an upgrade with --reuse-values from a chart without the key does.
	for _, value := range []string{sessionsOn, "sessions.optIn=null", "sessions.optIn=false"} {
		cfg, _ := configured(t, append(values, value)...)
		for i, c := range cases {
			want := c.optsIn
			if value == "sessions.optIn=false" {
				want = c.all
			}
			if got := cfg.Buckets[i+1].Auth.JWT.Enabled; got != want {
				t.Errorf("%s, %s: got tokens %t, want %t", value, c.auth, got, want)
			}
		}
	}
}
