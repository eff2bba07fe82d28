package jwt_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/MicahParks/jwkset"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
	"rookery/internal/testkit/authtest"
)

// story runs a test on synctest's clock, with a verifier that fetches every hour and keeps keys
// for three. The fetches end with the test.
func story(t *testing.T, p *published, tell func(t *testing.T, j *jwt.Verifier)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancel(t.Context())
		defer func() { end(); synctest.Wait() }()
		j, err := jwt.New(ctx, jwt.Options{Issuers: []jwt.Issuer{{
			Algorithms: []string{"RS256", "ES256"}, ExpiryOptional: true,
			JWKS: (&jwt.JWKS{URL: "https://issuer.test/keys", Refresh: time.Hour, Keep: 3 * time.Hour}).WithFault(p),
		}}})
		if err != nil {
			t.Fatal(err)
		}
		tell(t, j)
	})
}

// newPair generates a key for ES256, and returns it with the JWK that its issuer publishes. An
// empty id is left out.
func newPair(t testing.TB, id string) (private *ecdsa.PrivateKey, published string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	public, err := jwkset.NewJWKFromKey(&private.PublicKey, jwkset.JWKOptions{Metadata: jwkset.JWKMetadataOptions{KID: id}})
	if err != nil {
		t.Fatal(err)
	}
	return private, authtest.ToJSON(t, public.MarshalPublic())
}

// TestKeySets checks that an invalid set leaves the last one in use, and that unusable keys in
// a valid set are ignored.
func TestKeySets(t *testing.T) {
	rs, es := authtest.ToJSON(t, jwk(t, "a", "RS256").MarshalPublic()), authtest.ToJSON(t, jwk(t, "b", "ES256").MarshalPublic())
	_, other := newPair(t, "b")
	with := func(key, name, value string) string {
		return strings.Replace(key, "{", `{"`+name+`":`+value+`,`, 1)
	}
	small := `{"kty":"RSA","kid":"small","e":"AQAB","n":"` + strings.Repeat("u", 170) + `"}`
	many := strings.TrimSuffix(strings.Repeat(small+",", 65), ",")
	for name, c := range map[string]struct {
		set  string
		a, b string // the reasons for refusing tokens of the two keys; a was in the previous set
	}{
		"both":                  {`{"keys":[` + rs + "," + es + `]}`, "", ""},
		"more beside the keys":  {`{"issuer":"x","keys":[` + es + `]}`, authn.UnknownKey, ""},
		"none":                  {`{"keys":[]}`, authn.UnknownKey, authn.UnknownKey},
		"weak ones beside":      {`{"keys":[` + small + "," + es + `]}`, authn.UnknownKey, ""},
		"broken ones beside":    {`{"keys":[{"kty":"EC","crv":"P-256","x":"AA","y":"AA"},{"kty":"new"},` + es + `]}`, authn.UnknownKey, ""},
		"malformed ones beside": {`{"keys":[1,` + strings.Replace(rs, `"a"`, "7", 1) + `,{"key_ops":"x"},` + es + `]}`, authn.UnknownKey, ""},
		"for encryption":        {`{"keys":[` + strings.Replace(es, `"sig"`, `"enc"`, 1) + `]}`, authn.UnknownKey, authn.UnknownKey},
		"not for verifying":     {`{"keys":[` + with(es, "key_ops", `["sign"]`) + `]}`, authn.UnknownKey, authn.UnknownKey},
		"for another algorithm": {`{"keys":[` + strings.Replace(es, `"ES256"`, `"ES384"`, 1) + `]}`, authn.UnknownKey, authn.UnknownKey},
		"one id, two types": {`{"keys":[` + strings.Replace(es, `"b"`, `"a"`, 1) + "," +
			rs + "," + strings.Replace(rs, `"a"`, `"b"`, 1) + "," + es + `]}`, "", ""},
		"with certificates": {`{"keys":[` + with(es, "x5u", `"http://127.0.0.1:1/"`) + `]}`, authn.UnknownKey, ""},

		"a secret":           {`{"keys":[` + es + `,{"kty":"oct","k":"AAAA"}]}`, "", authn.UnknownKey},
		"a private key":      {`{"keys":[` + with(es, "d", `"AAAA"`) + `]}`, "", authn.UnknownKey},
		"one id for two":     {`{"keys":[` + es + "," + other + `]}`, "", authn.UnknownKey},
		"too many":           {`{"keys":[` + many + "," + es + `]}`, "", authn.UnknownKey},
		"too large":          {`{"keys":[` + es + `]}` + strings.Repeat(" ", 256<<10), "", authn.UnknownKey},
		"not JSON":           {`<html>`, "", authn.UnknownKey},
		"no keys":            {`{}`, "", authn.UnknownKey},
		"keys not a list":    {`{"keys":{"a":1}}`, "", authn.UnknownKey},
		"a malformed secret": {`{"keys":[` + es + `,{"kid":1,"kty":"oct","k":"AAAA"}]}`, "", authn.UnknownKey},
		"two sets":           {`{"keys":[` + es + `],"keys":[]}`, "", authn.UnknownKey},
	} {
		p := &published{t: t}
		p.publish("a=RS256")
		a, b := authtest.Sign(t, "RS256", "a", authtest.Claims("exp", nil)), authtest.Sign(t, "ES256", "b", authtest.Claims("exp", nil))
		story(t, p, func(t *testing.T, j *jwt.Verifier) {
			p.change(func() { p.set = c.set })
			time.Sleep(61 * time.Minute)
			if got := verify(t, j, a); got != c.a {
				t.Errorf("%s: the old key: %q, want %q", name, got, c.a)
			}
			if got := verify(t, j, b); got != c.b {
				t.Errorf("%s: the new key: %q, want %q", name, got, c.b)
			}
		})
	}
}

// TestPublishedKeysWithAConfiguredKey checks that a configured key without an id does not hide
// the published key that a token names.
func TestPublishedKeysWithAConfiguredKey(t *testing.T) {
	other, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	p := &published{t: t}
	p.publish("a=RS256")
	forever := authtest.Claims("exp", nil)
	token, unnamed := authtest.Sign(t, "RS256", "a", forever), authtest.Sign(t, "RS256", "", forever)
	own := authtest.SignRaw(t, "RS256", other, `{"alg":"RS256","kid":"mine"}`, authtest.ToJSON(t, forever))
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancel(t.Context())
		defer func() { end(); synctest.Wait() }()
		j, err := jwt.New(ctx, jwt.Options{Issuers: []jwt.Issuer{{
			Algorithms: []string{"RS256"}, ExpiryOptional: true, Keys: []jwt.Key{{Algorithm: "RS256", Value: &other.PublicKey}},
			JWKS: (&jwt.JWKS{URL: "https://issuer.test/keys", Refresh: time.Hour, Keep: 3 * time.Hour}).WithFault(p),
		}}})
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string]string{"published, named": token, "published, unnamed": unnamed, "configured": own} {
			if got := verify(t, j, text); got != "" {
				t.Errorf("%s: %q", name, got)
			}
		}
	})
}
