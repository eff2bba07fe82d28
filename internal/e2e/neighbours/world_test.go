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

	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

const (
	secret = inproc.Secret
	region = "eu-central-1"
	host   = "cache.test"
)

// world is a node with the buckets of all pairs, the servers that it calls, and the caches in front of it.
type world struct {
	*inproc.World
	started      time.Time
	servers      *strings.Replacer // puts the servers' addresses into a configuration
	certificates map[string]string // the values of Client-Cert, by name
	caches       []*cache
	pairs        []*pair
}

func start(t *testing.T) *world {
	t.Helper()
	w := &world{World: inproc.NewWorld(t, transport.RoundTrip), started: time.Now()}
	serve := func(h http.HandlerFunc) string { return web.Serve(t, h).URL }
	w.servers = strings.NewReplacer(
		"STORE", serve(checkingKeys(w.S3)), "SERVICE", serve(redact), "POLICY", serve(decide), "HUB", startHub(t))
	ca := certtest.NewCA(t, "clients")
	w.certificates = map[string]string{"staff": ca.Issue(t, "staff").Field(), "ann": ca.Issue(t, "ann").Field()}
	testkit.Must(t, os.WriteFile(filepath.Join(w.Dir, "ca.pem"), certtest.PEM(ca), 0o600))
	w.pairs = w.allPairs(t)
	for _, p := range w.pairs {
		putObjects(w.S3, p.bucket, p.objects)
	}
	w.Start(func() string { return w.configuration(w.pairs...) }, run.Options{})
	t.Cleanup(transport.CloseIdleConnections)
	w.caches = startCaches(t, w.Address)
	return w
}

// configuration returns the configuration of a node with the buckets of some pairs.
func (w *world) configuration(pairs ...*pair) string {
	return fmt.Sprintf(`
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1, drain: 0s, trusted_proxies: [127.0.0.1], client_cert_header: true, tls: {client_ca: %q}}
admin: {address: 127.0.0.1, token: admin-%s}
cache: {memory: 256MiB, disk: 2GiB, freshness: {default: 1h}}
log: {access: false}
buckets: %s
`, filepath.Join(w.Dir, "data"), filepath.Join(w.Dir, "ca.pem"), secret, w.servers.Replace(bucketsOf(pairs))) + sessionSections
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
	web.Do(t, w.Via, http.MethodPost, w.AdminURL+"/admin/cache/purge", web.Body(order), web.Bearer("admin-"+secret)).
		RequireStatus(http.StatusOK)
}
