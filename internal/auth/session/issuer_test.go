package session_test

import (
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
	"rookery/internal/auth/session"
	"rookery/internal/auth/sigv4"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
)

var (
	oldKey = session.Key{ID: "k.1", Secret: []byte("the-first-secret-of-thirty-two-bytes")}
	newKey = session.Key{ID: "k2", Secret: []byte("the-second-secret-of-thirty-two-bytes")}
)

func tokensOf(t testing.TB, name, audience string) *jwt.Verifier {
	issuer := authtest.Issuer(name, "HS256")
	issuer.Audience = []string{audience}
	return authtest.NewJWT(t, jwt.Options{Issuers: []jwt.Issuer{issuer}})
}

// issuerWith returns an issuer whose clock stands at noon, with a lifetime of two hours.
func issuerWith(t testing.TB, tokens *jwt.Verifier, keys ...session.Key) *session.Issuer {
	i, err := session.New(session.Options{Keys: keys, Lifetime: 2 * time.Hour, Tokens: tokens, Now: authtest.AtNoon})
	testkit.Must(t, err)
	return i
}

func newIssuer(t testing.TB, keys ...session.Key) *session.Issuer {
	return issuerWith(t, tokensOf(t, "cluster", "rookery"), keys...)
}

// token returns a JWT that expires an hour after noon.
func token(t testing.TB, changes ...any) string {
	return authtest.Sign(t, "HS256", "", authtest.Claims(append([]any{"iss", "cluster", "aud", "rookery"}, changes...)...))
}

func exchange(t testing.TB, i *session.Issuer, changes ...any) *sigv4.Session {
	s, _, err := i.Exchange(t.Context(), token(t, changes...), 0)
	testkit.Must(t, err)
	return s
}

func TestAnotherNodeOpensTheSession(t *testing.T) {
	claims := []any{"id", int64(1<<62 + 1), "groups", []string{"<a>", "ü\u2028"}, "pod", map[string]any{"name": "visible", "n": 1.5}}
	made := exchange(t, newIssuer(t, oldKey), claims...)
	opened, err := newIssuer(t, oldKey).Open(made.Token)
	testkit.Must(t, err)
	if !reflect.DeepEqual(opened, made) {
		t.Errorf("%+v, want %+v", opened, made)
	}
	if !regexp.MustCompile(`^ASIA[A-Z2-7]{16}$`).MatchString(made.AccessKey) || len(made.Secret) != 40 {
		t.Errorf("%+v", made)
	}
	if again := exchange(t, newIssuer(t, oldKey), claims...); again.AccessKey == made.AccessKey || again.Secret == made.Secret {
		t.Error("two sessions have the same credentials")
	}
}

// Nodes of different releases must agree on the token's format and on the derived keys.
func TestFormatStays(t *testing.T) {
	const sealed = "k.1.uWwc-Ay_fdsmSTADvdh02AhXuckCMS5bCLkcxr9BiRX6jOD9kJzUFwCS2DQThSBkmaSHDdCucHwe9Dhmn92ndNL2fGs"
	s, err := newIssuer(t, oldKey).Open(sealed)
	testkit.Must(t, err)
	if s.AccessKey != "ASIALRVIIF3K5H3IBDI3" || s.Secret != "yTR-RIOUUVc1VAd4K_oNXQ59F1uM3jHYdxcjxjsr" || s.Claims["sub"] != "7" ||
		!s.Expires.Equal(authtest.Noon.Add(2*time.Hour)) {
		t.Errorf("%+v", s)
	}
}

func TestSessionLastsForItsLifetimeUnlessTheClientWantsLess(t *testing.T) {
	for atMost, want := range map[time.Duration]time.Duration{0: 2 * time.Hour, 3 * time.Hour: 2 * time.Hour, time.Minute: time.Minute} {
		s, _, err := newIssuer(t, oldKey).Exchange(t.Context(), token(t), atMost)
		if err != nil || !s.Expires.Equal(authtest.Noon.Add(want)) {
			t.Errorf("at most %s: %+v, %v", atMost, s, err)
		}
	}
}

func TestSessionsEndWithTheirKeyIssuerOrAudience(t *testing.T) {
	before, after := exchange(t, newIssuer(t, oldKey, newKey)), exchange(t, newIssuer(t, newKey, oldKey))
	for name, c := range map[string]struct {
		issuer        *session.Issuer
		before, after bool
	}{
		"both keys":        {newIssuer(t, newKey, oldKey), true, true},
		"the new key":      {newIssuer(t, newKey), false, true},
		"another secret":   {newIssuer(t, session.Key{ID: oldKey.ID, Secret: newKey.Secret}), false, false},
		"another issuer":   {issuerWith(t, tokensOf(t, "other", "rookery"), oldKey, newKey), false, false},
		"another audience": {issuerWith(t, tokensOf(t, "cluster", "other"), oldKey, newKey), false, false},
	} {
		_, beforeErr := c.issuer.Open(before.Token)
		_, afterErr := c.issuer.Open(after.Token)
		if (beforeErr == nil) != c.before || (afterErr == nil) != c.after {
			t.Errorf("%s: %v, %v", name, beforeErr, afterErr)
		}
	}
}

func TestTokensThatAreNotExchanged(t *testing.T) {
	for reason, jwt := range map[string]string{
		authn.Expired:         token(t, "exp", authtest.Noon.Add(-time.Hour).Unix()),
		jwt.WrongAudience:     token(t, "aud", "other"),
		jwt.Malformed:         "text",
		auth.OtherCertificate: token(t, "cnf", map[string]any{"x5t#S256": "hash"}),
		session.LargeClaims:   token(t, "groups", authtest.Noise(8000)),
	} {
		if s, _, err := newIssuer(t, oldKey).Exchange(t.Context(), jwt, 0); s != nil || authn.AsDenied(err).Reason != reason {
			t.Errorf("%v, want %s", err, reason)
		}
	}
}

// The claims are those of an access token of Entra ID, which has up to 200 groups.
func TestMemberOfManyGroupsKeepsAllClaims(t *testing.T) {
	i, ids := newIssuer(t, session.Key{ID: strings.Repeat("k", 64), Secret: oldKey.Secret}), authtest.Groups(204)
	made := exchange(t, i, "groups", ids[:200], "oid", ids[200], "tid", ids[201], "azp", ids[202], "sid", ids[203],
		"aio", authtest.Noise(200), "rh", authtest.Noise(60), "sub", authtest.Noise(43), "uti", authtest.Noise(22),
		"name", "Ann Example", "preferred_username", "ann@example.com", "scp", "lake.read", "ver", "2.0",
		"idp", "https://login.microsoftonline.com/"+ids[201]+"/v2.0")
	opened, err := i.Open(made.Token)
	testkit.Must(t, err)
	if !reflect.DeepEqual(opened.Claims, made.Claims) {
		t.Errorf("got %v, want %v", opened.Claims, made.Claims)
	}
}

func TestEveryIssuedTokenOpensAndHasAtMost7KiB(t *testing.T) {
	i, longest := newIssuer(t, oldKey), 0
	for length := 6700; length < 7200; length += 4 {
		made, _, err := i.Exchange(t.Context(), token(t, "text", authtest.Noise(length)), 0)
		if err != nil {
			continue
		}
		_, err = i.Open(made.Token)
		testkit.Must(t, err)
		longest = max(longest, len(made.Token))
	}
	if longest > 7<<10 || longest < 7<<10-16 {
		t.Errorf("the longest token has %d bytes, want nearly 7 KiB", longest)
	}
}

func TestLongestJWTIsExchangedIfItsClaimsCompress(t *testing.T) {
	i := newIssuer(t, oldKey)
	_, err := i.Open(exchange(t, i, "text", strings.Repeat("a", jwt.MaxTokenBytes*3/4-200)).Token)
	testkit.Must(t, err)
}

func TestEveryChangeOfATokenIsRefused(t *testing.T) {
	i := newIssuer(t, oldKey, session.Key{ID: "k.2", Secret: oldKey.Secret})
	valid := exchange(t, i).Token
	for at := range len(valid) {
		changed := []string{valid[:at], valid[:at] + valid[at+1:]}
		for _, c := range []string{"A", "B", "2", ".", "\n", "="} {
			changed = append(changed, valid[:at]+c+valid[at+1:], valid[:at]+c+valid[at:], valid+c)
		}
		for _, text := range changed {
			if _, err := i.Open(text); err == nil && text != valid {
				t.Fatalf("%q is accepted in place of %q", text, valid)
			}
		}
	}
}

func FuzzOpen(f *testing.F) {
	i := newIssuer(f, oldKey)
	for _, seed := range []string{"", ".", "k.1.", "k.1.AAAA", "k.1." + strings.Repeat("A", 64), strings.Repeat("k.1.", 2000)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := i.Open(text); err == nil {
			t.Errorf("a token that was never issued opens %+v", s)
		}
	})
}
