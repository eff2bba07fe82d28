package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

const noProxies = "server: {trusted_proxies: []}\n"

// checkVerdict expects a single error that contains want. If want is empty, it expects the file to be accepted, and
// also its effective form, which must keep the file's statements.
func checkVerdict(t *testing.T, text, want string) {
	t.Helper()
	c, _, err := parse("f", []byte(text), environment(), thisHost)
	if want != "" {
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "\n") {
			t.Errorf("%s\n got %v\nwant one error with %q", text, err, want)
		}
		return
	}
	if err != nil {
		t.Errorf("%s\n got %v\nwant no error", text, err)
		return
	}
	effective := strings.ReplaceAll(string(c.Effective()), `url: "***"`, `url: "http://t/"`)
	for i := 0; strings.Contains(effective, `"***"`); i++ {
		effective = strings.Replace(effective, `"***"`, fmt.Sprint("s", i, longSecret), 1)
	}
	if _, _, err := parse("f", []byte(effective), environment(), thisHost); err != nil {
		t.Errorf("%s\nthe effective file: got %v, want no error", text, err)
	}
}

func TestABucketWithOtherCredentialsMustStateTokens(t *testing.T) {
	const top = sessionKeys + "server: {trusted_proxies: [127.0.0.1], client_cert_header: true, tls: {client_ca: ca}}\n"
	const missing = `buckets[0].auth.jwt: is missing, so tokens of the jwt section would open the bucket "b" too`
	const key = "sigv4: {keys: [{access_key: ANN, secret_key: " + longSecret + "}]}"
	for _, other := range []string{
		key, "public: true, " + key, "sessions: true, " + key, "signed_urls: {keys: [{id: web, secret: " + longSecret + "}]}",
		"certificates: {required: false}",
	} {
		checkVerdict(t, top+withAuth("enabled: true, "+other), "")
		for tokens, want := range map[string]string{
			"": missing, ", jwt: {}": missing, ", jwt: ~": missing,
			", jwt: {enabled: false}": "", ", jwt: {enabled: true}": "", ", jwt: {" + anySubject + "}": "",
		} {
			checkVerdict(t, top+sessionTokens+withAuth("enabled: true, "+other+tokens), want)
		}
	}
	checkVerdict(t, top+sessionTokens+withAuth("enabled: true, sessions: true"), missing)
	for _, exempt := range []string{"enabled: true", "enabled: true, s3: {enabled: true}", "enabled: false, " + key} {
		checkVerdict(t, sessionTokens+withAuth(exempt), "")
	}
}

func TestAnIssuerThatSignsForOthersMustStateItsAudience(t *testing.T) {
	const shared = "algorithm: HS256, secret: " + longSecret
	for _, place := range []string{
		"jwt: {enabled: true, %s}\n" + withAuth("enabled: true"),
		"jwt: {enabled: true, issuers: [{%s}]}\n" + withAuth("enabled: true"),
		"jwt: {enabled: true, %s, admin_" + anySubject + "}\n" + withAuth("enabled: false"),
		withAuth("enabled: true, jwt: {%s}"),
		withAuth("enabled: true, jwt: {issuers: [{%s}]}"),
	} {
		checkVerdict(t, fmt.Sprintf(place, shared), "")
		for _, issuer := range []string{
			"issuer: login, " + shared, "algorithm: RS256, jwks_url: https://i.test/k", "algorithm: RS256, rsa_public_key_path: /r",
			"algorithm: ES256, ecdsa_public_key_path: /e", "keys: [{algorithm: EdDSA, path: /k}]",
		} {
			for audience, want := range map[string]string{
				"": "audience: is missing", ", audience: shop": "", ", audience: [a, b]": "", ", audience: []": "",
				`, audience: ""`: "audience: is empty",
			} {
				checkVerdict(t, fmt.Sprintf(place, issuer+audience), want)
			}
		}
	}
}

func TestAFilterMustStateTheProxies(t *testing.T) {
	const file = "server: {port: 80%s}\nbuckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}%s}]" + ttlLine
	const missing = "ip_filter: behind a balancer it would check the balancer's address: add server.trusted_proxies"
	checkVerdict(t, fmt.Sprintf(file, "", ", ip_filter: {allowlist: [], blocklist: []}"), "")
	for _, filter := range []string{", ip_filter: {allowlist: [192.0.2.0/24]}", ", ip_filter: {blocklist: [192.0.2.1]}"} {
		for proxies, want := range map[string]string{
			"": missing, ", trusted_proxies: ~": missing, ", trusted_proxies: []": "", ", trusted_proxies: [10.0.0.1]": "",
		} {
			checkVerdict(t, fmt.Sprintf(file, proxies+filter, ""), want)
			checkVerdict(t, fmt.Sprintf(file, proxies, filter), want)
		}
	}
}

func TestAFilterOfYatagarasuMustStateTheProxies(t *testing.T) {
	const file = "compat: yatagarasu\nserver: {port: 80%s}\n" +
		"buckets: [{name: b, path_prefix: /b, s3: {bucket: b, region: eu-1}, ip_filter: {%s: [192.0.2.1]}}]"
	for _, list := range []string{"allowlist", "blocklist"} {
		for proxies, isStated := range map[string]bool{"": false, ", trusted_proxies: []": true, ", trusted_proxies: [10.0.0.1]": true} {
			text, path := fmt.Sprintf(file, proxies, list), filepath.Join(t.TempDir(), "old.yaml")
			testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
			migrated, err := Migrate(path, environment())
			if !isStated {
				checkVerdict(t, text, "add server.trusted_proxies")
				if !strings.Contains(fmt.Sprint(err), "add server.trusted_proxies") {
					t.Errorf("%s: migrate: got %v, want the line to add", text, err)
				}
				continue
			}
			testkit.Must(t, err)
			for _, form := range []string{text, string(migrated)} {
				if c, _, err := parse("f", []byte(form), environment(), thisHost); err != nil || !c.Buckets[0].IPFilter.isSet() {
					t.Errorf("%s\ngot the error %v, want a bucket with a filter", form, err)
				}
			}
		}
	}
}

func TestIssuersOfYatagarasuKeepAnyAudience(t *testing.T) {
	for _, keys := range []string{
		"algorithm: RS256, jwks_url: https://i.test/k", "algorithm: RS256, rsa_public_key_path: /r",
		"algorithm: ES256, ecdsa_public_key_path: /e", "algorithm: RS256, keys: [{id: k, algorithm: RS256, path: /k}]",
	} {
		checkVerdict(t, "compat: yatagarasu\njwt: {enabled: true, "+keys+"}\n"+
			"buckets: [{name: b, path_prefix: /b, s3: {bucket: b, region: eu-1}, auth: {enabled: true, jwt: {"+keys+"}}}]", "")
	}
}

func TestRedisNeedsASecretOrAWaiver(t *testing.T) {
	const missing = "cache.redis.secret_file: is missing"
	for _, server := range []string{`url: "redis://h"`, `sentinel: {master: m, addresses: ["s:26379"]}`} {
		for keys, want := range map[string]string{
			"": missing, ", without_secret: false": missing,
			", without_secret: true": "", ", secret: " + longSecret: "", ", secret_file: /s": "",
		} {
			checkVerdict(t, "cache: {redis: {"+server+keys+"}}\n"+withAuth("enabled: false"), want)
		}
	}
	checkVerdict(t, `cache: {redis: {url: ""}}`+"\n"+withAuth("enabled: false"), "")
}

func TestSeveralIssuersMustStateTheUserOfOpenFGA(t *testing.T) {
	const (
		issuer  = "audience: x, algorithm: RS256, jwks_url: https://i.test/k}"
		one     = "issuers: [{issuer: a, " + issuer + "]"
		two     = "issuers: [{issuer: a, " + issuer + ", {issuer: b, " + issuer + "]"
		missing = "authorization.openfga_user: is missing"
		file    = "jwt: {enabled: true, %s}\nbuckets: [{name: b, s3: {bucket: b}, auth: {enabled: true, %s}, " +
			"authorization: {type: openfga, openfga_url: http://h, openfga_store: S%s}}]" + ttlLine
	)
	for _, c := range []struct{ top, auth, want string }{
		{two, "jwt: {enabled: true}", missing},
		{one, "jwt: {" + two + "}", missing},
		{one, "jwt: {enabled: true}", ""},
		{two, "jwt: {" + one + "}", ""},
		{two, "jwt: {enabled: false}, sigv4: {keys: [{access_key: ANN, secret_key: " + longSecret + "}]}", ""},
	} {
		checkVerdict(t, fmt.Sprintf(file, c.top, c.auth, ""), c.want)
		checkVerdict(t, fmt.Sprintf(file, c.top, c.auth, `, openfga_user: "user:${iss}/${sub}"`), "")
		checkVerdict(t, fmt.Sprintf(file, c.top, c.auth, `, openfga_user: "user:${sub}"`), "")
	}
}

func TestAHookThatReadsAddressesMustStateTheProxies(t *testing.T) {
	const file = "buckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}, hooks: {%s}}]" + ttlLine
	for _, hooks := range []string{
		`request: [{when: "!cidr('10.0.0.0/8').containsIP(address)", deny: true}]`,
		`request: [{rewrite: "cidr('10.0.0.0/8').containsIP(address) ? key : 'other'"}]`,
		`response: [{when: "!cidr('10.0.0.0/8').containsIP(address)", remove: [x-amz-meta-a]}]`,
	} {
		checkVerdict(t, fmt.Sprintf(file, hooks), "add server.trusted_proxies")
		checkVerdict(t, noProxies+fmt.Sprintf(file, hooks), "")
	}
}

func TestABucketWithoutItsLastKeyMustStateTokens(t *testing.T) {
	for _, other := range []string{
		"sigv4: {keys: []}", "sigv4: ~", "signed_urls: {keys: []}", "signed_urls: ~", "certificates: ~",
	} {
		checkVerdict(t, sessionTokens+withAuth("enabled: true, "+other), "auth.jwt: is missing")
		checkVerdict(t, sessionTokens+withAuth("enabled: true, jwt: {enabled: true}, "+other), "")
	}
}

// checkWhetherWarned expects an accepted file, and says whether one of its warnings must contain a text.
func checkWhetherWarned(t *testing.T, text, warning string, want bool) {
	t.Helper()
	_, warnings, err := parse("f", []byte(text), environment(), thisHost)
	if got := fmt.Sprint(warnings); err != nil || strings.Contains(got, warning) != want {
		t.Errorf("%s\n got the error %v and the warnings %s\nwant no error, and %q: %t", text, err, got, warning, want)
	}
}

func TestCredentialsOfAPublicBucketGiveAWarning(t *testing.T) {
	const warning = "is false, so everybody may read"
	checkWhetherWarned(t, withAuth("enabled: false"), warning, false)
	for _, credentials := range []string{
		"sigv4: {keys: [{access_key: ANN, secret_key: " + longSecret + "}]}",
		"signed_urls: {keys: [{id: web, secret: " + longSecret + "}]}",
		"jwt: {algorithm: HS256, secret: " + longSecret + "}", "s3: {enabled: true}",
	} {
		checkWhetherWarned(t, withAuth("enabled: false, "+credentials), warning, true)
		checkWhetherWarned(t, withAuth("enabled: true, "+credentials), warning, false)
	}
}

func TestADenyWhoseNamesAreListedGivesAWarning(t *testing.T) {
	const file = `buckets: [{name: b, s3: {bucket: b}, %s, hooks: {request: [{match: "s/*", deny: true%s}]}}]` + ttlLine
	for rules, isListed := range map[string]bool{
		"auth: {enabled: false}": false, "auth: {enabled: false}, anonymous_lists: true": true,
		"auth: {enabled: true, jwt: {algorithm: HS256, secret: " + longSecret + "}}":                true,
		"auth: {enabled: true, sigv4: {keys: [{access_key: ANN, secret_key: " + longSecret + "}]}}": true,
	} {
		for _, hide := range []string{"", ", hide: true", ", hide: false"} {
			checkWhetherWarned(t, fmt.Sprintf(file, rules, hide), "listings still show the keys", isListed && hide == "")
		}
	}
}

// An operator who upgrades learns of all missing lines in one run, and each message ends with its remedy.
func TestOneRunReportsAllMissingStatements(t *testing.T) {
	const text = `jwt: {enabled: true, algorithm: RS256, jwks_url: "https://i.test/k"}
cache: {redis: {url: "redis://h"}}
buckets:
- {name: a, s3: {bucket: a, replicas: [{name: far, bucket: far}]}, ip_filter: {blocklist: [192.0.2.1]}}
- {name: b, s3: {bucket: b}, auth: {enabled: true, sigv4: {keys: [{access_key: ANN, secret_key: ` + longSecret + `}]}}}
- {name: c, s3: {bucket: c}, auth: {public: true}}`
	want := []struct{ start, end string }{
		{"jwt.audience: is missing", ""},
		{"cache.redis.secret_file: is missing", ""},
		{"buckets[0].auth: say who may read the bucket", "for clients with that key"},
		{"buckets[0]: state the bucket's freshness", `"cache: {ttl: 1h}" to serve objects that are up to an hour old`},
		{"buckets[0]: a replica may lag", `"stale_if_error: 0s" to fail with the primary`},
		{"buckets[0].ip_filter: behind a balancer", ""},
		{"buckets[1]: state the bucket's freshness", ""},
		{"buckets[1].auth.jwt: is missing", ""},
		{"buckets[2]: state the bucket's freshness", ""},
		{"buckets[2].auth.enabled: is missing", ""},
	}
	_, _, err := parse("f", []byte(text), environment(), thisHost)
	got, _ := errors.AsType[Errors](err)
	if len(got) != len(want) {
		t.Fatalf("got these errors, want %d:\n%v", len(want), err)
	}
	for i, w := range want {
		message := got[i].Message
		isCut := strings.HasSuffix(message, "…")
		if isCut || !strings.HasPrefix(message, w.start) || !strings.HasSuffix(message, w.end) {
			t.Errorf("got %q, want a whole message from %q to %q", message, w.start, w.end)
		}
	}
}
