package jwt_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/auth/jwt"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
)

func withTokenFile(url, path string) jwt.Options {
	keys := &jwt.JWKS{URL: url, Refresh: 10 * time.Millisecond, Keep: time.Hour, TokenFile: path}
	return jwt.Options{Issuers: []jwt.Issuer{{Algorithms: []string{"EdDSA"}, JWKS: keys}}}
}

func TestTokenFileIsReadForEachFetch(t *testing.T) {
	var sent atomic.Value
	set := `{"keys":[` + authtest.ToJSON(t, jwk(t, "k", "EdDSA").MarshalPublic()) + `]}`
	server, _ := authtest.Servers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent.Store(r.Header.Get("Authorization"))
		_, _ = io.WriteString(w, set)
	}))
	path := filepath.Join(t.TempDir(), "token")
	testkit.Must(t, os.WriteFile(path, []byte("first"), 0o600))
	authtest.NewJWT(t, withTokenFile(server.URL, path))
	for want, saved := range map[string]string{"a": "a\n", "b": "\ufeffb\r\n", "c": "\xff\xfec\x00\r\x00\n\x00"} {
		testkit.Must(t, os.WriteFile(path, []byte(saved), 0o600))
		testkit.Until(t, "a fetch has the token "+want, func() bool { return sent.Load() == "Bearer "+want })
	}
}

// Kubernetes refuses a request that does not accept the media type of RFC 7517 §8.5.
func TestKeysAreFetchedAsAKeySet(t *testing.T) {
	set := `{"keys":[` + authtest.ToJSON(t, jwk(t, "k", "EdDSA").MarshalPublic()) + `]}`
	server, _ := authtest.Servers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Accept"), "application/jwk-set+json") {
			w.WriteHeader(http.StatusNotAcceptable)
		}
		_, _ = io.WriteString(w, set)
	}))
	tokens := authtest.NewJWT(t, withTokenFile(server.URL, ""))
	testkit.Until(t, "the token is accepted", func() bool {
		_, err := tokens.Verify(t.Context(), authtest.Sign(t, "EdDSA", "k", authtest.Claims()))
		return err == nil
	})
}

func TestUnusableTokenFilesAreRefused(t *testing.T) {
	server, _ := authtest.Servers(t, http.NotFoundHandler())
	dir := t.TempDir()
	paths := []string{dir, filepath.Join(dir, "missing")}
	for name, text := range map[string]string{"empty": "\n", "two": "s3cret\ns3cret", "long": strings.Repeat("s3cret", 11_000)} {
		paths = append(paths, filepath.Join(dir, name))
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for _, path := range paths {
		_, err := jwt.New(t.Context(), withTokenFile(server.URL, path))
		if err == nil || !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v", path, err)
		}
	}
}
