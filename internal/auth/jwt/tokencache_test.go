package jwt

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gojwt "github.com/golang-jwt/jwt/v5"
	"go.uber.org/goleak"

	"rookery/internal/auth/authn"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// aSecret is for HS256.
var aSecret = []byte(strings.Repeat("s", 32))

func aToken(t testing.TB, more any, expires time.Time) string {
	t.Helper()
	token := gojwt.NewWithClaims(gojwt.SigningMethodHS256, gojwt.MapClaims{"sub": "7", "exp": expires.Unix(), "more": more})
	text, err := token.SignedString(aSecret)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func aJWT(t testing.TB, now func() time.Time) *Verifier {
	t.Helper()
	j, err := New(t.Context(), Options{Now: now, Issuers: []Issuer{{
		Algorithms: []string{"HS256"}, Leeway: 10 * time.Second, Keys: []Key{{Value: aSecret}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// TestCachedTokensExpire checks that a cached token is not parsed again, and that it becomes
// invalid when it expires and when its key is removed. Another verifier does not share the
// cache.
func TestCachedTokensExpire(t *testing.T) {
	now := time.Unix(2_000_000_000, 0)
	j := aJWT(t, func() time.Time { return now })
	token := aToken(t, 1, now.Add(time.Minute))
	first, err := j.Verify(t.Context(), token)
	if err != nil {
		t.Fatal(err)
	}
	now = now.Add(69 * time.Second) // within the leeway
	if again, err := j.Verify(t.Context(), token); again != first {
		t.Errorf("%p, %v is not the identity of before, %p", again, err, first)
	}
	now = now.Add(time.Second)
	if who, err := j.Verify(t.Context(), token); err == nil {
		t.Errorf("it has expired: %+v", who)
	}

	token = aToken(t, 2, now.Add(time.Minute))
	if _, err = j.Verify(t.Context(), token); err != nil {
		t.Fatal(err)
	}
	if other, err := aJWT(t, func() time.Time { return now }).Verify(t.Context(), token); err != nil || other == first {
		t.Errorf("another verifier: %v", err)
	}
	j.any.keys[0].gone.Store(true)
	if who, err := j.Verify(t.Context(), token); err == nil {
		t.Errorf("its key is gone: %+v", who)
	}
}

// TestTokenCacheIsBounded checks that refused tokens are not cached, and that the cache stays
// within its limit.
func TestTokenCacheIsBounded(t *testing.T) {
	now := time.Unix(2_000_000_000, 0)
	j := aJWT(t, func() time.Time { return now })
	if _, err := j.Verify(t.Context(), aToken(t, 0, now.Add(-time.Minute))); err == nil {
		t.Error("an expired token is accepted")
	}
	if entries, _ := j.cache.size(); entries != 0 {
		t.Errorf("%d entries for a token that is refused", entries)
	}
	last, most := "", 0
	for i := range 3000 {
		last = aToken(t, fmt.Sprint(i, strings.Repeat("x", i%8000)), now.Add(time.Hour))
		if _, err := j.Verify(t.Context(), last); err != nil {
			t.Fatal(err)
		}
		_, bytes := j.cache.size()
		most = max(most, bytes)
	}
	entries, bytes := j.cache.size()
	if most > tokenCacheBytes || bytes < tokenCacheBytes/2 || entries == 0 || entries >= 3000 {
		t.Errorf("%d entries of %d bytes, %d at the most", entries, bytes, most)
	}
	if _, v := j.cache.get(last); v == nil {
		t.Error("the last token is not cached")
	}
}

// TestTokensInUseStayCached sends one token again and again, among more than the cache can hold.
func TestTokensInUseStayCached(t *testing.T) {
	now := time.Unix(2_000_000_000, 0)
	j := aJWT(t, func() time.Time { return now })
	verify := func(more any) *authn.Identity {
		who, err := j.Verify(t.Context(), aToken(t, more, now.Add(time.Hour)))
		if err != nil {
			t.Fatal(err)
		}
		return who
	}
	used, unused := verify("used"), verify("unused")
	for i := range 3000 {
		verify(fmt.Sprint(i, strings.Repeat("x", 2000)))
		if verify("used") != used {
			t.Fatalf("the token in use was evicted after %d others", i+1)
		}
	}
	if verify("unused") == unused {
		t.Error("the unused token is still cached")
	}
}

// TestAReplacedTokenCountsOnce verifies a cached token again, as after a change of its key.
func TestAReplacedTokenCountsOnce(t *testing.T) {
	cache := NewTokenCache().part()
	for range 3 {
		cache.put("token", nil, new(verified))
	}
	if entries, bytes := cache.size(); entries != 1 || bytes >= 2*valueBytes {
		t.Errorf("%d entries of %d bytes", entries, bytes)
	}
}

func TestTokenWhoseClaimsExceedAShardIsNotCached(t *testing.T) {
	now := time.Unix(2_000_000_000, 0)
	j := aJWT(t, func() time.Time { return now })
	objects := slices.Repeat([]any{map[string]int{"": 0}}, 1600)
	if _, err := j.Verify(t.Context(), aToken(t, objects, now.Add(time.Hour))); err != nil {
		t.Fatal(err)
	}
	if entries, bytes := j.cache.size(); entries != 0 {
		t.Errorf("got %d entries of %d bytes, want none", entries, bytes)
	}
}

// size returns the number of cached tokens and their estimated size.
func (r *tokenCache) size() (entries, bytes int) {
	for i := range r.shards {
		s := &r.shards[i]
		s.mu.Lock()
		entries, bytes = entries+len(s.queue), bytes+s.bytes
		s.mu.Unlock()
	}
	return entries, bytes
}

func BenchmarkCachedToken(b *testing.B) {
	j := aJWT(b, time.Now)
	token := aToken(b, strings.Repeat("x", 300), time.Now().Add(time.Hour))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := j.Verify(b.Context(), token); err != nil {
			b.Fatal(err)
		}
	}
}

// TestJWTsShareOneCache checks that JWTs with a common cache do not share its results: a token
// that one of them has accepted is refused by a JWT with another secret.
func TestJWTsShareOneCache(t *testing.T) {
	now := time.Unix(2_000_000_000, 0)
	cache := NewTokenCache()
	with := func(secret string) *Verifier {
		j, err := New(t.Context(), Options{Cache: cache, Now: func() time.Time { return now }, Issuers: []Issuer{{
			Algorithms: []string{"HS256"}, Keys: []Key{{Value: []byte(secret)}},
		}}})
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	right, other := with(string(aSecret)), with(strings.Repeat("o", 32))
	token := aToken(t, 1, now.Add(time.Minute))
	first, err := right.Verify(t.Context(), token)
	if err != nil {
		t.Fatal(err)
	}
	other.cache.seed = right.cache.seed // as if both hashes were equal
	if who, err := other.Verify(t.Context(), token); err == nil {
		t.Errorf("the other secret's JWT accepts %+v", who)
	}
	if again, err := right.WithSources([]Source{{Type: InQuery, Name: "t"}}).Verify(t.Context(), token); again != first {
		t.Errorf("%v: the same JWT with other sources has verified the token again", err)
	}
	if entries, _ := right.cache.size(); entries != 1 {
		t.Errorf("%d entries", entries)
	}
}
