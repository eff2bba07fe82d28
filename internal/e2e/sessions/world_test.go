package sessions

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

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
	*inproc.World
	settings settings
}

// start starts a node, and an S3 with the objects ann/a and bob/a.
func start(t *testing.T, s settings) *node {
	t.Helper()
	n := &node{World: inproc.NewWorld(t, transport.RoundTrip), settings: s}
	for _, name := range []string{"ann/a", "bob/a"} {
		n.S3.Put(pattern.Object{Bucket: "ml", Key: name, Version: "1", Size: int64(len(name))}, s3test.Meta{Text: name})
	}
	log := slog.New(slog.NewJSONHandler(&n.Log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	n.Start(nil, run.Options{Load: n.load, Log: log, FileInterval: 10 * time.Millisecond})
	return n
}

// load reads the configuration from a file, because only then are the files with secrets read too.
func (n *node) load() (*config.Config, []config.Warning, error) {
	s, path := n.settings, filepath.Join(n.Dir, "rookery.yaml")
	if s.keys != "" {
		s.more += "\nsessions: {keys: [" + s.keys + "]}"
	}
	text := fmt.Sprintf(`
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1, drain: 0s%s}
cache: {memory: 64MiB, disk: 512MiB, freshness: {default: 1h}}
reload: {watch: false}
audit_log: {enabled: true, file: {path: %q}}
jwt: {enabled: true, issuer: cluster, audience: rookery, algorithm: HS256, secret: %q}
buckets:
  - {name: ml, s3: {bucket: ml, region: us-east-1, endpoint: %q, access_key: NODE, secret_key: node}, %s}
%s`, filepath.Join(n.Dir, "data"), s.server, filepath.Join(n.Dir, "audit"), authtest.Secret, n.S3.URL, testkit.Stated(s.bucket), s.more)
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
	n.T.Helper()
	n.settings = s
	n.Reload()
}

func token(t *testing.T, subject string, changes ...any) string {
	claims := []any{"iss", "cluster", "aud", "rookery", "sub", subject, "exp", 4102444800}
	return authtest.Sign(t, "HS256", "", authtest.Claims(append(claims, changes...)...))
}

func (n *node) session(subject string, changes ...any) sigtest.Signer {
	n.T.Helper()
	s, err := sigtest.Session(n.T.Context(), n.Address, token(n.T, subject, changes...))
	testkit.Must(n.T, err)
	return s
}

func (n *node) exchanges(route, outcome string) uint64 {
	return n.Count(fmt.Sprintf("rookery_session_exchanges_total{route=%q,outcome=%q}", route, outcome))
}

var transport = &http.Transport{DisableCompression: true}

// element returns the text of the body's first XML element with this name.
func element(r web.Response, name string) string {
	_, rest, _ := strings.Cut(r.Text(), "<"+name+">")
	text, _, _ := strings.Cut(rest, "</"+name+">")
	return text
}

func presigned(s sigtest.Signer) func(*http.Request) {
	return func(r *http.Request) { s.Presign(r, time.Hour) }
}
