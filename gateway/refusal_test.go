package gateway_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	gojwt "github.com/golang-jwt/jwt/v5"

	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
	"rookery/internal/auth/sigv4"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/sigtest"
)

const clientKey, clientSecret = "CLIENTKEY", "clientsecret1234567"

// clientKeys accepts clients that sign with the key pair above.
func clientKeys(t testing.TB) *auth.Guard {
	t.Helper()
	return gatewaytest.GuardWithKeys(t, sigv4.Key{AccessKey: clientKey, Secret: clientSecret})
}

// signed returns the header of a GET signed by the SDK, as name, value, name, value.
func signed(t testing.TB, target, host, key, secret string, at time.Time) (header []string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+host+target, nil)
	if err != nil {
		t.Fatal(err)
	}
	sigtest.Signer{AccessKey: key, Secret: secret, At: at}.Sign(r)
	for name, values := range r.Header {
		header = append(header, name, values[0])
	}
	return append(header, "Host", host)
}

// presigned returns the target of a URL presigned by the SDK.
func presigned(target, host string) string {
	client := sigtest.Signer{AccessKey: clientKey, Secret: clientSecret, At: gatewaytest.Clock}
	return client.PresignURL(http.MethodGet, "http://"+host+target, 10*time.Minute).RequestURI()
}

// Clients need the reason: SDKs correct their clocks, and people their keys. It does not reveal
// whether the object exists.
func TestRefusedSignaturesSayWhy(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) { o.Policy.Routes[0].Guard = clientKeys(t) })
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	const host = "cache.test"
	for name, c := range map[string]struct {
		query  string
		header func(target string) []string
		status int
		code   string
		text   string
	}{
		"good": {"", func(target string) []string {
			return signed(t, target, host, clientKey, clientSecret, gatewaytest.Clock)
		}, 200, "", ""},
		"another secret": {
			"", func(target string) []string {
				return signed(t, target, host, clientKey, "wrongsecret12345", gatewaytest.Clock)
			},
			403, "SignatureDoesNotMatch", "",
		},
		"an unknown key": {
			"", func(target string) []string {
				return signed(t, target, host, "NOBODY", clientSecret, gatewaytest.Clock)
			},
			403, "InvalidAccessKeyId", "",
		},
		"a slow clock": {
			"", func(target string) []string {
				return signed(t, target, host, clientKey, clientSecret, gatewaytest.Clock.Add(-time.Hour))
			},
			403, "RequestTimeTooSkewed",
			"<ServerTime>2026-03-01T11:01:30Z</ServerTime><MaxAllowedSkewMilliseconds>900000</MaxAllowedSkewMilliseconds>",
		},
		"a fast clock": {
			"", func(target string) []string {
				return signed(t, target, host, clientKey, clientSecret, gatewaytest.Clock.Add(time.Hour))
			},
			403, "RequestTimeTooSkewed", "",
		},
		"SigV2": {
			"", func(string) []string { return []string{"Authorization", "AWS CLIENTKEY:c2ln"} },
			400, "InvalidRequest", "Please use AWS4-HMAC-SHA256",
		},
		"a presigned URL of SigV2 with an unsigned parameter": {
			"?AWSAccessKeyId=CLIENTKEY&Signature=abc%3D&Expires=1&w=9", func(string) []string { return nil },
			400, "AuthorizationQueryParametersError", "use Version 4",
		},
		"a session token": {"", func(target string) []string {
			return append(signed(t, target, host, clientKey, clientSecret, gatewaytest.Clock), "X-Amz-Security-Token", "t")
		}, 400, "InvalidToken", ""},
		"a header that a proxy added": {"", func(target string) []string {
			return append(signed(t, target, host, clientKey, clientSecret, gatewaytest.Clock), "X-Amz-Meta-A", "1")
		}, 403, "AccessDenied", "<HeadersNotSigned>x-amz-meta-a</HeadersNotSigned>"},
		"what CloudFront adds": {"", func(target string) []string {
			return append(signed(t, target, host, clientKey, clientSecret, gatewaytest.Clock), "X-Amz-Cf-Id", "1")
		}, 200, "", ""},
		"no hash": {"", func(target string) []string {
			header := signed(t, target, host, clientKey, clientSecret, gatewaytest.Clock)
			for i := range header {
				if header[i] == "X-Amz-Content-Sha256" {
					header[i+1] = "none"
				}
			}
			return header
		}, 400, "InvalidArgument", "<ArgumentName>x-amz-content-sha256</ArgumentName><ArgumentValue>none</ArgumentValue>"},
		"half a presigned URL": {"?X-Amz-Signature=1", func(string) []string { return nil }, 400, "AuthorizationQueryParametersError", ""},
		"nothing":              {"", func(string) []string { return nil }, 403, "AccessDenied", ""},
	} {
		var texts [2]string
		for i, target := range []string{"/public/o", "/public/absent"} {
			got := f.Do("GET", target+c.query, append(c.header(target), "X-Request-Id", "r")...)
			text := string(got.Body)
			texts[i] = strings.Replace(text, target, "", 1)
			status := c.status
			if status == 200 && i == 1 {
				status = 404
			}
			if got.Status != status || c.code != "" && !strings.Contains(text, "<Code>"+c.code+"</Code>") ||
				!strings.Contains(text, c.text) {
				t.Errorf("%s: %s: %d %s, want %d %s %s", name, target, got.Status, text, status, c.code, c.text)
			}
		}
		if c.status != 200 && texts[0] != texts[1] {
			t.Errorf("%s: the answer tells whether there is an object:\n%s\n%s", name, texts[0], texts[1])
		}
	}
}

// With BearerChallenge, clients learn that a token or another token is missing, and nothing about the
// object. Without it they get S3's 403.
func TestBearerChallenge(t *testing.T) {
	secret := []byte(strings.Repeat("s", 32))
	tokens, err := jwt.New(t.Context(), jwt.Options{
		Now:     func() time.Time { return gatewaytest.Clock },
		Issuers: []jwt.Issuer{{Algorithms: []string{"HS256"}, Keys: []jwt.Key{{Value: secret}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	mayRead, err := auth.NewClaim([]string{"sub"}, "equals", "ann")
	if err != nil {
		t.Fatal(err)
	}
	token := func(subject string, life time.Duration, secret []byte) string {
		claims := gojwt.MapClaims{"sub": subject, "exp": gatewaytest.Clock.Add(life).Unix()}
		text, err := gojwt.NewWithClaims(gojwt.SigningMethodHS256, claims).SignedString(secret)
		if err != nil {
			t.Fatal(err)
		}
		return "Bearer " + text
	}
	const realm = `Bearer realm="public"`
	for _, c := range []struct {
		name, authorization string
		status              int // with a challenge; otherwise every refusal is a 403
		challenge           string
	}{
		{"no token", "", 401, realm},
		{"another scheme", "Basic YTpi", 401, realm},
		{
			"an expired token", token("ann", -time.Hour, secret), 401,
			realm + `, error="invalid_token", error_description="The token has expired"`,
		},
		{"another secret", token("ann", time.Hour, []byte(strings.Repeat("x", 32))), 401, realm + `, error="invalid_token"`},
		{"garbage", "Bearer a.b", 401, realm + `, error="invalid_token"`},
		{"a token without the right", token("bob", time.Hour, secret), 403, ""},
		{"a token with the right", token("ann", time.Hour, secret), 200, ""},
	} {
		for _, on := range []bool{true, false} {
			f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
				o.Policy.Routes[0].BearerChallenge = on
				o.Policy.Routes[0].Guard = auth.NewGuard(false, []auth.Scheme{tokens}, []auth.Rule{auth.Claims{mayRead}})
			})
			f.Node.Hold(gatewaytest.Key("o"), "v", 10)
			status, challenge := c.status, c.challenge
			if !on && status != 200 {
				status, challenge = 403, ""
			}
			got := f.Do("GET", "/public/o", "Authorization", c.authorization)
			if got.Status != status || got.Header.Get("Www-Authenticate") != challenge {
				t.Errorf("%s, challenge %t: %d %q, want %d %q",
					c.name, on, got.Status, got.Header.Get("Www-Authenticate"), status, challenge)
			}
			if absent := f.Do("GET", "/public/absent", "Authorization", c.authorization); status != 200 && absent.Status != status {
				t.Errorf("%s, challenge %t: %d for an absent object", c.name, on, absent.Status)
			}
		}
	}
}
