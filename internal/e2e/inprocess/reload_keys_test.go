package inprocess

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/config"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// withTokens returns a file whose one bucket requires tokens.
func withTokens(t *testing.T, section string) file {
	return withAuthFile(t, section, "{enabled: true, jwt: {enabled: true}}")
}

func withAuthFile(t *testing.T, jwtSection, authSection string) file {
	c := &config.Config{Buckets: make([]config.Bucket, 1)}
	withAuth(t, jwtSection, authSection)(c, nil)
	return func(to *config.Config) error {
		to.JWT, to.Buckets[0].Auth = c.JWT, c.Buckets[0].Auth
		return nil
	}
}

// with reads an object with a token, and returns the status.
func (r *reloading) with(token, key string) int {
	r.T.Helper()
	return r.do(0, http.MethodGet, r.target(0, key), http.Header{"Authorization": {"Bearer " + token}}).Status
}

func tokenBy(t *testing.T, method jwt.SigningMethod, key any) string {
	t.Helper()
	text, err := jwt.NewWithClaims(method, jwt.MapClaims{"sub": "7", "exp": time.Now().Add(time.Hour).Unix()}).SignedString(key)
	testkit.Must(t, err)
	return text
}

// TestReloadDropsCachedTokens checks that a cached token becomes invalid when a reload removes
// its key.
func TestReloadDropsCachedTokens(t *testing.T) {
	other := strings.Repeat("x", 40)
	section := func(secret string) file {
		return withTokens(t, "{enabled: true, algorithm: HS256, secret: "+secret+"}")
	}
	c := newReloading(t, 1, section(tokenSecret))
	c.put("k", 1000, s3test.Meta{})
	old, young := tokenBy(t, jwt.SigningMethodHS256, []byte(tokenSecret)), tokenBy(t, jwt.SigningMethodHS256, []byte(other))
	for range 2 {
		if got := c.with(old, "k"); got != 200 {
			t.Fatalf("before: %d", got)
		}
	}
	if done := c.reload(0, section(other)); len(done.Changed) == 0 || strings.Contains(fmt.Sprint(done.Changed), other) {
		t.Errorf("changed: %q", done.Changed)
	}
	if got := c.with(old, "k"); got != 403 {
		t.Errorf("the old key's token: %d", got)
	}
	if got := c.with(young, "k"); got != 200 {
		t.Errorf("the new key's token: %d", got)
	}
}

// TestAReloadReadsKeyFiles checks that a reload reads a key file again even if the
// configuration is unchanged, and is refused if the file is unreadable.
func TestAReloadReadsKeyFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key.pem")
	write := func() *ecdsa.PrivateKey {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		testkit.Must(t, err)
		der, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
		testkit.Must(t, err)
		text := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
		text = "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") // as an editor on Windows saves it
		testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
		return key
	}
	old := tokenBy(t, jwt.SigningMethodES256, write())
	same := withTokens(t, "{enabled: true, algorithm: ES256, audience: [], ecdsa_public_key_path: "+path+"}")
	c := newReloading(t, 1, same)
	c.put("k", 1000, s3test.Meta{})
	if got := c.with(old, "k"); got != 200 {
		t.Fatalf("before: %d", got)
	}
	young := tokenBy(t, jwt.SigningMethodES256, write())
	if done := c.reload(0, same); len(done.Changed) != 0 {
		t.Errorf("changed: %q", done.Changed)
	}
	if was, is := c.with(old, "k"), c.with(young, "k"); was != 403 || is != 200 {
		t.Errorf("the old key's token: %d, the new key's: %d", was, is)
	}
	testkit.Must(t, os.WriteFile(path, []byte("no key"), 0o600))
	if status, _, text := c.post(0); status != 422 || !strings.Contains(text, path) {
		t.Errorf("a broken file: %d %s", status, text)
	}
	if is := c.with(young, "k"); is != 200 {
		t.Errorf("after a refused reload: %d", is)
	}
}

// TestAReloadLosesNoPublishedKeys checks that published keys stay in use while the issuer's
// server is down. A reload to another URL is refused if no keys can be fetched from there. The issuer is one
// of all buckets, or of one.
func TestAReloadLosesNoPublishedKeys(t *testing.T) {
	t.Run("all buckets", func(t *testing.T) {
		checkPublishedKeysAreKept(t, func(url string) file {
			return withTokens(t, fmt.Sprintf("{enabled: true, algorithm: EdDSA, audience: [], jwks_url: %q}", url))
		})
	})
	t.Run("one bucket", func(t *testing.T) {
		checkPublishedKeysAreKept(t, func(url string) file {
			return withAuthFile(t, "{enabled: false}",
				fmt.Sprintf("{enabled: true, jwt: {algorithm: EdDSA, audience: [], jwks_url: %q}}", url))
		})
	})
}

func checkPublishedKeysAreKept(t *testing.T, with func(url string) file) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	testkit.Must(t, err)
	var down atomic.Bool
	issuer := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","kid":"a","x":%q}]}`,
			base64.RawURLEncoding.EncodeToString(public))
	}))
	section := func(path string) file { return with(issuer.URL + path) }
	c := newReloading(t, 1, section("/keys"))
	c.put("k", 1000, s3test.Meta{})
	token := tokenBy(t, jwt.SigningMethodEdDSA, private)
	reads := func(what string) {
		t.Helper()
		if got := c.with(token, "k"); got != 200 {
			t.Errorf("%s: %d", what, got)
		}
	}
	reads("at first")
	down.Store(true)
	c.reload(0, section("/keys"))
	reads("the issuer is down")
	c.write(0, section("/elsewhere"))
	if status, _, text := c.post(0); status != 422 || !strings.Contains(text, "cannot be fetched") {
		t.Errorf("another URL, while its server is down: %d %s", status, text)
	}
	reads("after a refused reload")
	c.reload(0, section("/keys"))
	reads("and another")
	down.Store(false)
	c.reload(0, section("/elsewhere"))
	reads("elsewhere")
}
