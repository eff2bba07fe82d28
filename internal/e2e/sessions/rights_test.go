package sessions

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth/jwt"
	"rookery/internal/auth/session"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// oneRequest is a rate at which a response of some hundred bytes refuses further requests for minutes.
const oneRequest = "bytes_per_second: 1"

func bearer(t *testing.T, subject string, changes ...any) func(*http.Request) {
	return web.AddHeader("Authorization", "Bearer "+token(t, subject, changes...))
}

func TestWarmReadsCostS3Nothing(t *testing.T) {
	const reads = 1000
	cost := func(n *node, sign func(*http.Request)) int {
		n.Get("/ml/ann/a", sign).StatusIs(200).BodyContains("ann/a")
		n.S3.Forget()
		for i := range reads { // SDKs sign an id for each request
			n.Get("/ml/ann/a", web.AddHeader("Amz-Sdk-Invocation-Id", strconv.Itoa(i)), sign).StatusIs(200).BodyContains("ann/a")
		}
		return len(n.S3.Requests())
	}
	n := start(t, settings{keys: oldKey, bucket: ownFolder})
	withSession := cost(n, n.session("ann").Sign)
	const ownKeys = "auth: {enabled: true, s3: {enabled: true, hosts: s3.test, trust_304: true}}"
	withS3 := cost(start(t, settings{bucket: ownKeys}), func(r *http.Request) {
		r.Host = "s3.test"
		sigtest.Signer{AccessKey: "ANN", Secret: "secret"}.Sign(r)
	})
	t.Logf("%d warm reads: %d requests to S3 with a session, %d with auth.s3", reads, withSession, withS3)
	if withSession != 0 || withS3 != reads {
		t.Errorf("want 0 and %d", reads)
	}
}

func TestReloadEndsARight(t *testing.T) {
	n := start(t, usual())
	s := n.session("ann")
	const withKey = "sigv4: {keys: [{access_key: AKSHOP, secret_key: a-secret-of-the-shop}]}"
	for _, c := range []struct {
		settings
		status int
	}{
		{settings{keys: oldKey, bucket: strings.Replace(ownFolder, "${sub}", "bob", 1)}, 403},
		{settings{keys: oldKey, bucket: "auth: {enabled: true}"}, 403},
		{settings{keys: oldKey, bucket: "auth: {enabled: true, jwt: {enabled: true}, " + withKey + "}"}, 400},
		{settings{keys: newKey, bucket: ownFolder}, 400},
		{settings{bucket: "auth: {enabled: true}"}, 403},
	} {
		n.Get("/ml/ann/a", s.Sign).StatusIs(200).BodyContains("ann/a")
		n.reload(c.settings)
		n.Get("/ml/ann/a", s.Sign).StatusIs(c.status).BodyContains("<Error>")
		n.reload(usual())
	}
}

func TestKeysChangeWithoutAFailedRequest(t *testing.T) {
	n := start(t, usual())
	sessions := []sigtest.Signer{n.session("ann")}
	for _, keys := range []string{oldKey + ", " + newKey, newKey + ", " + oldKey} {
		n.reload(settings{keys: keys, bucket: ownFolder})
		sessions = append(sessions, n.session("ann"))
		for _, s := range sessions {
			n.Get("/ml/ann/a", s.Sign).StatusIs(200).BodyContains("ann/a")
		}
	}
	n.reload(settings{keys: newKey, bucket: ownFolder})
	n.Get("/ml/ann/a", sessions[1].Sign).StatusIs(400).BodyContains("InvalidToken")
	n.Get("/ml/ann/a", sessions[2].Sign).StatusIs(200).BodyContains("ann/a")
}

func TestChangedSecretFileEndsItsSessions(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	testkit.Must(t, os.WriteFile(path, []byte(strings.Repeat("a", 32)+"\n"), 0o600))
	n := start(t, settings{keys: "{id: k1, secret_file: " + path + "}", bucket: ownFolder})
	s := n.session("ann")
	n.Get("/ml/ann/a", s.Sign).StatusIs(200).BodyContains("ann/a")
	testkit.Must(t, os.WriteFile(path, []byte(strings.Repeat("b", 32)+"\r\n"), 0o600))
	testkit.Until(t, "the session is refused", func() bool { return n.Get("/ml/ann/a", s.Sign).Status == 400 })
	n.Get("/ml/ann/a", n.session("ann").Sign).StatusIs(200).BodyContains("ann/a")
}

// sessionUntil returns a session of ann that another node with oldKey has issued, and that ends at a given time.
func sessionUntil(t *testing.T, end time.Time) sigtest.Signer {
	issuer, err := session.New(session.Options{
		Keys: []session.Key{{ID: "k1", Secret: []byte("the-first-secret-of-thirty-two-bytes")}}, Lifetime: time.Hour,
		Tokens: authtest.NewJWT(t, jwt.Options{Issuers: []jwt.Issuer{authtest.Issuer("cluster", "HS256")}}),
		Now:    func() time.Time { return end.Add(-time.Hour) },
	})
	testkit.Must(t, err)
	s, _, err := issuer.Exchange(t.Context(), token(t, "ann"), 0)
	testkit.Must(t, err)
	return sigtest.Signer{AccessKey: s.AccessKey, Secret: s.Secret, Token: s.Token}
}

func TestExpiredSessionGetsWhatS3Sends(t *testing.T) {
	n, s := start(t, settings{keys: oldKey, bucket: ownFolder, more: "auth: {challenge: bearer}"}), sessionUntil(t, time.Now())
	n.Get("/ml/ann/a", s.Sign).StatusIs(400).BodyContains("<Code>ExpiredToken</Code>")
	n.Get("/ml/ann/a", presigned(s)).StatusIs(400).BodyContains("<Code>ExpiredToken</Code>")
}

func TestStreamEndsWithTheRightOfItsSession(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ownFolder + ", events: true"})
	s := n.session("ann")
	n.Get("/ml?events&prefix=bob/", s.Sign).StatusIs(403).BodyContains("AccessDenied")
	stream, err := web.Open(testkit.Context(t), n.Via, http.MethodGet, n.URL+"/ml?events&prefix=ann/", s.Sign)
	testkit.Must(t, err)
	defer stream.Body.Close()
	n.reload(settings{keys: newKey, bucket: ownFolder + ", events: true"})
	if text, err := io.ReadAll(stream.Body); stream.StatusCode != http.StatusOK || err != nil {
		t.Errorf("%s %s, %v", stream.Status, text, err)
	}
}

func TestStreamEndsWithItsSession(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ownFolder + ", events: true"})
	testkit.Until(t, "a stream that begins before its session ends", func() bool {
		return n.Get("/ml?events&prefix=ann/", sessionUntil(t, time.Now().Add(2*time.Second)).Sign).Status == http.StatusOK
	})
}

func TestURLsOfGraphQLEndWithTheSession(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: `graphql: {enabled: true, sign_urls: true},
      auth: {enabled: true, sessions: true, jwt: {enabled: true}, signed_urls: {keys: [` + strings.Replace(newKey, "k2", "web", 1) + `]}}`})
	end := time.Now().Add(time.Hour)
	target := "/ml?graphql&query=" + url.QueryEscape(`{object(key: "ann/a") {url(expiresIn: 80000)}}`)
	got := n.Get(target, sessionUntil(t, end).Sign).StatusIs(200).BodyContains("rk-expires")
	if expires := regexp.MustCompile(`rk-expires=\d+`).FindString(got.Text()); expires != "rk-expires="+strconv.FormatInt(end.Unix(), 10) {
		t.Errorf("%s, but the session ends at %d", expires, end.Unix())
	}
}

// Each rule refuses the token, and would allow a permanent key or a scheme that it does not know.
func TestRulesTreatASessionAsItsToken(t *testing.T) {
	opa := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var document struct{ Input struct{ Scheme string } }
		_ = json.NewDecoder(r.Body).Decode(&document) // an error allows the request, which fails the test
		_ = json.NewEncoder(w).Encode(map[string]bool{"result": document.Input.Scheme != "jwt"})
	}))
	n := start(t, usual())
	s := n.session("ann", "role", "editor")
	withOPA := ", authorization: {type: opa, opa_policy_path: a/b, opa_timeout_ms: 10000, opa_url: " + opa.URL + "}"
	const withURLs = "auth: {enabled: true, sessions: true, jwt: {enabled: true}, signed_urls: {keys: [" + newKey + "]}}"
	for _, c := range []struct{ bucket, method, target, source string }{
		{ownFolder + withOPA, "GET", "ann/a", ""},
		{ownFolder + `, hooks: {request: [{when: "claims[?'role'].orValue('') == 'editor'", deny: true}]}`, "GET", "ann/a", ""},
		{withURLs + ", images: {enabled: true, allow: signed}", "GET", "ann/a?w=10", ""},
		{ownFolder + ", writes: true", "PUT", "bob/new", ""},
		{ownFolder + ", writes: true", "PUT", "ann/new", "ml/bob/a"},
		{ownFolder + ", writes: true", "DELETE", "ann/a", ""},
	} {
		n.reload(settings{keys: oldKey, bucket: c.bucket})
		source := func(r *http.Request) {
			if c.source != "" {
				r.Header.Set("X-Amz-Copy-Source", c.source)
			}
		}
		for _, sign := range []func(*http.Request){bearer(t, "ann", "role", "editor"), s.Sign, presigned(s)} {
			n.Do(c.method, "/ml/"+c.target, source, sign).StatusIs(403).BodyContains("<Error>")
		}
	}
}

func TestSessionsShareTheRateOfTheirToken(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ownFolder + ", rate_limits: {per_subject: {" + oneRequest + "}}"})
	n.Get("/ml?list-type=2&prefix=ann/", bearer(t, "ann")).StatusIs(200).BodyContains("ann/a")
	n.Get("/ml/ann/a", n.session("ann").Sign).StatusIs(429).BodyContains("SlowDown")
	n.Get("/ml/bob/a", n.session("bob").Sign).StatusIs(200).BodyContains("bob/a")
}
