package main

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/cli/try"
)

const trySecret = "hidden-0123456789abcdef0123456789abcdef"

// tryWith runs rookery try with a configuration.
func tryWith(t *testing.T, text string, args ...string) result {
	t.Helper()
	file := filepath.Join(t.TempDir(), "rookery.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return rookery(t, map[string]string{"JWT_SECRET": trySecret}, append([]string{"try", "--config", file}, args...)...)
}

func TestTryPrintsWhatTheManualShows(t *testing.T) {
	page, err := os.ReadFile("../../docs/features/hooks.md")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?s)## A prefix for each user\n\n```yaml\n(.*?)```.*```console\n" +
		`\$ rookery try --config rookery.yaml (.*?)` + "\n(.*?)```").FindStringSubmatch(string(page))
	if found == nil {
		t.Fatal("the manual has no example")
	}
	tryWith(t, found[1], strings.Fields(strings.ReplaceAll(found[2], "'", ""))...).isDone(t, found[3])
}

// everyServer names a server in each place that can have one. All their secrets begin with "hidden".
const everyServer = `
server: {trusted_proxies: []}
jwt: {enabled: true, issuer: login, audience: [], algorithm: RS256, jwks_url: "https://SERVER/keys",
  token_sources: [{type: query, name: t}]}
buckets:
  - name: shop
    s3: {bucket: shop, region: eu-1, endpoint: "http://SERVER", access_key: NODE, secret_key: "${JWT_SECRET}"}
    auth: {enabled: true, public: true, jwt: {enabled: true}, sigv4: {keys: [{access_key: KEY, secret_key: "${JWT_SECRET}"}]}}
    ip_filter: {blocklist: [198.51.100.0/24]}
    authorization: {type: opa, opa_url: "http://SERVER", opa_policy_path: shop/allow}
    transforms: {redact: {url: "http://SERVER/?key=hidden", version: "1"}}
    cache: {ttl: 1h}
    images:
      enabled: true
      watermarks:
        - match: "paid/*"
          marks: [{type: image, position: center, source: "https://SERVER/logo.png?key=hidden"}]
          original_claims: [{claim: plan, operator: equals, value: paid}]
    hooks:
      request:
        - {match: "records/*", transform: redact, hide: false}
        - {match: "broken/*", rewrite: "query.name"}
      response:
        - {when: "'x-beta' in headers", set: {X-Beta: "on"}, remove: [x-amz-meta-*]}
`

func TestTryNeedsNoNetworkAndPrintsNoSecrets(t *testing.T) {
	var connections atomic.Int64
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ConnState = func(net.Conn, http.ConnState) { connections.Add(1) }
	server.Start()
	defer server.Close()
	text := strings.ReplaceAll(everyServer, "SERVER", server.Listener.Addr().String())
	for args, rows := range map[string][]string{
		"/shop/a -H X-Beta:hidden --object X-Amz-Meta-A:hidden": {
			"hooks.response[0], line 24: remove x-amz-meta-*; set X-Beta", "header X-Beta: on", "vary X-Beta", "private yes",
			"rules: ip_filter, auth.public, auth.jwt, auth.sigv4, authorization; authorization is assumed to allow it",
		},
		"/shop/a --address 198.51.100.1":                    {"access denied (", "status 403 AccessDenied"},
		"/shop/a?t=hidden":                                  {"access denied ("},
		"/shop/a --access-key KEY":                          {"access allowed for sigv4", "status 200"},
		"/shop/a --status 404":                              {"status 404 NoSuchKey"},
		"/shop/?list-type=2 --access-key KEY":               {"request list", "status 200"},
		"/shop/records/a":                                   {"line 21: transform with redact", "transform redact", "variant "},
		"/shop/paid/a.png":                                  {"images.watermarks[0], marked: yes", `"https://127.0.0.1:`},
		`/shop/paid/a.png --claims {"plan":"paid"}`:         {"images.watermarks[0], marked: no", "status 200"},
		"/shop/a --method OPTIONS -H Origin:https://a.test": {"bucket shop", "access undecided", "status 403"},
		"/other/a": {"bucket none", "status 404 NoSuchBucket"},
	} {
		r, asJSON := tryWith(t, text, strings.Fields(args)...), tryWith(t, text, append(strings.Fields(args), "--json")...)
		for _, row := range rows {
			if r.code != exitDone || !strings.Contains(strings.Join(strings.Fields(r.stdout), " "), row) {
				t.Errorf("%s: no %q in %+v", args, row, r)
			}
		}
		var report try.Report
		if err := json.Unmarshal([]byte(asJSON.stdout), &report); err != nil || report.Status == 0 {
			t.Errorf("%s: %v in %+v", args, err, asJSON)
		}
		if all := r.stdout + r.stderr + asJSON.stdout; strings.Contains(all, "hidden") {
			t.Errorf("%s: a secret is in %s", args, all)
		}
	}
	r := tryWith(t, text, "/shop/broken/a")
	if r.code != exitFailed || !strings.Contains(r.stdout, "500") || !strings.Contains(r.stderr, "name") {
		t.Errorf("a failed expression: %+v", r)
	}
	if n := connections.Load(); n > 0 {
		t.Errorf("the server had %d events of connections", n)
	}
}

func TestTryNamesTheLinesOfAnyFileThatANodeAccepts(t *testing.T) {
	const text = `buckets:
  # a comment
  - name: b # another
    s3: {bucket: b, region: eu-1, access_key: KEY, secret_key: SECRET}

    hooks:
      request:
        - deny: true
          when: >-
            key == 'a' ||
            key == 'b'
        - {match: c, deny: true}
    auth: {enabled: false}
    cache: {ttl: 1h}
`
	plain := strings.Replace(text, "SECRET", "secret", 1)
	wide := "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00"
	for name, saved := range map[string]string{
		"plain": plain, "BOM": "\ufeff" + plain, "UTF-16": wide, "CRLF": strings.ReplaceAll(plain, "\n", "\r\n"),
		"a variable in braces": strings.Replace(text, "SECRET", "${JWT_SECRET}", 1),
	} {
		for target, want := range map[string]string{"/b/b": "request[0], line 8: deny", "/b/c": "request[1], line 12: deny"} {
			if r := tryWith(t, saved, target); !strings.Contains(r.stdout, want) {
				t.Errorf("%s: no %q in %+v", name, want, r)
			}
		}
	}
}

func TestTryAnswersForEveryFeatureWithoutANode(t *testing.T) {
	const text = `buckets: [{name: b, s3: {bucket: b, region: eu-1}, auth: {enabled: false}, anonymous_lists: true, ` +
		`cache: {ttl: 1h}, events: true, graphql: {enabled: true},
  video: {enabled: true}, images: {enabled: true, allow: any}, compress: {enabled: true},
  transforms: {t: {url: "http://t.test"}}, hooks: {request: [{when: 'key == "denied"', deny: true}]}}]`
	for _, target := range []string{
		`/b?graphql&query={a:object(key:"a"){size},b:object(key:"b"){size},c:object(key:"denied"){size,tags{name}}}`,
		"/b?events", "/b/a?hls", "/b/a?hls=0000000000000000-video-0.m4s", "/b/a?poster",
		"/b/a.png?w=10", "/b/a.txt", "/b/a?transform=t",
		`/b?graphql&query={object(key:"a"){size,url,tags{name}}}`, "/b?graphql&query={objects{next}}",
		"/b?graphql&query=subscription{changes{id}}",
	} {
		r := tryWith(t, text, target, "-H", "Accept: text/event-stream", "-H", "Accept-Encoding: gzip")
		if r.code != exitDone || !strings.Contains(r.stdout, "status") {
			t.Errorf("%s: %+v", target, r)
		}
	}
}

const plainBucket = "buckets: [{name: b, s3: {bucket: b, region: eu-1}, auth: {enabled: false}, cache: {ttl: 1h}}]"

func TestTryEscapesControlCharacters(t *testing.T) {
	for _, format := range []string{"--json=false", "--json"} {
		r := tryWith(t, plainBucket, format, "/b/a%1B[2J%0Astatus%C2%9B%E2%80%AE")
		if r.code != exitDone || !strings.Contains(r.stdout, `[2J\nstatus\u009b\u202e`) || strings.Contains(r.stdout, "\x1b") {
			t.Errorf("%+v", r)
		}
	}
}

func TestTryRefuses(t *testing.T) {
	for _, args := range []string{
		"", "b/a", "ftp://h/b/a", "http://u:hidden@h/b/a", "/b/%zz", "/b/a --method PATCH", "/b/a -H hidden", "/b/a --object a",
		"/b/a --address a", "/b/a --claims null", "/b/a --claims [1]", "/b/a --claims {} --access-key A", "/b/a --status 302", "/b/a --size=-1",
	} {
		if r := tryWith(t, plainBucket, strings.Fields(args)...); r.code != exitUsage || r.stdout != "" || strings.Contains(r.stderr, "hidden") {
			t.Errorf("%s: %+v", args, r)
		}
	}
	for want, r := range map[string]result{
		"rookery.yaml:1:":   tryWith(t, "bucket: a", "/b/a"),
		"accepts no tokens": tryWith(t, plainBucket, "/b/a", "--claims", "{}"),
	} {
		if r.code != exitFailed || r.stdout != "" || !strings.Contains(r.stderr, want) {
			t.Errorf("no %q in %+v", want, r)
		}
	}
}
