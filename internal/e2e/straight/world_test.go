package straight

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/stores"
)

// endpoint is one way to the bucket.
type endpoint struct{ name, url, accessKey, secret string }

func (e endpoint) credentials() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + e.accessKey, "AWS_SECRET_ACCESS_KEY=" + e.secret, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_REGION=us-east-1", "AWS_DEFAULT_REGION=us-east-1",
	}
}

// world is a store and three nodes under one condition.
type world struct {
	condition
	certificate       certtest.Files
	straight, through endpoint
	nodes             []*nodes.Process
	storeErrors       atomic.Int64 // the 5xx that the store has sent to the nodes
}

func newWorld(t *testing.T, c condition) *world {
	w := &world{condition: c, certificate: certtest.Write(t, t.TempDir(), 1, time.Now().Add(24*time.Hour))}
	w.straight = endpoint{name: "straight", accessKey: "root", secret: "the-secret-of-root"}
	minio := stores.Start(t, stores.Options{
		Program: stores.MinIO, Tools: os.Getenv("ROOKERY_STRAIGHT_TOOLS"),
		AccessKey: w.straight.accessKey, SecretKey: w.straight.secret,
	})
	w.straight.url = startLink(t, c, w.startFront(t, minio, new(atomic.Int64)).Listener.Addr().String())
	w.run(t, w.straight, "rclone mkdir s3:work")
	w.startNodes(t, w.startFront(t, minio, &w.storeErrors).URL)
	return w
}

// startFront gives the store its delay and its TLS, and counts its 5xx.
func (w *world) startFront(t *testing.T, store string, failures *atomic.Int64) *httptest.Server {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: store})
	proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 500, DisableCompression: true}
	proxy.ModifyResponse = func(res *http.Response) error {
		if res.StatusCode >= http.StatusInternalServerError {
			failures.Add(1)
		}
		return nil
	}
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(to http.ResponseWriter, r *http.Request) {
		// Otherwise the response closes the request's body, which the proxy may still read to see its end.
		_ = http.NewResponseController(to).EnableFullDuplex()
		if pause.For(r.Context(), w.storeDelay) == nil {
			proxy.ServeHTTP(to, r)
		}
	}))
	front.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // clients drop spare handshakes
	t.Cleanup(front.Close)
	if !w.hasTLS {
		front.Start()
		return front
	}
	w.certificate.StartTLS(t, front)
	return front
}

// hostsTaken counts the loopback addresses of nodes, which all have the default ports.
var hostsTaken atomic.Int32

// startNodes runs the files of rookery init. It adds only what separate machines would not need, and the certificate.
func (w *world) startNodes(t *testing.T, store string) {
	program, dir, pid := os.Getenv("ROOKERY_STRAIGHT"), t.TempDir(), os.Getpid()
	var hosts, addresses []string
	for range 3 {
		host := fmt.Sprintf("127.%d.%d.%d", 1+pid>>8%254, pid&255, hostsTaken.Add(1))
		hosts, addresses = append(hosts, host), append(addresses, host+":8080")
	}
	out, err := exec.CommandContext(t.Context(), program, "init", "--bucket", "work", "--endpoint", store, "--writes",
		"--nodes", strings.Join(hosts, ","), "--disk", "1GiB", "--dir", dir).CombinedOutput()
	files, _ := filepath.Glob(filepath.Join(dir, "*.yaml")) // the pattern is valid
	if err != nil || len(files) != len(hosts) {
		t.Fatalf("init wrote %q (%v), want a file for each node: %s", files, err, out)
	}
	for i, file := range files {
		testkit.Must(t, os.WriteFile(file, []byte(w.onHost(readFile(t, file), hosts[i], t.TempDir())), 0o600))
		cmd := exec.Command(program, "serve", "--config", file)
		cmd.Env = append(w.straight.credentials(), "AWS_CA_BUNDLE="+w.certificate.Cert)
		node := nodes.Custom(t, hosts[i], addresses[i], hosts[i]+":9080")
		testkit.Must(t, node.Exec(cmd))
		t.Cleanup(func() { testkit.Must(t, node.Kill()) }) // fails if the node has ended by itself
		w.nodes = append(w.nodes, node)
	}
	nodes.AwaitLeases(t, w.nodes...)
	secret := regexp.MustCompile(`secret_key: "(.+)"`).FindStringSubmatch(readFile(t, files[0]))[1]
	w.through = endpoint{"through", startLink(t, w.condition, addresses...), "rookery-client", secret}
}

// onHost returns a node's configuration with an address and a folder of its own.
func (w *world) onHost(text, host, dataDir string) string {
	server := "server:\n  address: " + host + "\n"
	if w.hasTLS {
		server += fmt.Sprintf("  tls: {cert: %q, key: %q}\n", w.certificate.Cert, w.certificate.Key)
	}
	return strings.NewReplacer("/var/lib/rookery", dataDir, "server:\n", server,
		"admin:\n", "admin:\n  address: "+host+"\n",
		"  join:", fmt.Sprintf("  bind: %[1]s:7946\n  peer_bind: %[1]s:7947\n  join:", host)).Replace(text)
}

// checkStatuses fails if the nodes have sent more 5xx than the store.
func (w *world) checkStatuses(t *testing.T) {
	var text strings.Builder
	for _, node := range w.nodes {
		text.WriteString(readFile(t, node.LogFile()))
	}
	withStatus := func(class string) []string {
		return regexp.MustCompile(`.*\bstatus"?[=:]`+class+`\d\d.*`).FindAllString(text.String(), -1)
	}
	succeeded, failed := withStatus("2"), withStatus("5")
	t.Logf("the nodes have sent %d 2xx and %d 5xx, and the store %d 5xx", len(succeeded), len(failed), w.storeErrors.Load())
	if len(succeeded) == 0 || int64(len(failed)) > w.storeErrors.Load() {
		t.Errorf("want some 2xx, and only the store's 5xx; the first ones:\n%.3000s", strings.Join(failed, "\n"))
	}
}

func readFile(t *testing.T, name string) string { return string(testkit.ReadFile(t, name)) }
