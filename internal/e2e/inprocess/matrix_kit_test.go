package inprocess

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// matrixBuckets are the buckets of the matrix, which matrixFile configures. The policy server
// of the bucket "undecided" is down.
var matrixBuckets = []string{"open", "tokens", "signed", "claims", "policy", "undecided", "urls"}

// urlSecret signs URLs.
const urlSecret = "32 or more characters that nobody guesses"

const matrixFile = `
jwt: {enabled: true, algorithm: HS256, secret: ` + tokenSecret + `, issuer: "https://issuer.test", audience: rookery}
cache: {ttl: 1h}
buckets:
  - {name: open, anonymous_lists: true, s3: {bucket: open}, auth: {enabled: false}}
  - {name: tokens, s3: {bucket: tokens}, auth: {enabled: true, jwt: {enabled: true}}}
  - {name: signed, s3: {bucket: signed}, auth: {enabled: true, jwt: {enabled: false}, sigv4: {keys: [{access_key: AKIDPROXY, secret_key: ` +
	signingSecret + `}]}}}
  - {name: claims, s3: {bucket: claims},
    auth: {enabled: true, jwt: {claims: [{or: [{path: "/users/${sub}/**"}, {claim: role, operator: equals, value: admin}]}]}}}
  - {name: policy, s3: {bucket: policy}, auth: {enabled: true},
    authorization: {type: opa, opa_url: "${POLICY}", opa_policy_path: matrix/allow, opa_timeout_ms: 5000, opa_cache_ttl_seconds: 0}}
  - {name: undecided, s3: {bucket: undecided}, auth: {enabled: true},
    authorization: {type: opa, opa_url: "${DOWN}", opa_policy_path: matrix/allow, opa_timeout_ms: 5000, opa_cache_ttl_seconds: 0}}
  - {name: urls, s3: {bucket: urls}, auth: {enabled: true, jwt: {enabled: false}, signed_urls: {keys: [{id: web, secret: ` + urlSecret +
	`}], max_expiry: 2h}}}
`

func matrixConfig(t *testing.T, p policies) change {
	urls := map[string]string{"POLICY": p.up.URL, "DOWN": p.down.URL}
	file, _, err := config.Parse("matrix", []byte(matrixFile), func(name string) (string, bool) { u, is := urls[name]; return u, is })
	testkit.Must(t, err)
	return func(c *config.Config, _ *run.Options) {
		template := c.Buckets[0]
		c.JWT, c.Buckets = file.JWT, nil
		for _, b := range file.Buckets {
			s3 := template.S3
			s3.Bucket = b.Name
			b.S3, b.Freshness = s3, template.Freshness
			c.Buckets = append(c.Buckets, b)
		}
	}
}

// policies are the policy servers. User 7 may read the objects below users/7/, and an admin may
// read everything. down is closed once all objects are in their states.
type policies struct{ up, down *httptest.Server }

func newPolicies(t *testing.T) policies {
	down := &httptest.Server{Listener: ports.Listen(t), Config: &http.Server{Handler: policy(t, "undecided")}}
	down.Start()
	t.Cleanup(down.Close)
	return policies{web.Serve(t, policy(t, "policy")), down}
}

// policy returns the policy server of one bucket. It fails the test if it receives a request
// without an identity.
func policy(t *testing.T, of string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Input struct {
				Bucket, Path, Action, Scheme, Subject string
				Claims                                map[string]any `json:"jwt_claims"`
			}
		}
		err := json.NewDecoder(r.Body).Decode(&q)
		if err != nil || r.URL.Path != "/v1/data/matrix/allow" || q.Input.Bucket != of || q.Input.Scheme != "jwt" {
			t.Errorf("the policy server of %s received %s %+v, %v", of, r.URL.Path, q, err)
		}
		own := q.Input.Subject == "7" && (strings.HasPrefix(q.Input.Path, "/users/7/") || q.Input.Action == "buckets")
		fmt.Fprintf(w, `{"result": %t}`, own || q.Input.Claims["role"] == "admin")
	}
}

// matrix is a cluster that has an object of each bucket in each state.
type matrix struct {
	*testCluster
	objects map[[2]string]pattern.Object // by bucket and state
	nodes   map[[2]string]int            // the node that receives the request
	leaks   int                          // answers that reveal more than they should
}

// state is how an object is cached and requested, and the answer for a client with access.
type state struct {
	name     string
	size     int64 // 0: there is none
	warm     bool
	stale    bool
	peer     bool // the request goes to a node that does not own it
	fresh    bool // each caller with access reads an object of its own, which has not been read before
	down     bool // S3 fails during the request
	method   string
	header   []string // name and value
	query    string   // requests a list or a bucket instead of the object
	status   int
	code     string // the error code of S3, if it is an error
	from, to int64  // of the bytes; 0, 0 for none
	cache    string
	detail   string
}

const (
	small = 3000
	large = object.ChunkBytes / 2 // too large for the hot set
)

var states = []state{
	{name: "cold", size: small, fresh: true, status: 200, to: small, cache: "MISS"},
	{name: "hot", size: small, warm: true, status: 200, to: small, cache: "HIT", detail: "detail=hot"},
	{name: "disk", size: large, warm: true, status: 200, to: large, cache: "HIT", detail: "detail=disk"},
	{name: "peer", size: large, warm: true, peer: true, status: 200, to: large, cache: "HIT", detail: "detail=peer"},
	{name: "stale", size: small, warm: true, stale: true, status: 200, to: small, cache: "STALE"},
	{name: "range", size: small, warm: true, header: []string{"Range", "bytes=10-99"}, status: 206, from: 10, to: 100, cache: "HIT"},
	{name: "badrange", size: small, warm: true, header: []string{"Range", "bytes=9999-"}, status: 416, code: "InvalidRange"},
	{name: "head", size: small, warm: true, method: http.MethodHead, status: 200, cache: "HIT"},
	{name: "same", size: small, warm: true, header: []string{"If-None-Match", "*"}, status: 304, cache: "HIT"},
	{name: "differs", size: small, warm: true, header: []string{"If-Match", `"another"`}, status: 412, code: "PreconditionFailed"},
	{name: "list", query: "list-type=2&prefix=users%2F7%2F", status: 200},
	{name: "absent", status: 404, code: "NoSuchKey"},
	{name: "down", size: small, warm: true, down: true, status: 200, to: small, cache: "HIT", detail: "detail=hot"},
	{name: "downcold", size: small, down: true, status: 503, code: "ServiceUnavailable"},
}

// key returns a key of the same length for each state.
func (s *state) key(suffix int) string { return fmt.Sprintf("users/7/%-8s%02d", s.name, suffix)[:18] }

func newMatrix(t *testing.T) *matrix {
	p := newPolicies(t)
	m := &matrix{testCluster: newCluster(t, 3, matrixConfig(t, p)), objects: map[[2]string]pattern.Object{}, nodes: map[[2]string]int{}}
	for _, b := range matrixBuckets {
		for i := range states {
			m.make(b, &states[i])
		}
	}
	p.down.Close()
	return m
}

// make creates an object in a state, in S3 and in the caches.
func (m *matrix) make(b string, s *state) {
	m.T.Helper()
	o := m.putIn(b, s, 0)
	owner := m.ownerIn(b, o.Key)
	m.objects[[2]string{b, s.name}], m.nodes[[2]string{b, s.name}] = o, owner
	if s.peer {
		m.nodes[[2]string{b, s.name}] = (owner + 1) % 3
	}
	for range 2 {
		if !s.warm {
			return
		}
		a := m.mustRequest(b, &states[0], allowedCaller(b, &states[0]), owner, o.Key)
		if a.Status != http.StatusOK || int64(len(a.Body)) != o.Size {
			m.T.Fatalf("warming %s:%s: %d", b, o.Key, a.Status)
		}
	}
}

func (m *matrix) putIn(b string, s *state, suffix int) pattern.Object {
	o := pattern.Object{Bucket: b, Key: strings.ReplaceAll(s.key(suffix), " ", "_"), Version: "1", Size: s.size}
	meta := s3test.Meta{}
	if s.stale {
		meta.Header = http.Header{"Cache-Control": {"max-age=0, stale-while-revalidate=3600"}}
	}
	if s.size > 0 {
		m.S3.Put(o, meta)
	}
	return o
}

// allowedCaller returns a caller that may read the bucket while its policy server is up.
func allowedCaller(b string, s *state) *caller {
	if b == "undecided" {
		b = "policy"
	}
	for i := range callers {
		if callers[i].may(b, s) {
			return &callers[i]
		}
	}
	return nil
}

func (m *matrix) ownerIn(b, key string) int {
	m.T.Helper()
	var ring admin.Ring
	m.operators(0, "/admin/ring?key="+b+":"+url.QueryEscape(key), &ring)
	return int(ring.Owner[len("rook-")] - '0')
}

func (m *matrix) mustRequest(b string, s *state, w *caller, node int, key string) web.Response {
	m.T.Helper()
	u := &url.URL{Scheme: "http", Host: m.Address(node), Path: "/" + b + "/" + key, RawQuery: s.query}
	if s.query != "" {
		u.Path = "/" + b
	}
	got := web.Do(m.T, m.Client.Do, cmp.Or(s.method, http.MethodGet), u.String(),
		web.Header("X-Request-Id", "matrix"), web.Header(s.header...), func(r *http.Request) { w.proof(m.T, r) })
	got.Header.Del("Date")
	got.Body = bytes.ReplaceAll(got.Body, []byte(u.Path), []byte("RESOURCE"))
	return got
}
