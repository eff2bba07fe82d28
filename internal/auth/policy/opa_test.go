package policy_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
	"rookery/internal/auth/policy"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
)

// opaServer is a fake OPA server. It returns the answer that a test sets, and records the
// inputs.
type opaServer struct {
	*httptest.Server
	mu     sync.Mutex
	asked  []string // the input documents
	target string
	answer http.HandlerFunc // nil allows every request
}

func startOPA(t *testing.T) *opaServer {
	t.Helper()
	s := new(opaServer)
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		s.mu.Lock()
		s.asked, s.target = append(s.asked, string(text)), r.Method+" "+r.RequestURI
		answer := s.answer
		s.mu.Unlock()
		if answer == nil {
			answer = says200(`{"result": true}`)
		}
		answer(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

func says200(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

func (s *opaServer) set(answer http.HandlerFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = answer
}

func (s *opaServer) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.asked)
}

func newOPA(t *testing.T, s policy.Server) *policy.OPA {
	t.Helper()
	if s.Timeout == 0 {
		s.Timeout = testkit.Patience
	}
	s.Bucket = "b"
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	p, err := policy.NewOPA(ctx, policy.OPAOptions{PolicyServer: s, Policy: "authz/allow"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// whyNot returns the reason of a refusal, and "" for an allowed request.
func whyNot(t *testing.T, err error) string {
	t.Helper()
	var denied *auth.Denied
	if err != nil && !errors.As(err, &denied) {
		t.Fatalf("not a *Denied: %v", err)
	}
	if err == nil {
		return ""
	}
	return denied.Reason
}

func readOf(name string) *auth.Request {
	return &auth.Request{
		Method: "GET", Target: "/b/" + name + "?token=secret-token", Host: "h",
		Header: http.Header{"Authorization": {"Bearer secret-token"}},
		Remote: netip.MustParseAddr("::ffff:192.0.2.7"), Bucket: "b", Action: auth.Read, Name: name,
	}
}

var (
	ann = &auth.Identity{
		Scheme: "jwt", Subject: "ann", Issuer: "https://i.example.com",
		Claims: map[string]any{"sub": "ann", "n": json.Number("9007199254740993"), "groups": []any{"a"}},
	}
	noOne = new(auth.Identity)
)

// TestOPAInput checks the input document, which never contains a token.
func TestOPAInput(t *testing.T) {
	s := startOPA(t)
	p := newOPA(t, policy.Server{URL: s.URL + "/"})
	if err := p.Allow(t.Context(), readOf("a b/ü<"), ann); err != nil {
		t.Fatal(err)
	}
	list := &auth.Request{Method: "HEAD", Bucket: "b", Action: auth.List, Name: "a/", Header: http.Header{}}
	if err := p.Allow(t.Context(), list, noOne); err != nil {
		t.Fatal(err)
	}
	if s.target != "POST /v1/data/authz/allow" {
		t.Error(s.target)
	}
	for i, want := range []string{
		`{"input":{"jwt_claims":{"groups":["a"],"n":9007199254740993,"sub":"ann"},"bucket":"b","path":"/a b/ü\u003c","method":"GET",` +
			`"client_ip":"192.0.2.7","action":"read","scheme":"jwt","subject":"ann","issuer":"https://i.example.com"}}`,
		`{"input":{"jwt_claims":{},"bucket":"b","path":"/a/","method":"HEAD","action":"list","scheme":"","subject":"","issuer":""}}`,
	} {
		if s.asked[i] != want {
			t.Errorf("asked %s\n want %s", s.asked[i], want)
		}
	}
	if whyNot(t, p.Allow(t.Context(), readOf("\xff"), ann)) != policy.Failed || s.count() != 2 {
		t.Error("a name that is not UTF-8 was sent or allowed")
	}
}

// TestOPAFailsClosed checks that every answer except a valid "allow" refuses the request, and
// that invalid answers are not cached.
func TestOPAFailsClosed(t *testing.T) {
	for _, c := range []struct {
		name   string
		answer http.HandlerFunc
		reason string
		known  bool
	}{
		{"yes", says200(` {"decision_id": "4", "result": true} `), "", true},
		{"yes, with a reason", says200(`{"result": {"allow": true, "reason": "r"}}`), "", true},
		{"no", says200(`{"result": false}`), policy.Refused, true},
		{"no, with a reason", says200(`{"result": {"allow": false, "reason": "r"}}`), policy.Refused, true},
		{"undefined", says200(`{}`), policy.Refused, true},
		{"undefined, with more beside", says200(`{"decision_id": "4", "warning": {"code": "api_usage_warning"}}`), policy.Refused, true},
		{"null", says200(`{"result": null}`), policy.Failed, false},
		{"a word", says200(`{"result": "true"}`), policy.Failed, false},
		{"a number", says200(`{"result": 1}`), policy.Failed, false},
		{"a list", says200(`{"result": [true]}`), policy.Failed, false},
		{"a package without the rule", says200(`{"result": {}}`), policy.Refused, true},
		{"a package with other rules", says200(`{"result": {"reasons": ["r"]}}`), policy.Refused, true},
		{"null in it", says200(`{"result": {"allow": null}}`), policy.Failed, false},
		{"a word in it", says200(`{"result": {"allow": "true"}}`), policy.Failed, false},
		{"deeper", says200(`{"result": {"allow": {"allow": true}}}`), policy.Failed, false},
		{"other case", says200(`{"Result": true}`), policy.Refused, true},
		{"other case in it", says200(`{"result": {"Allow": true}}`), policy.Refused, true},
		{"twice", says200(`{"result": true}{"result": true}`), policy.Failed, false},
		{"no JSON", says200(`true`), policy.Failed, false},
		{"null alone", says200(`null`), policy.Failed, false},
		{"nothing", says200(``), policy.Failed, false},
		{"too much", says200(`{"result": true` + strings.Repeat(" ", 64<<10) + `}`), policy.Failed, false},
		{"500", func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(500)
			_, _ = io.WriteString(w, `{"result": true}`)
		}, policy.Failed, false},
		{"another 2xx", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(204) }, policy.Failed, false},
		{"a redirect", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/yes" {
				says200(`{"result": true}`)(w, r)
				return
			}
			http.Redirect(w, r, "/yes", http.StatusTemporaryRedirect)
		}, policy.Failed, false},
		{"a broken connection", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, policy.Failed, false},
	} {
		s := startOPA(t)
		s.set(c.answer)
		p := newOPA(t, policy.Server{URL: s.URL, TTL: time.Minute})
		for range 2 {
			if why := whyNot(t, p.Allow(t.Context(), readOf("o"), ann)); why != c.reason {
				t.Errorf("%s: %q, want %q", c.name, why, c.reason)
			}
		}
		if known := s.count() == 1; known != c.known {
			t.Errorf("%s: asked %d times", c.name, s.count())
		}
	}
	p := newOPA(t, policy.Server{URL: "http://" + testkit.RefusingAddress(t)})
	if why := whyNot(t, p.Allow(t.Context(), readOf("o"), ann)); why != policy.Failed {
		t.Errorf("no server: %q", why)
	}
}

// The unspecified address reaches the test's server, so only the check of addresses can prevent
// the connection. The check of a link-local address connects to nothing.
func TestAddressesOfPolicyServers(t *testing.T) {
	s := startOPA(t)
	p := newOPA(t, policy.Server{URL: strings.Replace(s.URL, "127.0.0.1", "0.0.0.0", 1)})
	if err := p.Allow(t.Context(), readOf("o"), ann); err == nil ||
		!strings.Contains(err.Error(), "unspecified address") || s.count() != 0 {
		t.Errorf("the unspecified address: %v after %d requests", err, s.count())
	}
	for _, allowed := range []bool{false, true} {
		if err := (policy.Server{AllowLinkLocal: allowed}).CheckAddress("169.254.169.254:80"); (err == nil) != allowed {
			t.Errorf("a link-local address, with link-local allowed %t: %v", allowed, err)
		}
	}
}

// A request waits for OPA only as long as configured.
func TestOPAIsNotWaitedForLonger(t *testing.T) {
	s, release := startOPA(t), make(chan struct{})
	s.set(func(http.ResponseWriter, *http.Request) { <-release })
	defer close(release)
	p := newOPA(t, policy.Server{URL: s.URL, Timeout: 20 * time.Millisecond, TTL: time.Minute})
	if why := whyNot(t, p.Allow(t.Context(), readOf("o"), ann)); why != policy.Failed {
		t.Errorf("%q", why)
	}
}

// A decision is cached for its TTL, and only for the same input.
func TestDecisionsAreRemembered(t *testing.T) {
	s, now := startOPA(t), authtest.Noon
	p := newOPA(t, policy.Server{URL: s.URL, TTL: time.Minute, Now: func() time.Time { return now }})
	check := func(r *auth.Request, who *auth.Identity, asked int, reason string) {
		t.Helper()
		if why := whyNot(t, p.Allow(t.Context(), r, who)); why != reason {
			t.Errorf("%q, want %q", why, reason)
		}
		if n := s.count(); n != asked {
			t.Errorf("asked %d times, want %d", n, asked)
		}
	}
	check(readOf("o"), ann, 1, "")
	s.set(says200(`{"result": false}`))
	check(readOf("o"), ann, 1, "")
	for n, change := range []func(*auth.Request, *auth.Identity){
		func(r *auth.Request, _ *auth.Identity) { r.Name = "p" },
		func(r *auth.Request, _ *auth.Identity) { r.Method = "HEAD" },
		func(r *auth.Request, _ *auth.Identity) { r.Action = auth.List },
		func(r *auth.Request, _ *auth.Identity) { r.Bucket = "c" },
		func(r *auth.Request, _ *auth.Identity) { r.Remote = netip.MustParseAddr("192.0.2.8") },
		func(_ *auth.Request, i *auth.Identity) { i.Subject = "bob" },
		func(_ *auth.Request, i *auth.Identity) { i.Issuer = "" },
		func(_ *auth.Request, i *auth.Identity) { i.Scheme = "sigv4" },
		func(_ *auth.Request, i *auth.Identity) { i.Claims = map[string]any{"sub": "ann"} },
	} {
		r, who := *readOf("o"), auth.Identity{Scheme: ann.Scheme, Subject: ann.Subject, Issuer: ann.Issuer, Claims: ann.Claims}
		change(&r, &who)
		check(&r, &who, n+2, policy.Refused)
	}
	now = now.Add(time.Minute - 1)
	check(readOf("o"), ann, 10, "")
	now = now.Add(1)
	check(readOf("o"), ann, 11, policy.Refused)
	s.set(nil)
	check(readOf("o"), ann, 11, policy.Refused) // a refusal is cached too
	now = now.Add(time.Minute)
	check(readOf("o"), ann, 12, "")

	forgetful := newOPA(t, policy.Server{URL: s.URL})
	for range 3 {
		if err := forgetful.Allow(t.Context(), readOf("o"), ann); err != nil {
			t.Fatal(err)
		}
	}
	if s.count() != 15 {
		t.Errorf("asked %d times without a cache, want 3", s.count()-12)
	}
}

// TestConcurrentOPARequestsAreShared sends one query for many requests with the same input,
// even if the first client disconnects. A request whose own client has disconnected returns at
// once.
func TestConcurrentOPARequestsAreShared(t *testing.T) {
	s, release, came := startOPA(t), make(chan struct{}), make(chan struct{}, 1)
	s.set(func(w http.ResponseWriter, r *http.Request) {
		came <- struct{}{}
		<-release
		says200(`{"result": true}`)(w, r)
	})
	set := metrics.NewSet()
	p := newOPA(t, policy.Server{URL: s.URL, TTL: time.Minute, Metrics: set})
	first, leave := context.WithCancel(t.Context())
	const others = 50
	answers := make(chan error, others+1)
	go func() { answers <- p.Allow(first, readOf("o"), ann) }()
	<-came
	for range others {
		go func() { answers <- p.Allow(t.Context(), readOf("o"), ann) }()
	}
	leave()
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.Allow(gone, readOf("o"), ann); !errors.Is(err, context.Canceled) {
		t.Errorf("a request whose client disconnected: %v", err)
	}
	close(release)
	for range others + 1 {
		if err := <-answers; err != nil {
			t.Error(err)
		}
	}
	var page strings.Builder
	set.WritePrometheus(&page)
	if n := s.count(); n != 1 || !strings.Contains(page.String(), `rookery_opa_requests_total{bucket="b",outcome="allow"} 1`) {
		t.Errorf("asked %d times\n%s", n, page.String())
	}
}

// TestOPAWithATokenAndACertificate uses an OPA that requires a token and has a certificate of a
// private CA.
func TestOPAWithATokenAndACertificate(t *testing.T) {
	_, secure := authtest.Servers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer opa-t0ken" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		says200(`{"result": true}`)(w, r)
	}))
	for _, c := range []struct {
		name   string
		o      policy.Server
		reason string
	}{
		{"both", policy.Server{Token: "opa-t0ken", Roots: authtest.Roots(secure)}, ""},
		{"another token", policy.Server{Token: "other", Roots: authtest.Roots(secure)}, policy.Failed},
		{"no token", policy.Server{Roots: authtest.Roots(secure)}, policy.Failed},
		{"the system's authorities", policy.Server{Token: "opa-t0ken"}, policy.Failed},
	} {
		c.o.URL = secure.URL
		if why := whyNot(t, newOPA(t, c.o).Allow(t.Context(), readOf("o"), ann)); why != c.reason {
			t.Errorf("%s: %q, want %q", c.name, why, c.reason)
		}
	}
}

func TestInvalidOPAURLs(t *testing.T) {
	for _, u := range []string{"", "127.0.0.1:8181", "ftp://h", "http://", "http://u:p@h", "http://h?x=y", "http://h#f", "http://h:x"} {
		if _, err := policy.NewOPA(t.Context(), policy.OPAOptions{PolicyServer: policy.Server{URL: u}}); err == nil {
			t.Errorf("%q: accepted", u)
		}
	}
}
