package authtest

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	gojwt "github.com/golang-jwt/jwt/v5"

	"rookery/internal/auth"
	"rookery/internal/auth/jwt"
	"rookery/internal/testkit"
)

// Noon is the time in the tests of tokens.
var Noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// AtNoon is a clock that stands at Noon.
func AtNoon() time.Time { return Noon }

// Secret is long enough for every HMAC algorithm.
var Secret = []byte(strings.Repeat("0123456789abcdef", 4))

// Pair is a key pair. For HMAC, both are the secret.
type Pair struct{ Private, Public any }

// Pairs generates the keys once for each test binary, by algorithm.
var Pairs = sync.OnceValue(func() map[string]Pair {
	made := map[string]Pair{}
	for _, name := range []string{"HS256", "HS384", "HS512"} {
		made[name] = Pair{Secret, Secret}
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		panic(err)
	}
	for _, name := range []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"} {
		made[name] = Pair{key, &key.PublicKey}
	}
	curves := map[string]elliptic.Curve{"ES256": elliptic.P256(), "ES384": elliptic.P384(), "ES512": elliptic.P521()}
	for name, curve := range curves {
		key, err := ecdsa.GenerateKey(curve, rand.Reader)
		if err != nil {
			panic(err)
		}
		made[name] = Pair{key, &key.PublicKey}
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		panic(err)
	}
	made["EdDSA"] = Pair{private, public}
	return made
})

// Claims returns the claims of a token that is valid at noon, with changes given as name,
// value, name, value. A nil value removes the claim.
func Claims(changes ...any) map[string]any {
	all := map[string]any{"sub": "7", "exp": Noon.Add(time.Hour).Unix()}
	for i := 0; i < len(changes); i += 2 {
		all[changes[i].(string)] = changes[i+1]
		if changes[i+1] == nil {
			delete(all, changes[i].(string))
		}
	}
	return all
}

// Sign returns a signed token. An empty kid is left out.
func Sign(t testing.TB, algorithm, kid string, claims map[string]any) string {
	t.Helper()
	header := map[string]any{"alg": algorithm, "typ": "JWT"}
	if kid != "" {
		header["kid"] = kid
	}
	return SignRaw(t, algorithm, Pairs()[algorithm].Private, ToJSON(t, header), ToJSON(t, claims))
}

// SignRaw signs a header and a payload without changing them.
func SignRaw(t testing.TB, algorithm string, key any, header, payload string) string {
	t.Helper()
	text := base64.RawURLEncoding.EncodeToString([]byte(header)) + "." +
		base64.RawURLEncoding.EncodeToString([]byte(payload))
	signature, err := gojwt.GetSigningMethod(algorithm).Sign(text, key)
	testkit.Must(t, err)
	return text + "." + base64.RawURLEncoding.EncodeToString(signature)
}

// ToJSON returns a value as JSON.
func ToJSON(t testing.TB, value any) string {
	t.Helper()
	text, err := json.Marshal(value)
	testkit.Must(t, err)
	return string(text)
}

// NewJWT returns a verifier whose clock is fixed at noon, unless o has another.
func NewJWT(t testing.TB, o jwt.Options) *jwt.Verifier {
	t.Helper()
	if o.Now == nil {
		o.Now = AtNoon
	}
	j, err := jwt.New(t.Context(), o)
	testkit.Must(t, err)
	return j
}

// Issuer returns an issuer that signs with the keys in Pairs.
func Issuer(name string, algorithms ...string) jwt.Issuer {
	i := jwt.Issuer{Name: name, Algorithms: algorithms}
	for _, a := range algorithms {
		i.Keys = append(i.Keys, jwt.Key{Algorithm: a, Value: Pairs()[a].Public})
	}
	return i
}

// WithBearer returns a read with an Authorization header for each token.
func WithBearer(tokens ...string) *auth.Request {
	r := &auth.Request{Method: http.MethodGet, Target: "/b/o", Bucket: "b", Name: "o"}
	header := http.Header{}
	for _, token := range tokens {
		header.Add("Authorization", "Bearer "+token)
	}
	r.Header = header
	return r
}
