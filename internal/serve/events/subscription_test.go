package events

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/auth"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
)

const (
	keys     = "events: true, auth: {enabled: true, sigv4: {keys: [{access_key: AKLIST, secret_key: " + secret + "}]}}"
	denyHook = `, hooks: {request: [{match: "private/*", when: "action == 'list'", deny: true}]}`
	ownPage  = ", cors: [{allowed_origins: ['https://app.example.com'], allowed_methods: [GET]}]"
	anyPage  = ", cors: [{allowed_origins: ['*'], allowed_methods: [GET]}]"
	cookies  = "events: true, auth: {enabled: true, jwt: {" + jwtRules + ", token_sources: [{type: cookie, name: session}]}}"
)

func TestStreamNeedsTheRightToList(t *testing.T) {
	paths := "events: true, auth: {enabled: true, jwt: {" + jwtRules + ", claims: [{path: '/${sub}/**'}]}}"
	urls := "events: true, auth: {enabled: true, signed_urls: {keys: [{id: k, secret: " + secret + "}]}}"
	signed, err := (&auth.SignedURLKey{ID: "k", Secret: []byte(secret)}).Sign(
		&auth.URLToSign{Bucket: "photos", Name: "a", Query: "prefix=a", Expires: time.Now().Add(time.Minute)})
	testkit.Must(t, err)
	ann := []string{"Authorization", "Bearer " + token(t, "ann", time.Now().Add(time.Hour))}
	for _, c := range []struct {
		name, bucket, query string
		header              []string
		status              int
	}{
		{"no anonymous lists", "events: true", "", nil, 403},
		{"no token", tokens, "", nil, 403},
		{"no token, and a wrong query", tokens, "suffix=%ff", nil, 403},
		{"own path", paths, "prefix=ann/", ann, 200},
		{"another's path", paths, "prefix=bob/", ann, 403},
		{"wider than the own path", paths, "prefix=ann", ann, 403},
		{"no key", keys, "", nil, 403},
		{"signed URL", urls, signed, nil, 403},
		{"own address", public + ", ip_filter: {allowlist: [127.0.0.0/8]}", "", nil, 200},
		{"other address", public + ", ip_filter: {allowlist: [192.0.2.0/24]}", "", nil, 403},
		{"hook denies", public + denyHook, "prefix=private/", nil, 403},
		{"hook allows", public + denyHook, "prefix=open/", nil, 200},
		{"S3 decides", "events: true, auth: {enabled: true, s3: {enabled: true, hosts: s3.example.com}}", "", nil, 501},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSite(t, setup{}, c.bucket)
			for _, transport := range []string{overSSE, overSocket, overMinIO} {
				w := s.open(transport, "events&"+c.query, c.header...)
				if w.StatusCode != c.status && (w.socket == nil || c.status != 200) {
					t.Errorf("%s: status %d, want %d", transport, w.StatusCode, c.status)
				}
			}
		})
	}
}

func TestReloadEndsAStreamWithoutItsRight(t *testing.T) {
	for name, next := range map[string][]string{
		"no anonymous lists": {"events: true"},
		"no events":          {"anonymous_lists: true"},
		"tokens":             {tokens},
		"bucket's addresses": {public + ", ip_filter: {blocklist: [127.0.0.0/8]}"},
		"node's addresses":   {public, "server: {trusted_proxies: [], ip_filter: {blocklist: [127.0.0.0/8]}}"},
		"hook":               {public + denyHook},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, setup{}, public)
			sse, socket := s.open(overSSE, "events&prefix=private/"), s.open(overSocket, "events&prefix=private/")
			s.reload(public)
			s.change(purge.Created, "private/1")
			sse.expect("created private/1")
			socket.expect("created private/1")
			s.reload(next[0], next[1:]...)
			s.change(purge.Created, "private/2")
			sse.expectEnd(closeRefused)
			socket.expectEnd(closeRefused)
		})
	}
}

func TestPolicyServerIsAskedAgain(t *testing.T) {
	var denies atomic.Bool
	opa := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		input, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, `{"result": %t}`, !denies.Load() && strings.Contains(string(input), "shared/"))
	}))
	t.Cleanup(opa.Close)
	s := newSite(t, setup{recheck: 5 * time.Millisecond},
		tokens+", authorization: {type: opa, opa_url: '"+opa.URL+"', opa_policy_path: a/allow, "+
			"opa_cache_ttl_seconds: 0, opa_timeout_ms: 10000}")
	ann := "Bearer " + token(t, "ann", time.Now().Add(time.Hour))
	if w := s.open(overSSE, "events&prefix=other/", "Authorization", ann); w.StatusCode != http.StatusForbidden {
		t.Errorf("status %d", w.StatusCode)
	}
	w := s.open(overSSE, "events&prefix=shared/", "Authorization", ann)
	s.change(purge.Created, "shared/1")
	w.expect("created shared/1")
	denies.Store(true)
	w.expectEnd(0)
	testkit.Until(s.t, "both refusals are audited", func() bool { return s.audit.count(`"denied"`) == 2 })
}

// signed returns a request that a key has signed at a time: in its header or, with a validity, in its URL.
func (s *site) signed(at time.Time, validity time.Duration) *http.Request {
	key := sigtest.Signer{AccessKey: "AKLIST", Secret: secret, At: at}
	req, err := http.NewRequest(http.MethodGet, s.url+"/photos?events=", nil)
	testkit.Must(s.t, err)
	if validity == 0 {
		key.Sign(req)
	} else {
		key.Presign(req, validity)
	}
	return req
}

func TestStreamEndsWhenItsCredentialsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const validity = 10 * time.Second
		never := setup{inMemory: true, keepAlive: time.Hour, recheck: time.Hour}
		withTokens, withKeys := newSite(t, never, tokens), newSite(t, never, keys)
		byToken := withTokens.open(overSocket, "events", "Authorization", "Bearer "+token(t, "ann", time.Now().Add(validity)))
		byURL := withKeys.send(overSSE, withKeys.signed(time.Now(), validity))
		if byToken.StatusCode >= 400 || byURL.StatusCode >= 400 {
			t.Fatalf("got the statuses %d and %d, want two streams", byToken.StatusCode, byURL.StatusCode)
		}
		byToken.expectEnd(closeRefused)
		byURL.expectEnd(0)
	})
}

func TestSignatureInTheHeaderLastsAsLongAsItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, setup{inMemory: true}, keys)
		w := s.send(overSSE, s.signed(time.Now().Add(time.Second-15*time.Minute), 0))
		time.Sleep(2 * time.Second) // from now on a new request with that date is refused
		s.reload(keys)
		s.change(purge.Created, "1")
		w.expect("created 1")
		s.reload(strings.Replace(keys, "AKLIST", "AKOTHER", 1))
		w.expectEnd(0)
	})
}

func TestSocketsOriginMustPassTheCORSRules(t *testing.T) {
	cookie := "session=" + token(t, "ann", time.Now().Add(time.Hour))
	for _, c := range []struct {
		name, bucket, origin string
		allowed              bool
	}{
		{"no rules", public, "https://app.example.com", false},
		{"no origin", cookies, "", true},
		{"own origin", cookies, "own", true},
		{"listed", cookies + ownPage, "https://app.example.com", true},
		{"not listed", cookies + ownPage, "https://other.example.com", false},
		{"null", cookies + ownPage, "null", false},
		{"every origin", public + anyPage, "https://other.example.com", true},
		{"every origin, but without credentials", cookies + anyPage, "https://other.example.com", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSite(t, setup{}, c.bucket)
			w := s.open(overSocket, "events", "Cookie", cookie, "Origin", strings.Replace(c.origin, "own", s.url, 1))
			if (w.socket != nil) != c.allowed || !c.allowed && (w.StatusCode != 403 || !s.metric("rookery_event_streams 0")) {
				t.Errorf("status %d, or the slot is not free", w.StatusCode)
			}
		})
	}
	s := newSite(t, setup{}, public+ownPage)
	w := s.open(overSocket, "events", "Origin", "https://app.example.com")
	s.reload(public + ownPage)
	s.change(purge.Created, "1")
	w.expect("created 1")
	s.reload(public)
	s.change(purge.Created, "2")
	w.expectEnd(closeRefused)
}
