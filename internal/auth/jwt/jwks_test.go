package jwt_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/MicahParks/jwkset"
	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
	"rookery/internal/testkit/authtest"
)

// published is an issuer's key set, served by a fake transport.
type published struct {
	t testing.TB

	mu    sync.Mutex
	set   string
	fails error
	hangs bool
	asked int
}

func (p *published) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	p.asked++
	set, fails, hangs := p.set, p.fails, p.hangs
	p.mu.Unlock()
	if hangs {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	if fails != nil {
		return nil, fails
	}
	time.Sleep(50 * time.Millisecond) // on synctest's clock
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(set))}, nil
}

// publish replaces the set. Each key is written as "kid=algorithm".
func (p *published) publish(keys ...string) {
	p.t.Helper()
	all := make([]string, len(keys))
	for i, k := range keys {
		id, algorithm, _ := strings.Cut(k, "=")
		all[i] = authtest.ToJSON(p.t, jwk(p.t, id, algorithm).MarshalPublic())
	}
	p.change(func() { p.set = `{"keys":[` + strings.Join(all, ",") + `]}` })
}

func (p *published) change(how func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	how()
}

func (p *published) times() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.asked
}

func jwk(t testing.TB, id, algorithm string) jwkset.JWK {
	t.Helper()
	key, err := jwkset.NewJWKFromKey(authtest.Pairs()[algorithm].Public, jwkset.JWKOptions{
		Metadata: jwkset.JWKMetadataOptions{KID: id, ALG: jwkset.Alg(algorithm), USE: jwkset.UseSig},
	})
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func verify(t *testing.T, j *jwt.Verifier, token string) string {
	t.Helper()
	_, err := j.Verify(t.Context(), token)
	return authtest.ReasonOf(t, err)
}

func TestKeyRotation(t *testing.T) {
	p := &published{t: t}
	p.publish("a=RS256")
	forever := authtest.Claims("exp", nil)
	a, b := authtest.Sign(t, "RS256", "a", forever), authtest.Sign(t, "ES256", "b", forever)
	story(t, p, func(t *testing.T, j *jwt.Verifier) {
		if got := verify(t, j, a); got != "" || p.times() != 1 {
			t.Fatalf("%q after %d fetches", got, p.times())
		}
		// A new key is fetched when the first token names it, and the request waits.
		time.Sleep(time.Minute)
		p.publish("a=RS256", "b=ES256")
		if got := verify(t, j, b); got != "" || p.times() != 2 {
			t.Fatalf("the new key: %q after %d fetches", got, p.times())
		}
		// Cached tokens are valid only as long as their keys are published.
		p.publish("b=ES256")
		if got := verify(t, j, a); got != "" {
			t.Fatalf("%q before the keys were fetched again", got)
		}
		time.Sleep(61 * time.Minute)
		if got := verify(t, j, a); got != authn.UnknownKey {
			t.Errorf("the key is gone: %q", got)
		}
		if got := verify(t, j, b); got != "" {
			t.Errorf("the key that stayed: %q", got)
		}
	})
}

// TestReplacedKeysAreFetchedAgain replaces a key without changing its id, or without any id.
// Invalid signatures cause at most one fetch in 10 s.
func TestReplacedKeysAreFetchedAgain(t *testing.T) {
	for _, c := range []struct{ name, published, header string }{
		{"the same id", "k", `{"alg":"ES256","kid":"k"}`},
		{"no id in the set", "", `{"alg":"ES256","kid":"k"}`},
		{"no id in the token", "k", `{"alg":"ES256"}`},
		{"no id at all", "", `{"alg":"ES256"}`},
	} {
		before, old := newPair(t, c.published)
		after, replaced := newPair(t, c.published)
		stranger, _ := newPair(t, "")
		token := func(key any, n int) string {
			return authtest.SignRaw(t, "ES256", key, c.header, authtest.ToJSON(t, authtest.Claims("exp", nil, "n", n)))
		}
		p := &published{t: t, set: `{"keys":[` + old + `]}`}
		story(t, p, func(t *testing.T, j *jwt.Verifier) {
			check := func(what, token, reason string, fetches int) {
				t.Helper()
				if got := verify(t, j, token); got != reason || p.times() != fetches {
					t.Errorf("%s: %s: %q after %d fetches, want %q after %d", c.name, what, got, p.times(), reason, fetches)
				}
			}
			check("the old key", token(before, 0), "", 1)
			p.change(func() { p.set = `{"keys":[` + replaced + `]}` })
			time.Sleep(9 * time.Second)
			check("the new key, too early", token(after, 0), authn.BadSignature, 1)
			time.Sleep(time.Second)
			check("the new key", token(after, 0), "", 2)
			check("the old key, remembered", token(before, 0), authn.BadSignature, 2)
			for n := range 100 {
				check("an unknown key", token(stranger, n), authn.BadSignature, 2)
			}
			time.Sleep(11 * time.Second)
			check("an unknown key, later", token(stranger, 0), authn.BadSignature, 3)
			check("the new key, still", token(after, 0), "", 3)
		})
	}
}

func TestUnknownKeysAreFetchedOnceInAWhile(t *testing.T) {
	p := &published{t: t}
	p.publish("a=RS256")
	story(t, p, func(t *testing.T, j *jwt.Verifier) {
		time.Sleep(time.Minute)
		begun := time.Now()
		var wait sync.WaitGroup
		for i := range 1000 {
			wait.Go(func() { verify(t, j, authtest.Sign(t, "ES256", fmt.Sprint("unknown", i), authtest.Claims("exp", nil))) })
		}
		wait.Wait()
		if p.times() != 2 || time.Since(begun) > 2*time.Second {
			t.Errorf("%d fetches in %s", p.times(), time.Since(begun))
		}
		begun = time.Now()
		for i := range 1000 {
			got := verify(t, j, authtest.Sign(t, "ES256", fmt.Sprint("later", i), authtest.Claims("exp", nil)))
			if got != authn.UnknownKey {
				t.Fatal(got)
			}
		}
		if p.times() != 2 || time.Since(begun) != 0 {
			t.Errorf("%d fetches, waited %s", p.times(), time.Since(begun))
		}
		time.Sleep(11 * time.Second)
		verify(t, j, authtest.Sign(t, "ES256", "again", authtest.Claims("exp", nil)))
		if p.times() != 3 {
			t.Errorf("%d fetches", p.times())
		}
	})
}

func TestKeysAreKeptWhileFetchesFail(t *testing.T) {
	p := &published{t: t}
	p.publish("a=RS256")
	token, other := authtest.Sign(t, "RS256", "a", authtest.Claims("exp", nil)), authtest.Sign(t,
		"RS256", "a", authtest.Claims("exp", nil, "n", 1))
	story(t, p, func(t *testing.T, j *jwt.Verifier) {
		if got := verify(t, j, token); got != "" {
			t.Fatal(got)
		}
		p.change(func() { p.fails = errors.New("no route") })
		time.Sleep(3*time.Hour - time.Minute)
		if got := verify(t, j, token); got != "" {
			t.Errorf("within the time: %q", got)
		}
		time.Sleep(time.Minute)
		if got := verify(t, j, token); got != jwt.NoKeys {
			t.Errorf("a remembered token after it: %q", got)
		}
		if got := verify(t, j, other); got != jwt.NoKeys {
			t.Errorf("another after it: %q", got)
		}
		p.change(func() { p.fails = nil })
		time.Sleep(11 * time.Second)
		if got := verify(t, j, token); got != "" {
			t.Errorf("when they are there again: %q", got)
		}
	})
}

// TestStartWithoutKeys refuses tokens while the issuer's server hangs, without a long wait.
func TestStartWithoutKeys(t *testing.T) {
	p := &published{t: t, hangs: true}
	p.publish("a=RS256")
	token := authtest.Sign(t, "RS256", "a", authtest.Claims("exp", nil))
	begun := time.Time{}
	story(t, p, func(t *testing.T, j *jwt.Verifier) {
		begun = time.Now()
		if got := verify(t, j, token); got != jwt.NoKeys || time.Since(begun) > 2*time.Second {
			t.Errorf("%q after %s", got, time.Since(begun))
		}
		p.change(func() { p.hangs = false })
		time.Sleep(16 * time.Second)
		if got := verify(t, j, token); got != "" {
			t.Errorf("when they are there: %q", got)
		}
	})
}

// TestKeysAreKeptAcrossAReload reloads while the issuer cannot be reached. The new verifier
// keeps the old keys with their age, and does not wait.
func TestKeysAreKeptAcrossAReload(t *testing.T) {
	p := &published{t: t}
	p.publish("a=RS256")
	token := authtest.Sign(t, "RS256", "a", authtest.Claims("exp", nil))
	story(t, p, func(t *testing.T, before *jwt.Verifier) {
		for at, want := range map[string]string{"https://issuer.test/keys": "", "https://issuer.test/others": jwt.NoKeys} {
			ctx, end := context.WithCancel(t.Context())
			p.change(func() { p.hangs = true })
			begun := time.Now()
			after, err := jwt.New(ctx, jwt.Options{Before: before, Issuers: []jwt.Issuer{{
				Algorithms: []string{"RS256", "ES256"}, ExpiryOptional: true,
				JWKS: (&jwt.JWKS{URL: at, Refresh: time.Hour, Keep: 2 * time.Hour}).WithFault(p),
			}}})
			if err != nil {
				t.Fatal(err)
			}
			if took := time.Since(begun); want == "" && took != 0 {
				t.Errorf("%s: it waited %s", at, took)
			}
			if got := verify(t, after, token); got != want {
				t.Errorf("%s: %q, want %q", at, got, want)
			}
			time.Sleep(2 * time.Hour)
			if got := verify(t, after, token); got != jwt.NoKeys {
				t.Errorf("%s: later %q", at, got)
			}
			p.change(func() { p.hangs = false })
			end()
			time.Sleep(time.Hour) // the previous verifier fetches again
		}
	})
}

func TestJWKSMetrics(t *testing.T) {
	p := &published{t: t}
	p.publish("a=RS256", "b=ES256")
	set := metrics.NewSet()
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancel(t.Context())
		defer func() { end(); synctest.Wait() }()
		_, err := jwt.New(ctx, jwt.Options{Metrics: set, Issuers: []jwt.Issuer{{
			Name: "me", Algorithms: []string{"RS256", "ES256"},
			JWKS: (&jwt.JWKS{URL: "https://issuer.test/keys", Refresh: time.Hour, Keep: 3 * time.Hour}).WithFault(p),
		}}})
		if err != nil {
			t.Fatal(err)
		}
		p.change(func() { p.fails = errors.New("no route") })
		time.Sleep(61 * time.Minute)
		var text strings.Builder
		set.WritePrometheus(&text)
		for _, want := range []string{
			`rookery_jwks_fetches_total{issuer="me",outcome="ok"} 1`, `rookery_jwks_keys{issuer="me"} 2`,
			`rookery_jwks_fetched_timestamp_seconds{issuer="me"} 946684800`,
		} {
			if !strings.Contains(text.String(), want) {
				t.Errorf("no %s in\n%s", want, &text)
			}
		}
		if strings.Contains(text.String(), `outcome="failed"} 0`) {
			t.Errorf("failures are not counted:\n%s", &text)
		}
	})
}

// TestAddressesOfKeyServers checks addresses without connecting to them.
func TestAddressesOfKeyServers(t *testing.T) {
	for _, c := range []struct {
		scheme, address string
		linkLocal, ok   bool // whether link-local addresses are allowed, and the result
	}{
		{"http", "127.0.0.1:80", false, true},
		{"http", "192.0.2.1:80", false, false},
		{"http", "169.254.169.254:80", true, false},
		{"https", "192.0.2.1:443", false, true},
		{"https", "169.254.169.254:443", false, false},
		{"https", "[::ffff:169.254.169.254]:443", false, false},
		{"https", "169.254.169.254:443", true, true},
	} {
		j := &jwt.JWKS{AllowLinkLocal: c.linkLocal}
		if err := j.CheckAddress(c.scheme, c.address); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// TestJWKSServers uses real sockets. It checks which servers are trusted, and where keys may be
// fetched from.
func TestJWKSServers(t *testing.T) {
	p := &published{t: t}
	p.publish("a=RS256")
	var asked atomic.Int32
	serve := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/keys", http.StatusFound)
		case "/error":
			w.WriteHeader(http.StatusInternalServerError)
			fmt.Fprint(w, p.set)
		default:
			fmt.Fprint(w, p.set)
		}
	})
	plain, secure := authtest.Servers(t, serve)
	token := authtest.Sign(t, "RS256", "a", authtest.Claims())
	for _, c := range []struct {
		name   string
		keys   jwt.JWKS
		reason string
		asked  int32
	}{
		{"by TLS", jwt.JWKS{URL: secure.URL + "/keys", Roots: authtest.Roots(secure)}, "", 1},
		{"by TLS, with an untrusted certificate", jwt.JWKS{URL: secure.URL + "/keys"}, jwt.NoKeys, 0},
		{"by plain http from this machine", jwt.JWKS{URL: plain.URL + "/keys"}, "", 1},
		{"through a redirect", jwt.JWKS{URL: secure.URL + "/redirect", Roots: authtest.Roots(secure)}, jwt.NoKeys, 1},
		{"with an error status", jwt.JWKS{URL: secure.URL + "/error", Roots: authtest.Roots(secure)}, jwt.NoKeys, 1},
		// This address reaches the test's server, but it is not a loopback address.
		{
			"by plain http from the unspecified address",
			jwt.JWKS{URL: strings.Replace(plain.URL, "127.0.0.1", "0.0.0.0", 1) + "/keys"},
			jwt.NoKeys, 0,
		},
	} {
		asked.Store(0)
		c.keys.Refresh, c.keys.Keep = time.Hour, time.Hour
		j := authtest.NewJWT(t, jwt.Options{Issuers: []jwt.Issuer{{Algorithms: []string{"RS256"}, JWKS: &c.keys}}})
		if _, err := j.Verify(t.Context(), token); authtest.ReasonOf(t, err) != c.reason || asked.Load() != c.asked {
			t.Errorf("%s: %v after %d requests, want %q after %d", c.name, err, asked.Load(), c.reason, c.asked)
		}
	}
}
