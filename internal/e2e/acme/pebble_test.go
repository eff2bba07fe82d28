package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/web"
)

// pebble is a CA, and a DNS server that gives every name the address 127.0.0.1.
type pebble struct {
	t         *testing.T
	directory string
	caFile    string         // for the directory's own certificate
	roots     *x509.CertPool // for the certificates that it issues
	log       string
}

// startPebble starts a CA that validates names at a port of 127.0.0.1.
func startPebble(t *testing.T, port int, lifetime time.Duration) *pebble {
	t.Helper()
	dir, dns, listen, manage := t.TempDir(), ports.Address(t), ports.Address(t), ports.Address(t)
	own := certtest.Write(t, dir, 1, time.Now().Add(time.Hour))
	config := filepath.Join(dir, "pebble.json")
	testkit.Must(t, os.WriteFile(config, fmt.Appendf(nil, `{"pebble": {
		"listenAddress": %q, "managementListenAddress": %q, "certificate": %q, "privateKey": %q, "httpPort": %d, "tlsPort": %[5]d,
		"retryAfter": {"authz": 1, "order": 1}, "profiles": {"default": {"description": "tests", "validityPeriod": %d}}}}`,
		listen, manage, own.Cert, own.Key, port, int(lifetime.Seconds())), 0o600))
	startTool(t, "pebble-challtestsrv", "-dnsserver", dns, "-management", ports.Address(t), "-defaultIPv4", "127.0.0.1", "-defaultIPv6", "",
		"-http01", "", "-https01", "", "-tlsalpn01", "", "-doh", "")
	p := &pebble{t: t, directory: "https://" + listen + "/dir", caFile: own.Cert, roots: x509.NewCertPool()}
	p.log = startTool(t, "pebble", "-config", config, "-dnsserver", dns, "-strict")
	client := newClient(&tls.Config{RootCAs: own.Pool(t)})
	patiently.Until(t, "Pebble and its DNS server listen", func() bool {
		conn, err := net.Dial("tcp", dns)
		if err != nil {
			return false
		}
		conn.Close()
		status := get(client, p.directory).Status
		root := get(client, "https://"+manage+"/roots/0").Text()
		return status == http.StatusOK && p.roots.AppendCertsFromPEM([]byte(root))
	})
	return p
}

// keys returns the content of server.tls for these names.
func (p *pebble) keys(domains ...string) string {
	return fmt.Sprintf("acme: {domains: [%s], email: ops@example.test, accept_terms: true, directory: %q, ca_file: %q}",
		strings.Join(domains, ", "), p.directory, p.caFile)
}

// orders returns how many orders the CA has got.
func (p *pebble) orders() int { return p.count("Added order") }

func (p *pebble) count(line string) int {
	text := testkit.ReadFile(p.t, p.log)
	return strings.Count(string(text), line)
}

// startTool runs a program until the test ends, and returns the path of its log.
func startTool(t *testing.T, name string, args ...string) string {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), name+".log"))
	testkit.Must(t, err)
	defer log.Close()
	c := exec.Command(filepath.Join(os.Getenv("ROOKERY_ACME_TOOLS"), name), args...)
	// Every order is validated. Pebble still refuses 5 % of the nonces.
	c.Env, c.Stdout, c.Stderr = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0"}, log, log
	t.Cleanup(func() { nodes.ShowIfFailed(t, log.Name()) })
	nodes.Background(t, c)
	return log.Name()
}

func newClient(c *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: c, DisableKeepAlives: true}, Timeout: time.Minute}
}

// get returns the status 0 if the request fails.
func get(client *http.Client, url string) web.Response {
	return web.Try(context.Background(), client.Do, http.MethodGet, url)
}

// patiently waits for other processes, and longer than a broken-off order holds up the next.
var patiently = testkit.Wait{Patience: 4 * time.Minute, Every: 200 * time.Millisecond}
