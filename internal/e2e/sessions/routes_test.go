package sessions

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

const (
	sts         = "/.rookery/sts"
	credentials = "/.rookery/credentials"
	assume      = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=any&WebIdentityToken="
)

func signerIn(r web.Response) sigtest.Signer {
	return sigtest.Signer{AccessKey: element(r, "AccessKeyId"), Secret: element(r, "SecretAccessKey"), Token: element(r, "SessionToken")}
}

// The second node shares nothing with the first but its configuration.
func TestEveryNodeAcceptsASessionAtOnce(t *testing.T) {
	n, other, jwt := start(t, usual()), start(t, usual()), token(t, "ann")
	for _, c := range []struct{ target, body string }{
		{sts, assume + jwt},
		{sts + "/", assume + url.QueryEscape("\ufeff"+jwt+"\r\n")},
		{sts + "?" + assume + jwt + "&DurationSeconds=3600", ""},
	} {
		before := time.Now().Truncate(time.Second)
		got := n.Do(http.MethodPost, c.target, web.Body(c.body)).StatusIs(200).BodyContains("<SubjectFromWebIdentityToken>ann<")
		ends, err := time.Parse(time.RFC3339, element(got, "Expiration"))
		if err != nil || ends.Before(before.Add(time.Hour)) || ends.After(time.Now().Add(time.Hour)) {
			t.Errorf("the session ends at %s, %v", ends, err)
		}
		if got.Header.Get("Cache-Control") != "no-store" {
			t.Error(got.Header)
		}
		other.Get("/ml/ann/a", signerIn(got).Sign).StatusIs(200).BodyContains("ann/a")
		other.Get("/ml/bob/a", signerIn(got).Sign).StatusIs(403).BodyContains("AccessDenied")
	}
	n.Get(credentials, web.AddHeader("Authorization", "Bearer "+jwt)).StatusIs(200).BodyContains(`"Expiration"`).
		FirstHeaderIs("Cache-Control", "no-store")
	other.Get("/ml/ann/a", presigned(n.session("ann"))).StatusIs(200).BodyContains("ann/a")
	if a, b := n.exchanges("sts", "issued"), n.exchanges("credentials", "issued"); a != 3 || b != 2 {
		t.Errorf("%d and %d exchanges are counted", a, b)
	}
}

func TestBadExchanges(t *testing.T) {
	n, jwt := start(t, usual()), token(t, "ann")
	forms := []struct{ body, code string }{
		{"", "InvalidAction"},
		{"Action=GetSessionToken&WebIdentityToken=" + jwt, "InvalidAction"},
		{assume + "%zz", "MalformedQueryString"},
		{assume + jwt + "&WebIdentityToken=" + jwt, "ValidationError"},
		{assume + jwt + "&DurationSeconds=-1", "ValidationError"},
		{assume + jwt + "&DurationSeconds=99999999999999999999", "ValidationError"},
		{assume + jwt + "&Policy=%7B%7D", "policies are not supported"},
		{assume + jwt + "&PolicyArns.member.1.arn=a", "policies are not supported"},
		{assume + strings.Repeat("a", 32<<10-len(assume)), "at most 16384 bytes"},
	}
	for _, c := range forms {
		n.Do(http.MethodPost, sts, web.Body(c.body)).StatusIs(400).BodyContains(c.code)
	}
	tokens := map[string]string{
		"":                               "MissingParameter",
		"text":                           "must be a JWT",
		jwt[:len(jwt)-8] + "AAAAAAAA":    "signature is not valid",
		token(t, "ann", "exp", 1):        "ExpiredTokenException",
		token(t, "ann", "aud", "other"):  "another audience",
		token(t, "ann", "iss", "other"):  "issuer is not accepted",
		token(t, "ann", "nbf", int(4e9)): "not valid yet",

		token(t, "ann", "cnf", map[string]any{"x5t#S256": "h"}): "bound to a certificate",
		token(t, "ann", "groups", authtest.Noise(8000)):         "7168 bytes",
	}
	for text, want := range tokens {
		n.Do(http.MethodPost, sts, web.Body(assume+text)).StatusIs(400).BodyContains(want)
		n.Get(credentials, web.AddHeader("Authorization", text)).StatusIs(400).BodyContains(want)
	}
	a, b := n.exchanges("sts", "refused"), n.exchanges("credentials", "refused")
	if int(a) != len(forms)+len(tokens) || int(b) != len(tokens) {
		t.Errorf("%d and %d refusals are counted", a, b)
	}
	large := assume + strings.Repeat("a", 32<<10-len(assume)+1)
	n.Do(http.MethodPost, sts, web.Body(large)).StatusIs(413).BodyContains("32768 bytes")
	n.Do(http.MethodPost, sts, web.Body(large), func(r *http.Request) { r.ContentLength = -1 }).StatusIs(413).BodyContains("32768 bytes")
	n.Get(credentials, web.AddHeader("Authorization", jwt), web.AddHeader("Authorization", jwt)).StatusIs(400).BodyContains("once")
	n.Get(sts + "?" + assume + jwt).StatusIs(405).BodyContains("Use POST")
	n.Do(http.MethodPost, credentials).StatusIs(405).BodyContains("Use GET")
	n.Do(http.MethodHead, credentials, web.AddHeader("Authorization", jwt)).StatusIs(405)
	n.Do(http.MethodPut, sts).StatusIs(405)
	n.Get("/.rookery/other").StatusIs(404).BodyContains("NoSuchBucket")
}

func TestRoutesAreOffByDefault(t *testing.T) {
	n := start(t, settings{bucket: "auth: {enabled: true}"})
	n.Get(credentials, web.AddHeader("Authorization", token(t, "ann"))).StatusIs(404).BodyContains("NoSuchBucket")
	n.Do(http.MethodPost, sts, web.Body(assume+token(t, "ann"))).StatusIs(405).BodyContains("MethodNotAllowed")
}

func TestRoutesComeBeforeBucketsButNotOnVirtualHosts(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: "path_prefix: /", server: ", domain: cache.test"})
	n.session("ann")
	virtual := func(r *http.Request) { r.Host = "ml.cache.test" }
	n.Get(credentials, virtual, web.AddHeader("Authorization", token(t, "ann"))).StatusIs(404).BodyContains("NoSuchKey")
	n.Do(http.MethodPost, sts, web.Body(assume+token(t, "ann")), virtual).StatusIs(405).BodyContains("MethodNotAllowed")
}

func TestAddressRulesAndRatesApplyToTheRoutes(t *testing.T) {
	s, jwt := usual(), token(t, "ann")
	s.server = ", trusted_proxies: [], ip_filter: {allowlist: [192.0.2.0/24]}"
	n := start(t, s)
	n.Get(credentials, web.AddHeader("Authorization", jwt)).StatusIs(403).BodyContains("AccessDenied")
	n.Do(http.MethodPost, sts, web.Body(assume+jwt)).StatusIs(403).BodyContains("AccessDenied")
	s.server = ", rate_limits: {per_address: {" + oneRequest + "}}"
	n.reload(s)
	n.session("ann")
	n.Get(credentials, web.AddHeader("Authorization", jwt)).StatusIs(429).BodyContains("SlowDown")
}

func TestTokensAndSecretsReachNoLog(t *testing.T) {
	var traces gatewaytest.Log
	collector := web.Serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&traces, r.Body) }))
	s := usual()
	s.bucket += ", audit: reads, writes: true"
	s.more = fmt.Sprintf("log: {slow: 1ms}\nobservability: {tracing: {enabled: true, endpoint: %q, sampling_ratio: 1}}", collector.URL)
	n, jwt, refused := start(t, s), token(t, "ann", "role", "editor"), token(t, "ann", "aud", "other")
	n.S3.Accept(func(*s3test.Request, []byte) string { return `"etag"` })
	session := signerIn(n.Do(http.MethodPost, sts+"?"+assume+jwt).StatusIs(200))
	n.Get(credentials, web.AddHeader("Authorization", jwt)).StatusIs(200)
	forged := session
	forged.Token += "A"
	errors := n.Do(http.MethodPost, sts+"?"+assume+refused).StatusIs(400).Text() + n.Get(sts+"?"+assume+jwt).StatusIs(405).Text() +
		n.Get("/ml/bob/a", presigned(session)).StatusIs(403).Text() +
		n.Get("/ml/ann/a", presigned(forged)).StatusIs(400).BodyContains("InvalidToken").Text()
	for _, sign := range []func(*http.Request){session.Sign, presigned(session)} {
		n.Get("/ml/ann/a", sign).StatusIs(200).BodyContains("ann/a")
		n.Get("/ml?list-type=2&prefix=ann/", sign).StatusIs(200).BodyContains("ann/a")
		n.Do(http.MethodPut, "/ml/ann/new", web.Body("text"), sign).StatusIs(200)
	}
	testkit.Must(t, n.Node.Close(t.Context()))
	path := filepath.Join(n.Dir, "audit")
	audit := append(testkit.ReadFile(t, path), testkit.ReadFile(t, path+".denied")...)
	atS3 := ""
	for _, r := range n.S3.Requests() {
		atS3 += fmt.Sprintln(r.Target, r.Header)
	}
	for name, c := range map[string]struct{ text, has string }{
		"the log": {n.Log.String(), sts}, "traces": {traces.String(), sts}, "errors": {errors, "InvalidIdentityToken"},
		"the audit log": {string(audit), sts}, "requests to S3": {atS3, "ann/new"},
	} {
		if !strings.Contains(c.text, c.has) {
			t.Errorf("no %s in %s", c.has, name)
		}
		for _, secret := range []string{jwt, refused, session.Token, session.Secret, "the-first-secret-of-thirty-two-bytes"} {
			if strings.Contains(c.text, secret[len(secret)-30:]) {
				t.Errorf("%s is in %s", secret, name)
			}
		}
	}
	for _, want := range []string{
		`"event":"session"`, `"scheme":"jwt","issuer":"cluster","subject":"ann","path":"/.rookery/sts","status":200`,
		`"reason":"audience","path":"/.rookery/sts","status":400`, `"scheme":"session","issuer":"cluster","subject":"ann"`,
	} {
		if !strings.Contains(string(audit), want) {
			t.Errorf("no %s in\n%s", want, audit)
		}
	}
}
