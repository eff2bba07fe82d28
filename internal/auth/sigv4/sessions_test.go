package sigv4

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth/authn"
	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
)

// countingOpener opens every token, and counts how often.
type countingOpener struct {
	opened int
	claims map[string]any
}

func (o *countingOpener) Open(token string) (*Session, error) {
	o.opened++
	return &Session{AccessKey: "ASIA" + token, Secret: "secret", Token: token, Claims: o.claims, Expires: time.Now().Add(time.Hour)}, nil
}

func TestSessionsAreCachedWithinTheLimit(t *testing.T) {
	opener := new(countingOpener)
	cache := NewSessions(opener)
	v, err := New(nil, nil)
	testkit.Must(t, err)
	v.Accept(cache)
	send := func(secret string, sessions int) {
		for i := range sessions {
			r, token := httptest.NewRequest(http.MethodGet, "http://cache.test/b/o", nil), strconv.Itoa(i)
			sigtest.Signer{AccessKey: "ASIA" + token, Secret: secret, Token: token}.Sign(r)
			_, err := v.Identify(t.Context(), &authn.Request{Method: r.Method, Target: "/b/o", Host: r.Host, Header: r.Header})
			if (err == nil) != (secret == "secret") {
				t.Fatalf("with %q: %v", secret, err)
			}
		}
	}
	if send("wrong", 10); len(cache.open) != 0 {
		t.Errorf("%d sessions are cached without a valid signature", len(cache.open))
	}
	const many = maxDerived + 100
	opener.opened = 0
	send("secret", many)
	if send("secret", many); opener.opened != many {
		t.Errorf("%d sessions were opened %d times", many, opener.opened)
	}
	cache.maxBytes = 10 * cache.bytes / many
	if send("secret", many+20); cache.bytes > cache.maxBytes || len(cache.open) != 10 {
		t.Errorf("%d sessions in %d bytes", len(cache.open), cache.bytes)
	}
}

func TestCacheCountsAllThatASessionKeeps(t *testing.T) {
	claims := map[string]any{"a": slices.Repeat([]any{map[string]any{"": nil}}, 100)}
	cache, token := NewSessions(&countingOpener{claims: claims}), strings.Repeat("t", 7000)
	v, err := New(nil, nil)
	testkit.Must(t, err)
	v.Accept(cache)
	r := httptest.NewRequest(http.MethodGet, "http://cache.test/b/o", nil)
	sigtest.Signer{AccessKey: "ASIA" + token, Secret: "secret", Token: token}.Sign(r)
	_, err = v.Identify(t.Context(), &authn.Request{Method: r.Method, Target: "/b/o", Host: r.Host, Header: r.Header})
	testkit.Must(t, err)
	if want := len(token) + authn.MemoryOf(claims); cache.bytes < want {
		t.Errorf("got %d bytes, want at least %d", cache.bytes, want)
	}
}
