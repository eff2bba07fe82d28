package sessions

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/gatewaytest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
)

func TestMain(m *testing.M) {
	run.ServeIfWorker()
	m.Run()
}

const (
	oldKey = "{id: k1, secret: the-first-secret-of-thirty-two-bytes}"
	newKey = "{id: k2, secret: the-second-secret-of-thirty-two-bytes}"
	// ownFolder lets a client read the folder with the name of its subject, and an editor write there.
	ownFolder = `auth: {enabled: true, sessions: true,
      jwt: {claims: [{path: "/${sub}/**"}], write_claims: [{claim: role, operator: equals, value: editor}]}}`
)

// settings are the parts of a node's file that tests change.
type settings struct {
	keys   string // of sessions; "" turns them off
	bucket string // the keys of the bucket "ml"
	server string // further keys, each after a comma
	more   string // further buckets and sections
}

func usual() settings { return settings{keys: oldKey, bucket: ownFolder} }

// node is a node in this process, with all that it has logged.
type node struct {
	*run.Node
	t        *testing.T
	s3       *s3test.Server
	dir      string
	address  string
	metrics  *metrics.Set
	log      gatewaytest.Log
	settings settings
}

// start starts a node, and an S3 with the objects ann/a and bob/a.
func start(t *testing.T, s settings) *node {
	t.Helper()
	n := &node{t: t, s3: s3test.Start(t), dir: t.TempDir(), metrics: metrics.NewSet(), settings: s}
	for _, name := range []string{"ann/a", "bob/a"} {
		n.s3.Put(pattern.Object{Bucket: "ml", Key: name, Version: "1", Size: int64(len(name))}, s3test.Meta{Text: name})
	}
	log := slog.New(slog.NewJSONHandler(&n.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n.Node = inproc.Start(t, nil, run.Options{Load: n.load, Log: log, Metrics: n.metrics, FileInterval: 10 * time.Millisecond})
	inproc.AwaitReady(t, n.Node)
	n.address = n.PublicAddr().String()
	return n
}

func (n *node) load() (*config.Config, []config.Warning, error) {
	s, path := n.settings, filepath.Join(n.dir, "rookery.yaml")
	if s.keys != "" {
		s.more += "\nsessions: {keys: [" + s.keys + "]}"
	}
	text := fmt.Sprintf(`
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1, drain: 0s%s}
cache: {memory: 64MiB, disk: 512MiB}
reload: {watch: false}
audit_log: {enabled: true, file: {path: %q}}
jwt: {enabled: true, issuer: cluster, audience: rookery, algorithm: HS256, secret: %q}
buckets:
  - {name: ml, s3: {bucket: ml, region: us-east-1, endpoint: %q, access_key: NODE, secret_key: node}, %s}
%s`, filepath.Join(n.dir, "data"), s.server, filepath.Join(n.dir, "audit"), authtest.Secret, n.s3.URL, s.bucket, s.more)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return nil, nil, err
	}
	cfg, warnings, err := config.Load(path, inproc.NoEnv)
	if err == nil {
		cfg.Server.Port, cfg.Admin.Port = 0, 0
	}
	return cfg, warnings, err
}

func (n *node) reload(s settings) {
	n.t.Helper()
	n.settings = s
	testkit.Must(n.t, n.Reload(n.t.Context()))
}

func token(t *testing.T, subject string, changes ...any) string {
	claims := []any{"iss", "cluster", "aud", "rookery", "sub", subject, "exp", 4102444800}
	return authtest.Sign(t, "HS256", "", authtest.Claims(append(claims, changes...)...))
}

func (n *node) session(subject string, changes ...any) sigtest.Signer {
	n.t.Helper()
	s, err := sigtest.Session(n.t.Context(), n.address, token(n.t, subject, changes...))
	testkit.Must(n.t, err)
	return s
}

func (n *node) exchanges(route, outcome string) uint64 {
	return n.metrics.GetOrCreateCounter(fmt.Sprintf("rookery_session_exchanges_total{route=%q,outcome=%q}", route, outcome)).Get()
}

type response struct {
	status int
	header http.Header
	body   string
}

var transport = &http.Transport{DisableCompression: true}

// send sends a request, which each function of prepare changes first.
func (n *node) send(method, target, body string, prepare ...func(*http.Request)) response {
	n.t.Helper()
	r, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+n.address+target, strings.NewReader(body))
	testkit.Must(n.t, err)
	for _, change := range prepare {
		change(r)
	}
	got, err := transport.RoundTrip(r)
	testkit.Must(n.t, err)
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	testkit.Must(n.t, err)
	return response{got.StatusCode, got.Header, string(text)}
}

func (n *node) get(target string, prepare ...func(*http.Request)) response {
	n.t.Helper()
	return n.send(http.MethodGet, target, "", prepare...)
}

// is checks the status, and that the body has a text.
func (r response) is(t *testing.T, status int, text string) response {
	t.Helper()
	if r.status != status || !strings.Contains(r.body, text) {
		t.Errorf("%d %.400s, want %d with %q", r.status, r.body, status, text)
	}
	return r
}

// element returns the text of the body's first XML element with this name.
func (r response) element(name string) string {
	_, rest, _ := strings.Cut(r.body, "<"+name+">")
	text, _, _ := strings.Cut(rest, "</"+name+">")
	return text
}

func with(name, value string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Add(name, value) }
}

func presigned(s sigtest.Signer) func(*http.Request) {
	return func(r *http.Request) { s.Presign(r, time.Hour) }
}
