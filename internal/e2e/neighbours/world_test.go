package neighbours

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

const (
	secret = "0123456789abcdef0123456789abcdef"
	region = "eu-central-1"
	host   = "cache.test"
)

// world is a node with the buckets of all pairs, the servers that it calls, and the caches in front of it.
type world struct {
	dir          string
	started      time.Time
	servers      *strings.Replacer // puts the servers' addresses into a configuration
	certificates map[string]string // the values of Client-Cert, by name
	s3           *s3test.Server
	node         *run.Node
	caches       []*cache
	pairs        []*pair
}

func start(t *testing.T) *world {
	t.Helper()
	w := &world{dir: t.TempDir(), started: time.Now(), s3: s3test.Start(t)}
	serve := func(h http.HandlerFunc) string { return web.Serve(t, h).URL }
	w.servers = strings.NewReplacer(
		"STORE", serve(checkingKeys(w.s3)), "SERVICE", serve(redact), "POLICY", serve(decide), "HUB", startHub(t))
	ca := certtest.NewCA(t, "clients")
	w.certificates = map[string]string{"staff": ca.Issue(t, "staff").Field(), "ann": ca.Issue(t, "ann").Field()}
	testkit.Must(t, os.WriteFile(filepath.Join(w.dir, "ca.pem"), certtest.PEM(ca), 0o600))
	w.pairs = w.allPairs(t)
	for _, p := range w.pairs {
		putObjects(w.s3, p.bucket, p.objects)
	}
	cfg, err := w.load(w.pairs...)
	testkit.Must(t, err)
	w.node = inproc.Start(t, cfg, run.Options{})
	t.Cleanup(transport.CloseIdleConnections)
	inproc.AwaitReady(t, w.node)
	w.caches = startCaches(t, w.node.PublicAddr().String())
	return w
}

// load parses the configuration of a node with the buckets of some pairs.
func (w *world) load(pairs ...*pair) (*config.Config, error) {
	file := fmt.Sprintf(`
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1, drain: 0s, trusted_proxies: [127.0.0.1], client_cert_header: true, tls: {client_ca: %q}}
admin: {address: 127.0.0.1, token: %s}
cache: {memory: 256MiB, disk: 2GiB}
log: {access: false}
buckets: %s
`, filepath.Join(w.dir, "data"), filepath.Join(w.dir, "ca.pem"), secret, w.servers.Replace(bucketsOf(pairs)))
	cfg, _, err := inproc.Parse(file+sessionSections, inproc.NoEnv)
	return cfg, err
}

// checkingKeys is an S3 at which the key GUEST may read only the folder "open".
func checkingKeys(s3 *s3test.Server) http.HandlerFunc {
	to, _ := url.Parse(s3.URL) // the server has made it
	store := httputil.NewSingleHostReverseProxy(to)
	store.Transport = transport
	refuse := s3test.Refusing(http.StatusForbidden, "AccessDenied", "Access Denied")
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Authorization"), "=GUEST/") && !strings.Contains(r.URL.Path, "/dir-open/") {
			refuse(w, r)
			return
		}
		store.ServeHTTP(w, r)
	}
}

// redact is the service of transforms. It turns the bytes of a text into its view.
func redact(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the node has no use for the result then
	w.Header().Set("Content-Type", "text/plain")
	if r.Header.Get("Content-Type") != "text/plain" {
		body = []byte("redacted")
	}
	_, _ = w.Write(bytes.ReplaceAll(body, []byte("bytes-"), []byte("view-")))
}

// decide is a policy server that allows the folder "staff" only to one address.
func decide(w http.ResponseWriter, r *http.Request) {
	input, _ := io.ReadAll(r.Body) // as in redact
	fmt.Fprintf(w, `{"result": %t}`, !bytes.Contains(input, []byte("dir-staff")) || bytes.Contains(input, []byte("192.0.2.1")))
}

// purge purges objects of a bucket in this order, and waits for the end. Each gives an event.
func (w *world) purge(t *testing.T, bucket string, keys []string) {
	t.Helper()
	order := fmt.Sprintf(`{"bucket": %q, "keys": ["%s"], "wait": "1m"}`, bucket, strings.Join(keys, `", "`))
	web.Do(t, transport.RoundTrip, http.MethodPost, "http://"+w.node.AdminAddr().String()+"/admin/cache/purge",
		web.Body(order), web.Bearer(secret)).RequireStatus(http.StatusOK)
}
