package acme

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"

	"rookery/internal/testkit"
)

// The CA has no client certificate, and the configuration for clients must not replace that of its challenge.
func TestWithClientCertificates(t *testing.T) {
	s := newSite(t, month)
	pki := t.TempDir()
	if out, err := exec.Command(s.options.Program, "certs", "--dir", pki, "--client", "ann").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	ann, err := tls.LoadX509KeyPair(filepath.Join(pki, "ann.crt"), filepath.Join(pki, "ann.key"))
	testkit.Must(t, err)
	s.options.Buckets = fmt.Sprintf(`
  - {name: b, s3: {bucket: b, endpoint: %q, anonymous: true, path_style: true}, auth: {enabled: false}}
  - {name: closed, s3: {bucket: b, endpoint: %[1]q, anonymous: true, path_style: true}, auth: {enabled: true, certificates: {}}}
`, s.origin.URL)
	s.start(2, fmt.Sprintf("client_ca: %q, %s", filepath.Join(pki, "client-ca.crt"), s.ca.keys("a.test")))
	s.await("a.test", nil, s.nodes...)
	for _, n := range s.nodes {
		for want, own := range map[int][]tls.Certificate{http.StatusOK: {ann}, http.StatusForbidden: nil} {
			client := newClient(&tls.Config{RootCAs: s.ca.roots, ServerName: "a.test", Certificates: own})
			if got := get(client, "https://"+n.Client+"/closed/o"); got.Status != want {
				t.Errorf("%s with %d certificates: %d %.200q", n.Name, len(own), got.Status, got.Body)
			}
		}
	}
	s.wantOrders(1)
}
