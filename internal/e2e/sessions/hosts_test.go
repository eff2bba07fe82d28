package sessions

import (
	"net/http"
	"testing"

	"rookery/internal/testkit/web"
)

const (
	openToAll = `auth: {enabled: false}, anonymous_lists: true, graphql: {enabled: true}, error_document: ann/a`
	pageHost  = "page.example:8080" // a name that its owner has pointed to the loopback address
)

func TestLoopbackServesAnonymousClientsOnlyUnderLocalNames(t *testing.T) {
	madeUp := []web.Option{
		web.All(), web.Bearer("made-up"), web.Header("Authorization", "AWS4-HMAC-SHA256 Credential=made-up"),
		web.Header("X-Forwarded-Host", "localhost"),
	}
	n := start(t, settings{bucket: openToAll, server: ", trusted_proxies: []"})
	for _, target := range []string{"/ml/ann/a", "/ml/none", "/ml?list-type=2", "/ml?location", "/"} {
		for _, host := range []string{pageHost, "localhost.example", "127.0.0.1.example", "page.example."} {
			for _, credentials := range madeUp {
				n.Get(target, web.Host(host), credentials).StatusIs(403).BodyContains("allowed_hosts: [localhost, ")
			}
		}
	}
	n.Get("/ml/ann/a", web.Host(pageHost)).BodyContains("allowed_hosts: [localhost, page.example]")
	query := web.All(web.Body(`{"query": "{object(key: \"ann/a\") {size}}"}`), web.Header("Content-Type", "application/json"))
	n.Do(http.MethodPost, "/ml?graphql", query, web.Host(pageHost)).StatusIs(403)
	if got := n.S3.Requests(); len(got) > 0 {
		t.Errorf("S3 got %d requests, want none", len(got))
	}
	n.Do(http.MethodPost, "/ml?graphql", query).StatusIs(200)
	n.Get("/health", web.Host(pageHost)).StatusIs(200)
	for _, host := range []string{
		"LocalHost.:8080", "127.0.0.1", "[::1]:8080", "app.localhost", "laptop:8080", "host.docker.internal:8080",
	} {
		n.Get("/ml/ann/a", web.Host(host)).StatusIs(200)
	}
	for _, line := range []string{"allowed_hosts: [localhost, page.example]", "trusted_proxies: [127.0.0.1]", "domain: s3.test"} {
		n.reload(settings{bucket: openToAll, server: ", " + line})
		n.Get("/ml/ann/a", web.Host(pageHost)).StatusIs(200)
	}
}

func TestLoopbackServesVerifiedClientsUnderAnyName(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: `auth: {enabled: true, public: true, sessions: true, jwt: {enabled: true}}`})
	n.Get("/ml/ann/a", web.Host(pageHost)).StatusIs(403)
	n.Get("/ml/ann/a", web.Host(pageHost), web.Bearer(token(t, "ann"))).StatusIs(200)
	n.Get("/ml/ann/a", web.Host(pageHost), n.session("ann").Sign).StatusIs(200)
}
