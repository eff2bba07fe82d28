package main

import (
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The init container lets its pod start without a zone, and keeps the zone of an earlier run.
func TestKubernetesZone(t *testing.T) {
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/nodes/worker" {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, `{"metadata": {"labels": {"topology.kubernetes.io/zone": "eu-1a"}}}`)
	}))
	defer api.Close()
	dir := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: api.Certificate().Raw})
	for name, text := range map[string][]byte{"ca.crt": ca, "token": []byte("t0ken")} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	host, port, _ := net.SplitHostPort(api.Listener.Addr().String())
	env := map[string]string{"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port}
	file := filepath.Join(dir, "zone")

	rookery(t, env, "kubernetes", "zone", "--account", dir, "worker", file).isDone(t, "worker is in the zone eu-1a\n")
	refused := rookery(t, env, "kubernetes", "zone", "--account", dir, "--patience", "0s", "other", file)
	if refused.code != exitDone || !strings.Contains(refused.stderr, "403 Forbidden") {
		t.Errorf("%+v", refused)
	}
	if text, err := os.ReadFile(file); string(text) != "eu-1a\n" {
		t.Errorf("the file has %q, %v", text, err)
	}
}
