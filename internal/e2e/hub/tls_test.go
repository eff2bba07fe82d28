package hub

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

// withTLS starts a proxy with TLS and HTTP/2 in front of a server. All such proxies have the same certificate.
func withTLS(t *testing.T, server string) (address, caFile string) {
	t.Helper()
	to := web.URL(t, server)
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(to))
	proxy.EnableHTTP2, proxy.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	caFile = filepath.Join(t.TempDir(), "ca.pem")
	testkit.Must(t, os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600))
	return proxy.URL, caFile
}

func TestAHubWithTLSNeedsItsCA(t *testing.T) {
	w := prepare(t, withToken)
	var caFile string
	w.hub.URL, caFile = withTLS(t, w.hub.URL)
	w.hub.CDN, _ = withTLS(t, w.hub.CDN)
	w.startNode()
	w.asksHub(0, func() { w.Get(weights).RequireStatus(502) })
	testkit.Until(t, "a hint in the log", func() bool { return strings.Contains(w.Log.String(), "huggingface.ca_file") })

	w.reload(strings.Replace(withToken, "HUB", fmt.Sprintf("HUB, ca_file: %q", caFile), 1))
	w.loadModel("acme/tiny", tiny)
}

func TestAHubWithTLSCannotRedirectToACDNWithout(t *testing.T) {
	w := prepare(t, open)
	var caFile string
	w.hub.URL, caFile = withTLS(t, w.hub.URL)
	w.buckets = fmt.Sprintf(`{name: hf, huggingface: {endpoint: HUB, ca_file: %q}}`, caFile)
	w.startNode()
	w.Get(api).RequireStatus(200)
	w.Get(weights).RequireStatus(502)
	if n := w.hub.Count(isForCDN); n > 0 {
		t.Errorf("the CDN got %d requests", n)
	}
}
