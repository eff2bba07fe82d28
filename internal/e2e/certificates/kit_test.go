package certificates

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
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

const secret = inproc.Secret

var tomorrow = time.Now().Add(23 * time.Hour)

// Parts of a configuration. DIR is the world's folder.
const (
	clientCAs = "client_ca: DIR/clients.crt, client_crl: DIR/clients.crl"
	withTLS   = "tls: {cert: DIR/server.crt, key: DIR/server.key, " + clientCAs + "}"
	tokens    = "jwt: {algorithm: HS256, secret: " + secret + "}"
	keys      = "sigv4: {keys: [{access_key: KEY, secret_key: " + secret + ", actions: [read, list, write]}]}"
	anyone    = "auth: {enabled: true, certificates: {}}"
)

// world is a node, its S3, and the CA of its clients.
type world struct {
	*inproc.World   // its log has the audit log too
	ca, servers     *certtest.Holder
	ann, bob        *certtest.Holder // of the units render and web
	server, buckets string           // the configuration
}

// prepare returns a world without a node.
func prepare(t *testing.T, server, buckets string) *world {
	t.Helper()
	w := &world{World: inproc.NewWorld(t, nil), server: server, buckets: buckets}
	w.S3.Accept(func(r *s3test.Request, body []byte) string { return w.put(r.Bucket+"/"+r.Key, string(body)) })
	w.ca, w.servers = certtest.NewCA(t, "clients"), certtest.NewCA(t, "servers")
	w.ann, w.bob = w.ca.Issue(t, "ann", ofUnit("render")), w.ca.Issue(t, "bob", ofUnit("web"))
	w.writePair("server", w.servers.Issue(t, "server", func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = []string{"localhost", "inner.test", "outer.test"}, []net.IP{{127, 0, 0, 1}}
	}))
	w.write("clients.crt", certtest.PEM(w.ca))
	w.write("clients.crl", w.ca.List(t, tomorrow))
	return w
}

func ofUnit(name string) certtest.Edit {
	return func(c *x509.Certificate) { c.Subject.OrganizationalUnit = []string{name} }
}

// start starts a node with more keys of server, and a list of buckets that further sections may follow.
func start(t *testing.T, server, buckets string) *world {
	t.Helper()
	return prepare(t, server, buckets).start()
}

func (w *world) start() *world {
	w.T.Helper()
	w.listen()
	inproc.AwaitReady(w.T, w.Node)
	return w
}

// listen starts the node, and does not wait until it is ready.
func (w *world) listen() {
	w.T.Helper()
	o := run.Options{Log: slog.New(slog.NewTextHandler(&w.Log, nil)), Stderr: &w.Log, Loopback: true, FileInterval: 20 * time.Millisecond}
	w.Listen(func() string { return w.configuration(1) }, o)
}

func (w *world) configuration(adminPort int) string {
	return w.WithS3(strings.ReplaceAll(fmt.Sprintf(`
node: {name: rook, data_dir: DIR/data}
server: {address: 127.0.0.1, drain: 0s, %s}
admin: {address: 127.0.0.1, port: %d}
audit_log: {enabled: true, outputs: [stderr]}
derive: {timeout: 10m}
cache: {memory: 128MiB, disk: 1GiB, freshness: {default: 1h}}
buckets:%s`, w.server, adminPort, w.buckets), "DIR", w.Dir))
}

func (w *world) load() (*config.Config, []config.Warning, error) {
	return inproc.Parse(w.configuration(1), inproc.NoEnv)
}

func (w *world) path(name string) string { return filepath.Join(w.Dir, name) }

// write replaces a file atomically.
func (w *world) write(name string, text []byte) {
	w.T.Helper()
	testkit.Must(w.T, os.WriteFile(w.path("new"), text, 0o600))
	testkit.Must(w.T, os.Rename(w.path("new"), w.path(name)))
}

func (w *world) writePair(name string, h *certtest.Holder) {
	w.write(name+".crt", certtest.PEM(h))
	w.write(name+".key", h.KeyPEM(w.T))
}

func (w *world) await(what string, is func() bool) {
	w.T.Helper()
	testkit.Wait{Details: w.Log.String}.Until(w.T, what, is)
}

// awaitLog waits for a line with all the texts.
func (w *world) awaitLog(texts ...string) {
	w.T.Helper()
	w.await(fmt.Sprint(texts), func() bool { return testkit.HasLine(w.Log.String(), texts) })
}

// change replaces a file of the clients' CA, and returns when the node uses it.
func (w *world) change(name string, text []byte) {
	w.T.Helper()
	reloads := w.Metrics.GetOrCreateCounter(`rookery_file_reloads_total{files="client_ca"}`)
	before := reloads.Get()
	w.write(name, text)
	w.await("the new "+name, func() bool { return reloads.Get() > before })
}

func (w *world) revoke(all ...*certtest.Holder) {
	w.T.Helper()
	w.change("clients.crl", w.ca.List(w.T, tomorrow, all...))
}

// put stores BUCKET/KEY at S3, and returns its ETag.
func (w *world) put(path, text string) string {
	types := map[string]string{".png": "image/png", ".mp4": "video/mp4", ".html": "text/html", ".txt": "text/plain"}
	header := http.Header{}
	if mediaType := types[filepath.Ext(path)]; mediaType != "" {
		header.Set("Content-Type", mediaType)
	}
	return w.S3.PutText(path, text, s3test.Meta{Header: header})
}

// client connects to the node, whatever host its URL has.
type client struct {
	*http.Transport
	web.Client
	dials atomic.Int32
}

// as returns a client that speaks HTTP/1.1 and presents a certificate, unless that is nil.
func (w *world) as(h *certtest.Holder) *client {
	c := new(client)
	own := &tls.Config{RootCAs: x509.NewCertPool(), ClientSessionCache: tls.NewLRUClientSessionCache(4)}
	own.RootCAs.AddCert(w.servers.Cert)
	if h != nil {
		own.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return h.TLS(), nil }
	}
	c.Transport = &http.Transport{
		TLSClientConfig: own, DisableCompression: true, MaxConnsPerHost: 1,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			c.dials.Add(1)
			return new(net.Dialer).DialContext(ctx, "tcp", w.Address)
		},
	}
	c.Client = web.Client{T: w.T, Via: c.RoundTrip, URL: "https://inner.test"}
	w.T.Cleanup(c.CloseIdleConnections)
	return c
}

// connects reports whether a request gets a response.
func (c *client) connects() bool {
	res, err := c.Open(http.MethodGet, "/health")
	if err == nil {
		res.Body.Close()
	}
	return err == nil
}
