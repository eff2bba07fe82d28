package inprocess

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/auth"
	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// caller is a kind of client, with the buckets in which it may read and list the objects of
// user 7.
type caller struct {
	name  string
	reads []string // in addition to the open bucket
	proof func(t *testing.T, r *http.Request)
}

// may reports whether the caller may read the object in a state.
func (w *caller) may(b string, s *state) bool {
	if b == "urls" && s.query != "" {
		return false // signed URLs do not allow lists
	}
	return b == "open" || slices.Contains(w.reads, b)
}

// bearer returns a function that adds a token. change modifies the claims of a valid token.
func bearer(secret string, change func(jwt.MapClaims)) func(*testing.T, *http.Request) {
	return func(_ *testing.T, r *http.Request) {
		claims := jwt.MapClaims{"iss": "https://issuer.test", "aud": "rookery", "sub": "7", "exp": time.Now().Add(time.Hour).Unix()}
		if change != nil {
			change(claims)
		}
		web.Bearer(web.Token(secret, claims))(r)
	}
}

func claim(name string, value any) func(jwt.MapClaims) {
	return func(c jwt.MapClaims) { c[name] = value }
}

// proxySigner signs with the key that the nodes accept.
var proxySigner = sigtest.Signer{AccessKey: "AKIDPROXY", Secret: signingSecret, Region: "eu-1"}

func sigV4(secret string) func(*testing.T, *http.Request) {
	signer := proxySigner
	signer.Secret, signer.Payload = secret, sigtest.Hash("")
	return func(_ *testing.T, r *http.Request) { signer.Sign(r) }
}

// presigned returns a function that presigns the URL for an hour, with a date in the past.
func presigned(ago time.Duration) func(*testing.T, *http.Request) {
	return func(_ *testing.T, r *http.Request) {
		signer := proxySigner
		signer.At = time.Now().Add(-ago)
		bare := &http.Request{Method: r.Method, URL: r.URL, Host: r.Host, Header: http.Header{}}
		signer.Presign(bare, time.Hour)
		r.URL = bare.URL
	}
}

// signedURL returns a function that signs the URL with Rookery's own scheme. change modifies
// the key and the input of a valid signature, and forge the signed query. Either may be nil.
func signedURL(change func(*auth.SignedURLKey, *auth.URLToSign), forge func(query string) string) func(*testing.T, *http.Request) {
	return func(t *testing.T, r *http.Request) {
		b, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		if name == "" { // a list of objects or of buckets
			b, name = "urls", "users/7/"
		}
		key := auth.SignedURLKey{ID: "web", Secret: []byte(urlSecret)}
		u := auth.URLToSign{Bucket: b, Name: name, Query: r.URL.RawQuery, Expires: time.Now().Add(time.Hour), From: "127.0.0.0/8"}
		if change != nil {
			change(&key, &u)
		}
		query, err := key.Sign(&u)
		testkit.Must(t, err)
		if forge != nil {
			query = forge(query)
		}
		r.URL.RawQuery = query
	}
}

var expiry = regexp.MustCompile(`rk-expires=\d+`)

// laterExpiry changes only the expiry, and keeps the order of the parameters.
func laterExpiry(query string) string {
	return expiry.ReplaceAllString(query, "rk-expires="+strconv.FormatInt(time.Now().Add(90*time.Minute).Unix(), 10))
}

var callers = []caller{
	{"anonymous", nil, func(*testing.T, *http.Request) {}},
	{"wrong key", nil, bearer(strings.Repeat("another secret of as many bytes", 2), nil)},
	{"expired", nil, bearer(tokenSecret, claim("exp", time.Now().Add(-time.Hour).Unix()))},
	{"wrong audience", nil, bearer(tokenSecret, claim("aud", "elsewhere"))},
	{"right reader", []string{"tokens", "claims", "policy"}, bearer(tokenSecret, nil)},
	{"reader of others", []string{"tokens"}, bearer(tokenSecret, claim("sub", "70"))},
	{"admin", []string{"tokens", "claims", "policy"}, bearer(tokenSecret, func(c jwt.MapClaims) { c["sub"], c["role"] = "1", "admin" })},
	{"SigV4", []string{"signed"}, sigV4(signingSecret)},
	{"SigV4 of another secret", nil, sigV4("the secret of another account")},
	{"presigned", []string{"signed"}, presigned(0)},
	{"presigned, expired", nil, presigned(2 * time.Hour)},
	{"signed URL", []string{"urls"}, signedURL(nil, nil)},
	{
		"signed URL, expired", nil,
		signedURL(func(_ *auth.SignedURLKey, u *auth.URLToSign) { u.Expires = time.Now().Add(-time.Second) }, nil),
	},
	{"signed URL of another name", nil, signedURL(func(_ *auth.SignedURLKey, u *auth.URLToSign) { u.Name += "0" }, nil)},
	{"signed URL for another address", nil, signedURL(func(_ *auth.SignedURLKey, u *auth.URLToSign) { u.From = "192.0.2.1" }, nil)},
	{"signed URL of another secret", nil, signedURL(func(k *auth.SignedURLKey, _ *auth.URLToSign) {
		k.Secret = []byte("a secret of somebody else's, as long")
	}, nil)},
	{"signed URL of an unknown key", nil, signedURL(func(k *auth.SignedURLKey, _ *auth.URLToSign) { k.ID = "app" }, nil)},
	{"signed URL, its expiry changed", nil, signedURL(nil, laterExpiry)},
}
