package sessions

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	stsError = `<ErrorResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">`
	// atRoot is a bucket that gets every path, and accepts writes.
	atRoot = ownFolder + ", path_prefix: /, writes: true"
)

var asForm = web.AddHeader("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")

func chunked(r *http.Request) { r.ContentLength = -1 }

func TestExchangeAtTheRoot(t *testing.T) {
	n, jwt := start(t, usual()), token(t, "ann")
	for _, bucket := range []string{ownFolder, atRoot} {
		n.reload(settings{keys: oldKey, bucket: bucket})
		for _, got := range []web.Response{
			n.Do(http.MethodPost, "/", web.Body(assume+jwt), asForm),
			n.Do(http.MethodPost, "/", web.Body("WebIdentityToken="+jwt+"&Action=AssumeRoleWithWeb%49dentity"), asForm, chunked),
			n.Do(http.MethodPost, "/?"+assume+jwt),
			n.Do(http.MethodPost, "/?Action=AssumeRoleWithWebIdentity", web.Body("WebIdentityToken="+jwt)),
			n.Do(http.MethodPost, "/?WebIdentityToken="+jwt, web.Body("Action=AssumeRoleWithWebIdentity"), asForm),
		} {
			n.Get("/ml/ann/a", signerIn(got.StatusIs(200).BodyContains("<SessionToken>")).Sign).StatusIs(200).BodyContains("ann/a")
		}
		n.Do(http.MethodPost, "/", web.Body(assume+"text"), asForm).StatusIs(400).BodyContains(stsError)
		n.Do(http.MethodPost, "/", web.Body(assume+strings.Repeat("a", 32<<10)), asForm).StatusIs(413).BodyContains(stsError)
		n.Do(http.MethodPost, "/", web.Body(assume+strings.Repeat("a", 32<<10)), asForm, chunked).StatusIs(413).BodyContains(stsError)
	}
}

// Two nodes get the same requests, and only one has sessions.
func TestOtherRequestsToTheRootStayAsTheyAre(t *testing.T) {
	jwt := token(t, "ann", "role", "editor")
	bearer, virtual := web.AddHeader("Authorization", "Bearer "+jwt), func(r *http.Request) { r.Host = "ml.cache.test" }
	const (
		tokens  = `auth: {enabled: true, jwt: {claims: [{path: "/**"}], delete_claims: [{path: "/**"}]}}`
		deletes = "<Delete><Object><Key><![CDATA[a&Action=AssumeRoleWithWebIdentity&b]]></Key></Object></Delete>"
	)
	on, off := start(t, usual()), start(t, usual())
	for _, n := range []*node{on, off} {
		n.S3.Accept(func(*s3test.Request, []byte) string { return `"etag"` })
	}
	for _, more := range []string{"", ", writes: true", ", path_prefix: /", ", path_prefix: /, writes: true, graphql: {enabled: true}"} {
		on.reload(settings{keys: oldKey, bucket: tokens + more, server: ", domain: cache.test"})
		off.reload(settings{bucket: tokens + more, server: ", domain: cache.test"})
		for _, c := range []struct {
			request, body string
			prepare       func(*http.Request)
		}{
			{"POST /", "", asForm},
			{"POST /", "Action=GetSessionToken&WebIdentityToken=" + jwt, asForm},
			{"POST /", strings.Repeat("a", 40<<10), asForm},
			{"POST /", assume + jwt, web.AddHeader("Content-Type", "multipart/form-data; boundary=b")},
			{"POST /?Action=GetCallerIdentity", "", asForm},
			{"POST /?delete", deletes, asForm},
			{"POST /?graphql", `{"query": "{ __typename }"}`, web.AddHeader("Content-Type", "application/json")},
			{"POST /?" + assume + jwt, "", virtual},
			{"POST /ml", assume + jwt, asForm},
			{"POST //", assume + jwt, asForm},
			{"POST /.rookery///", assume + jwt, asForm},
			{"PUT /?" + assume + jwt, "", asForm},
		} {
			method, target, _ := strings.Cut(c.request, " ")
			send := func(n *node) web.Response {
				return n.Do(method, target, web.Body(c.body), c.prepare, bearer, web.AddHeader("X-Request-Id", "id"))
			}
			if got, want := send(on), send(off); got.Status != want.Status || got.Text() != want.Text() {
				t.Errorf("%.40s with%s: got %d %s, want %d %s", c.request, more, got.Status, got.Text(), want.Status, want.Text())
			}
		}
	}
	if got := on.exchanges("sts", "issued") + on.exchanges("sts", "refused"); got != 0 {
		t.Errorf("got %d exchanges, want none", got)
	}
}

func TestRefusalsOfTheNodeHaveTheFormOfTheRoute(t *testing.T) {
	jwt := token(t, "ann")
	for _, c := range []struct {
		server, query string
		status        int
	}{
		{", trusted_proxies: [], ip_filter: {allowlist: [192.0.2.0/24]}", "", 403},
		{", allowed_hosts: [other.test]", "", 403},
		{", rate_limits: {per_address: {" + oneRequest + "}}", "", 429},
		{"", "?RoleSessionName=" + strings.Repeat("a", 8<<10), 414},
	} {
		n, named := start(t, settings{keys: oldKey, bucket: atRoot, server: c.server}), func(r *http.Request) { r.Host = "cache.test" }
		n.Get("/ml/ann/a") // it uses up the rate
		for _, path := range []string{sts, "/"} {
			got := n.Do(http.MethodPost, path+c.query, web.Body(assume+jwt), asForm, named).StatusIs(c.status).BodyContains(stsError)
			if wait := got.Header.Get("Retry-After"); c.status == 429 && wait == "" {
				t.Errorf("%s: got no Retry-After, want one", path)
			}
		}
		n.Get(credentials+c.query, web.AddHeader("Authorization", jwt), named).StatusIs(c.status).BodyContains(`{"code":`)
		n.Get("/ml/ann/a"+c.query, named).StatusIs(c.status).BodyContains("<?xml")
	}
}
