package compat

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/watch"
	"rookery/internal/testkit/web"
)

// acme gives two nodes server.tls.acme under a leader of the release, which cannot order. One of them must order, and
// the other must learn the result. The CA refuses: whole orders are tested in internal/e2e/acme.
func (l *lab) acme(t *testing.T) {
	var orders atomic.Int32
	ca := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		orders.Add(1)
		w.Header().Set("Retry-After", "3600")
		http.Error(w, "closed for today", http.StatusServiceUnavailable)
	}))
	t.Cleanup(ca.Close)
	roots := filepath.Join(t.TempDir(), "ca.pem")
	testkit.Must(t, os.WriteFile(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate().Raw}), 0o600))
	s3 := web.Serve(t, new(watch.Store))
	key := make([]byte, 32)
	rand.Read(key)
	var all []*node
	for i := range members {
		sections, b := clusterSections(i, base64.StdEncoding.EncodeToString(key)), l.release
		if i > 0 { // the first node founds the council, and so leads it
			keys := fmt.Sprintf("tls: {acme: {domains: [a.test], accept_terms: true, directory: %q, ca_file: %q}}, ", ca.URL, roots)
			sections, b = strings.Replace(sections, "server: {", "server: {"+keys, 1), l.today
		}
		all = append(all, newNode(t, i, sections, watch.Buckets(s3.URL, "")))
		all[i].start(b)
	}
	for _, n := range all[1:] {
		testkit.Until(t, n.name+" reports the CA's answer", func() bool {
			var health admin.Health
			n.callAdmin(http.MethodGet, "/health", "", &health)
			return strings.Contains(strings.Join(health.Reasons, " "), "closed for today")
		})
	}
	all[0].serves(members)
	t.Logf("the leader is %s", all[(&mixed{t: t, all: all}).leader(all[0], nil)].running.name)
	if got := orders.Load(); got != 1 {
		t.Errorf("%d orders, want 1", got)
	}
}
