package compat

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// request is a request of a client or an operator.
type request struct {
	method, path string
	header       string // "Name: value", one per line
	body         string
	label        string // names the request if its path or headers differ between runs
}

func (q request) String() string {
	if q.label != "" {
		return q.label
	}
	return strings.TrimSpace(q.method + " " + q.path + " " + strings.ReplaceAll(q.header, "\n", ", ") + " " + q.body)
}

// oneAnswer is a client that follows no redirects and reuses no connections.
var oneAnswer = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true, DisableCompression: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func (q request) send(t *testing.T, url string) *http.Response {
	t.Helper()
	r, err := web.NewRequest(t.Context(), q.method, url, web.Body(q.body))
	testkit.Must(t, err)
	for line := range strings.Lines(q.header) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		r.Header.Set(name, value)
	}
	response, err := oneAnswer.Do(r)
	if err != nil {
		t.Fatalf("%v: %v", q, err)
	}
	return response
}

var objects = []pattern.Object{
	{Bucket: "open", Key: "small", Size: 5000}, {Bucket: "open", Key: "large", Size: 3 << 20}, {Bucket: "open", Key: "dir/a b", Size: 10},
}

func pairSections(index int) string {
	return fmt.Sprintf(`server: {address: %[1]s, drain: 0s, domain: s3.example.com}
cluster: {bind: "%[1]s:7946", peer_bind: "%[1]s:7947", join: ["%[2]s:7946"], gossip_key: %[3]q, expect: 2}
log: {access: false}
audit_log: {enabled: true, outputs: [stderr]}
`, address(index), address(1-index), gossipKey)
}

// surfaceBuckets returns buckets that show the same objects: one is public, one requires credentials, one uses a
// policy server, and one limits its clients.
func surfaceBuckets(t *testing.T, s3 *s3test.Server) string {
	policy := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		input, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, `{"result": %t}`, strings.Contains(string(input), "small"))
	}))
	keys := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "k1", "alg": "EdDSA", "use": "sig", "x": %q}]}`,
			base64.RawURLEncoding.EncodeToString(issuerKey.Public().(ed25519.PublicKey)))
	}))
	at := fmt.Sprintf("{bucket: open, endpoint: %q, anonymous: true}", s3.URL)
	return fmt.Sprintf(`  - name: open
    auth: {enabled: false}
    anonymous_lists: true
    anonymous_versions: true
    s3: {bucket: open, endpoint: %[2]q, anonymous: true, hedge: {enabled: true},
      replicas: [{name: far, bucket: open, endpoint: %[2]q, anonymous: true}]}
    cache: {lists: 5s}
    cors: [{allowed_origins: "https://app.example.com", allowed_methods: [GET, HEAD], allowed_headers: [Authorization],
      expose_headers: [ETag], max_age: 10m}]
  - name: guarded
    s3: %[1]s
    auth: {enabled: true, jwt: {enabled: true}, signed_urls: {keys: [{id: web, secret: %[3]s}]},
      sigv4: {keys: [{access_key: AKSHOP1, secret_key: client-%[3]s}]}}
  - {name: policed, s3: %[1]s, auth: {enabled: false},
     authorization: {type: opa, opa_url: %[4]q, opa_policy_path: authz/allow, opa_timeout_ms: 10000}}
  - {name: limited, s3: %[1]s, auth: {enabled: false}, rate_limits: {total: {requests_per_second: 1, burst: 1}}}
jwt: {enabled: true, algorithm: EdDSA, issuer: "https://issuer.example.com", audience: [], jwks_url: %[5]q}
`, at, s3.URL, longSecret, policy.URL, keys.URL)
}

// issuerKey is the token issuer's private key.
var issuerKey = func() ed25519.PrivateKey {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		panic(err)
	}
	return key
}()

func clientRequests(t *testing.T) []request {
	t.Helper()
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"iss": "https://issuer.example.com", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix(),
	})
	token.Header["kid"] = "k1"
	signed, err := token.SignedString(issuerKey)
	testkit.Must(t, err)
	etag := s3test.ETag(objects[0])
	return []request{
		{method: "GET", path: "/health"},
		{method: "GET", path: "/ready"},
		{method: "GET", path: "/open/small"},
		{method: "GET", path: "/open/small", label: "GET /open/small again"},
		{method: "HEAD", path: "/open/small"},
		{method: "GET", path: "/open/large"},
		{method: "GET", path: "/open/large", label: "GET /open/large again"},
		{method: "GET", path: "/open/dir/a%20b?versionId=v1"},
		{method: "GET", path: "/open/private"},
		{method: "GET", path: "/open/small", header: "Range: bytes=10-99"},
		{method: "GET", path: "/open/small", header: "Range: bytes=9999-"},
		{method: "GET", path: "/open/small", header: "If-None-Match: " + etag},
		{method: "GET", path: "/open/small", header: "If-Match: \"other\""},
		{method: "GET", path: "/open/small", header: "Cache-Control: no-cache"},
		{method: "GET", path: "/open/small", header: "X-Amz-Checksum-Mode: ENABLED"},
		{method: "GET", path: "/open/small", header: "Origin: https://app.example.com"},
		{method: "GET", path: "/open/small", header: "Origin: https://other.example.com"},
		{method: "OPTIONS", path: "/open/small", header: "Origin: https://app.example.com\nAccess-Control-Request-Method: GET"},
		{method: "OPTIONS", path: "/open/small", header: "Origin: https://other.example.com\nAccess-Control-Request-Method: GET"},
		{method: "GET", path: "/open/small?partNumber=1"},
		{method: "GET", path: "/open/small?response-content-type=text/css"},
		{method: "GET", path: "/open/small?tagging"},
		{method: "GET", path: "/open/small?attributes", header: "X-Amz-Object-Attributes: ETag,ObjectSize"},
		{method: "GET", path: "/open/small?acl"},
		{method: "GET", path: "/open/none"},
		{method: "HEAD", path: "/open/none"},
		{method: "GET", path: "/open"},
		{method: "GET", path: "/open?list-type=2&prefix=dir/"},
		{method: "GET", path: "/open?list-type=2&prefix=dir/", label: "the list again"},
		{method: "GET", path: "/open?location"},
		{method: "HEAD", path: "/open"},
		{method: "GET", path: "/"},
		{method: "GET", path: "/nobucket/small"},
		{method: "PUT", path: "/open/small", body: "x"},
		{method: "DELETE", path: "/open/small"},
		{method: "POST", path: "/open/small"},
		{method: "GET", path: "/open/" + strings.Repeat("a", 9000), label: "GET of a long URL"},
		{method: "GET", path: "/guarded/small"},
		{method: "GET", path: "/guarded/small", header: "Authorization: Bearer " + signed, label: "GET /guarded/small with a token"},
		{method: "GET", path: "/guarded/small", header: "Authorization: Bearer none"},
		{method: "GET", path: "/policed/small"},
		{method: "GET", path: "/policed/large"},
	}
}

// signed returns a read with a URL that the release has signed.
func (l *lab) signed(t *testing.T) request {
	t.Helper()
	const host = "http://rookery.example"
	code, url := l.release.run(t, "sign", "--key-id", "web", "--url", host, "--bucket", "guarded", "--key", "small")
	if code != 0 {
		t.Fatal(url)
	}
	return request{method: "GET", path: strings.TrimPrefix(url, host), label: "GET /guarded/small by a signed URL"}
}

const operator = "Authorization: Bearer " + token

// adminRequests has requests for each admin route, except the one that ends the node. Those that purge come last.
var adminRequests = []request{
	{method: "GET", path: "/admin/nodes", header: operator},
	{method: "GET", path: "/admin/cache/copies?key=open:large", header: operator},
	{method: "GET", path: "/admin/cache/hottest?bucket=open", header: operator},
	{method: "GET", path: "/admin/savings?by=bucket", header: operator},
	{method: "GET", path: "/admin/savings?format=csv", header: operator},
	{method: "GET", path: "/admin/savings?by=nothing", header: operator},
	{method: "GET", path: "/admin/savings/what-if", header: operator},
	{method: "GET", path: "/admin/cache/prewarm/tasks", header: operator},
	{method: "GET", path: "/admin/cache/prewarm/none", header: operator},
	{method: "DELETE", path: "/admin/cache/prewarm/none", header: operator},
	{method: "POST", path: "/admin/cache/prewarm", header: operator, body: `{"bucket": "nobucket"}`},
	{method: "GET", path: "/admin/traffic", header: operator},
	{method: "GET", path: "/admin/objects?bucket=open&limit=2", header: operator},
	{method: "GET", path: "/admin/cache/purges?limit=5", header: operator},
	{method: "GET", path: "/admin/savings/why", header: operator},
	{method: "GET", path: "/admin/cache/explain?key=open:missing", header: operator},
	{method: "GET", path: "/admin/tail?viewer=one&bucket=open", header: operator},
	{method: "GET", path: "/admin/savings?by=client", header: operator},
	{method: "GET", path: "/admin/objects?bucket=open&limit=2&cached=true", header: operator},
	{method: "GET", path: "/admin/token", header: operator},
	{method: "GET", path: "/health"},
	{method: "GET", path: "/ready"},
	{method: "HEAD", path: "/ready"},
	{method: "GET", path: "/nowhere"},
	{method: "GET", path: "/admin/cluster"},
	{method: "GET", path: "/admin/nowhere", header: operator},
	{method: "POST", path: "/admin/reload", header: operator},
	{method: "GET", path: "/admin/cluster", header: operator},
	{method: "GET", path: "/admin/ring?key=open:small&offset=10", header: operator},
	{method: "GET", path: "/admin/ring?key=open", header: operator},
	{method: "GET", path: "/admin/cache/stats", header: operator},
	{method: "GET", path: "/admin/cache/stats/open", header: operator},
	{method: "GET", path: "/admin/cache/info?key=open:small", header: operator},
	{method: "GET", path: "/admin/cache/info?key=open:none", header: operator},
	{method: "GET", path: "/admin/cache/purge", header: operator},
	{method: "POST", path: "/admin/cache/purge", header: operator, body: `{"bucket": "open", "key": "small", "id": "one", "wait": "20s"}`},
	{method: "POST", path: "/admin/cache/purge", header: operator, body: `{"bucket": "open", "key": "large", "id": "one"}`},
	{
		method: "POST", path: "/admin/cache/purge", header: operator,
		body: `{"bucket": "open", "tags": ["red"], "soft": true, "id": "two", "wait": "20s"}`,
	},
	{method: "POST", path: "/admin/cache/purge", header: operator},
	{method: "POST", path: "/admin/cache/purge/open?wait=20s", header: operator},
	{method: "POST", path: "/admin/cache/purge/open/dir/a%20b?soft=true&wait=20s", header: operator},
	{method: "GET", path: "/admin/cache/purges/one", header: operator},
	{method: "GET", path: "/admin/cache/purges/none", header: operator},
	{
		method: "POST", path: "/admin/events/s3", header: operator, body: `{"Records": [{"eventSource": "aws:s3", ` +
			`"eventName": "ObjectCreated:Put", "s3": {"bucket": {"name": "open"}, "object": {"key": "small", "sequencer": "1"}}}]}`,
	},
	{method: "POST", path: "/admin/events/s3", header: operator, body: `{}`},
	{method: "POST", path: "/admin/forget", header: operator, body: `{"name": "nobody"}`},
	{method: "POST", path: "/admin/forget", header: operator, body: `{"name": "rook-1"}`},
	{method: "POST", path: "/admin/council/new", header: operator},
	{method: "GET", path: "/admin/debug/pprof/heap", header: operator},
	{method: "GET", path: "/admin/debug/pprof/nothing", header: operator},
}

// drain ends the node.
var drain = request{method: "POST", path: "/admin/drain", header: operator}
