package certificates

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// token returns a token of tom, with the claim cnf unless that is nil.
func token(cnf any) web.Option {
	claims := web.Claims{"sub": "tom", "exp": tomorrow.Unix()}
	if cnf != nil {
		claims["cnf"] = cnf
	}
	return web.Bearer(web.Token(secret, claims))
}

func boundTo(h *certtest.Holder) web.Option {
	hash := sha256.Sum256(h.Cert.Raw)
	return token(map[string]string{"x5t#S256": base64.RawURLEncoding.EncodeToString(hash[:])})
}

func signedBy(accessKey string) web.Option {
	return sigtest.Signer{AccessKey: accessKey, Secret: secret, Region: "eu-1"}.Sign
}

const ofRender = "[{claim: ou, operator: contains, value: render}]"

func TestOtherCredentialsComeFirst(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", "audit: reads", "auth: {enabled: true, "+tokens+", "+keys+", certificates: {claims: "+ofRender+
		"}}")+
		inproc.Bucket("tokens", "auth: {enabled: true, "+tokens+"}"))
	w.put("b/o", "secret")
	w.put("tokens/o", "secret")
	ann, bob := w.as(w.ann), w.as(w.bob)
	ann.Get("/b/o").StatusIs(200).FirstHeaderIs("Cache-Control", "private")
	ann.Get("/b/o", web.AddHeader("Authorization", "Bearer other")).StatusIs(403)
	ann.Get("/b/o", signedBy("OTHER")).StatusIs(403).BodyContains("InvalidAccessKeyId")
	ann.Get("/tokens/o").StatusIs(403)
	bob.Get("/b/o").StatusIs(403)
	w.as(w.ca.Issue(t, "eve", ofUnit("renderer"))).Get("/b/o").StatusIs(403)
	bob.Get("/b/o", token(nil)).StatusIs(200).FirstHeaderIs("Cache-Control", "")
	bob.Get("/b/o", signedBy("KEY")).StatusIs(200)
	w.awaitLog(`"reason":"claims"`, `"subject":"bob"`)
	w.awaitLog(`"event":"read"`, `"scheme":"jwt"`, `"subject":"tom"`)
}

func TestRequiredCertificates(t *testing.T) {
	const required = "certificates: {required: true, claims: " + ofRender + "}"
	w := start(t, withTLS,
		inproc.Bucket("both", "auth: {enabled: true, "+tokens+", "+keys+
			", signed_urls: {keys: [{id: k, secret: url-"+secret+"}]}, "+required+"}")+
			inproc.Bucket("alone", "auth: {enabled: true, "+required+"}")+
			inproc.Bucket("public", "auth: {enabled: true, public: true, "+tokens+", "+required+"}")+
			inproc.Bucket("judged", "auth: {enabled: true, s3: {enabled: true, hosts: inner.test}, "+required+"}"))
	for _, name := range []string{"both", "alone", "public", "judged"} {
		w.put(name+"/o", "secret")
	}
	key := auth.SignedURLKey{ID: "k", Secret: []byte("url-" + secret)}
	signed, err := key.Sign(&auth.URLToSign{Bucket: "both", Name: "o", Expires: time.Now().Add(time.Hour)})
	testkit.Must(t, err)
	ann := w.as(w.ann)
	ann.Get("/both/o").StatusIs(403)
	ann.Get("/judged/o").StatusIs(403)
	readAll := func(c *client, status int) {
		t.Helper()
		for _, r := range []web.Response{
			c.Get("/both/o", token(nil)), c.Get("/both/o", signedBy("KEY")), c.Get("/both/o?" + signed), c.Get("/alone/o"),
			c.Get("/public/o"), c.Get("/public/o", token(nil)), c.Get("/judged/o", signedBy("ANY")),
		} {
			r.StatusIs(status).FirstHeaderIs("Cache-Control", "private")
		}
	}
	readAll(ann, 200)
	readAll(w.as(w.bob), 403)
	readAll(w.as(nil), 403)
	w.awaitLog(`"reason":"no_certificate"`)
	w.revoke(w.ann)
	readAll(ann, 403)
}

func TestBoundTokens(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", "auth: {enabled: true}")+
		"\njwt: {enabled: true, algorithm: HS256, secret: "+secret+", admin_claims: [{claim: sub, operator: equals, value: tom}]}")
	w.put("b/o", "secret")
	ann := w.as(w.ann)
	ann.Get("/b/o", boundTo(w.ann)).StatusIs(200).FirstHeaderIs("Cache-Control", "private")
	w.as(w.bob).Get("/b/o", boundTo(w.ann)).StatusIs(403)
	w.as(nil).Get("/b/o", boundTo(w.ann)).StatusIs(403)
	w.as(nil).Get("/b/o", boundTo(w.ann), web.AddHeader("Client-Cert", w.ann.Field())).StatusIs(403)
	for _, odd := range []any{"", "!", 7, []string{}} {
		ann.Get("/b/o", token(map[string]any{"x5t#S256": odd})).StatusIs(403)
	}
	w.awaitLog(`"reason":"token_binding"`, `"subject":"tom"`)
	w.revoke(w.ann)
	ann.Get("/b/o", boundTo(w.ann)).StatusIs(403)
	ann.Get("/b/o", token(nil)).StatusIs(200)

	operator := web.Client{T: t, Via: (&http.Transport{DisableKeepAlives: true}).RoundTrip, URL: w.AdminURL}
	operator.Get("/admin/cache/stats", token(nil)).StatusIs(200)
	if r := operator.Get("/admin/cache/stats", boundTo(w.bob)); r.Status != 401 && r.Status != 403 {
		t.Errorf("a bound token of an operator: %d", r.Status)
	}
}

func TestBoundTokensAreRefusedWithoutClientCA(t *testing.T) {
	w := start(t, "tls: {cert: DIR/server.crt, key: DIR/server.key}", inproc.Bucket("b", "auth: {enabled: true}")+
		inproc.Bucket("own", "auth: {enabled: true, "+tokens+"}")+
		"\njwt: {enabled: true, algorithm: HS256, secret: "+secret+", admin_claims: [{claim: sub, operator: equals, value: tom}]}")
	for _, name := range []string{"b/o", "own/o"} {
		w.put(name, "secret")
		w.as(nil).Get("/"+name, token(nil)).StatusIs(200)
		w.as(nil).Get("/"+name, boundTo(w.ann)).StatusIs(403)
		w.as(w.ann).Get("/"+name, boundTo(w.ann)).StatusIs(403)
	}
	operator := web.Client{T: t, Via: (&http.Transport{DisableKeepAlives: true}).RoundTrip, URL: w.AdminURL}
	operator.Get("/admin/cache/stats", token(nil)).StatusIs(200)
	if r := operator.Get("/admin/cache/stats", boundTo(w.ann)); r.Status != 401 && r.Status != 403 {
		t.Errorf("a bound token of an operator: got %d, want 401 or 403", r.Status)
	}
}

func TestWrites(t *testing.T) {
	const own = `[{path: "/${cn}/**"}]`
	w := start(t, withTLS,
		inproc.Bucket("b", "writes: true", "auth: {enabled: true, "+keys+", certificates: {write_claims: "+own+", delete_claims: "+own+"}}")+
			inproc.Bucket("both", "writes: true", "auth: {enabled: true, "+keys+", certificates: {required: true, write_claims: "+ofRender+"}}")+
			inproc.Bucket("from", "auth: {enabled: true, certificates: {claims: "+ofRender+"}}"))
	w.put("from/o", "secret")
	ann, bob, page := w.as(w.ann), w.as(w.bob), web.AddHeader("Origin", "https://page.test")
	ann.Do(http.MethodPut, "/b/ann/o", web.Body("new")).StatusIs(200)
	bob.Get("/b/ann/o", page).StatusIs(200).BodyContains("new")
	w.awaitLog(`"event":"write"`, `"subject":"ann"`)
	ann.Do(http.MethodPut, "/b/ann/signed", web.Body("new"), page, signedBy("KEY")).StatusIs(200)
	ann.Do(http.MethodPut, "/both/o", web.Body("new"), page, signedBy("KEY")).StatusIs(200)

	w.S3.Forget()
	source := web.AddHeader("X-Amz-Copy-Source", "/from/o")
	const form = "--x\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nann/o\r\n" +
		"--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"o\"\r\n\r\nnew\r\n--x--\r\n"
	for _, r := range []web.Response{
		bob.Do(http.MethodPut, "/b/ann/o", web.Body("new")),
		bob.Do(http.MethodDelete, "/b/ann/o"),
		bob.Do(http.MethodPost, "/b/ann/o?uploads"),
		bob.Do(http.MethodPost, "/b?delete", web.Body("<Delete><Object><Key>ann/o</Key></Object></Delete>")),
		bob.Do(http.MethodPut, "/b/bob/copy", source),
		bob.Do(http.MethodPut, "/both/o", web.Body("new"), signedBy("KEY")),
		ann.Do(http.MethodPut, "/both/o", web.Body("new")),
		ann.Do(http.MethodPut, "/b/ann/o", web.Body("new"), page),
		ann.Do(http.MethodPut, "/b/ann/o", web.Body("new"), web.AddHeader("Origin", "null")),
		ann.Do(http.MethodDelete, "/b/ann/o", page),
		ann.Do(http.MethodPut, "/b/ann/copy", source, page, signedBy("KEY")),
		ann.Do(http.MethodPost, "/b", web.Body(form), web.AddHeader("Content-Type", "multipart/form-data; boundary=x")),
	} {
		r.StatusIs(403)
	}
	if sent := w.S3.Requests(); len(sent) > 0 {
		t.Errorf("S3 has got %v", sent)
	}
	w.awaitLog(`"reason":"origin"`, `"subject":"ann"`)

	// The test's S3 neither copies nor deletes, so only the requests count.
	ann.Do(http.MethodPut, "/b/ann/copy", source)
	ann.Do(http.MethodDelete, "/b/ann/o")
	if w.S3.Count(http.MethodPut, "b", "ann/copy") == 0 || w.S3.Count(http.MethodDelete, "b", "ann/o") == 0 {
		t.Errorf("S3 has got %v", w.S3.Requests())
	}
}

func TestReloadsChangeTheRules(t *testing.T) {
	w := start(t, withTLS, inproc.Bucket("b", anyone))
	w.put("b/o", "secret")
	bob := w.as(w.bob)
	bob.Get("/b/o").StatusIs(200)
	w.buckets = inproc.Bucket("b", "auth: {enabled: true, certificates: {claims: "+ofRender+"}}")
	w.Reload()
	bob.Get("/b/o").StatusIs(403)
	w.as(w.ann).Get("/b/o").StatusIs(200)
	w.server = strings.Replace(withTLS, ", client_crl: DIR/clients.crl", "", 1)
	if err := w.Node.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "server.tls") {
		t.Errorf("a reload without the list: %v", err)
	}
}
