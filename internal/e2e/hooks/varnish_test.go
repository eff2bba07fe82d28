package hooks

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/web"
)

// eagerVCL stores all that RFC 9111 allows. Varnish's built-in rules alone would store no request with a cookie, and
// no denial.
const eagerVCL = `vcl 4.1;
backend node { .host = "%s"; .port = "%s"; }
sub vcl_recv { if (!req.http.Authorization) { return (hash); } }
sub vcl_backend_response { set beresp.ttl = 1h; }
`

// startVarnish runs Varnish in front of the node, and returns its address.
func (w *world) startVarnish() string {
	t, dir := w.T, w.T.TempDir()
	t.Helper()
	address := ports.Address(t)
	file := filepath.Join(dir, "vcl")
	host, port, _ := net.SplitHostPort(w.Address)
	testkit.Must(t, os.WriteFile(file, fmt.Appendf(nil, eagerVCL, host, port), 0o600))
	command := exec.Command("/usr/sbin/varnishd", "-j", "none", "-F", "-n", filepath.Join(dir, "varnish"), "-a", address, "-f", file,
		"-s", "malloc,32m", "-p", "http_gzip_support=off", "-p", "thread_pool_min=10") // with gzip support it would decompress by itself
	testkit.Must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		_ = command.Wait() // the error is the signal
	})
	testkit.Wait{Patience: 2 * time.Minute}.Until(t, "Varnish listens", func() bool { return ports.Accepts(address) })
	return address
}

func needVarnish(t *testing.T) {
	t.Helper()
	if os.Getenv("ROOKERY_FRONTS") != "1" {
		t.Skip("needs Debian's varnish: make test-fronts")
	}
}

// contentOf is what must not depend on a cache in front.
func contentOf(r web.Response) string {
	body := r.Text()
	if r.Status >= 400 {
		body = "" // it has the request's id
	}
	return fmt.Sprintf("%d %q %q %q %q", r.Status, r.Field("Location"), r.Field("X-Special"), r.Field("Content-Encoding"), body)
}

// checkBehind lets clients take turns, and checks that each gets through the cache what it gets from the node. The
// first two must get different answers. It returns how many answers the cache had stored.
func (w *world) checkBehind(cache, target string, clients ...[]string) (hits int) {
	w.T.Helper()
	if contentOf(w.get(target, clients[0]...)) == contentOf(w.get(target, clients[1]...)) {
		w.T.Errorf("%s: both clients get %.100s", target, contentOf(w.get(target, clients[0]...)))
	}
	seen := map[string]bool{}
	for _, fields := range clients {
		got := send(w.T, cache, request{method: "GET", target: target, fields: fields})
		if want := w.get(target, fields...); contentOf(got) != contentOf(want) {
			w.T.Errorf("%s: Varnish gives %.100s with %v, the node %.100s", got.Asked(), contentOf(got), got.Header, contentOf(want))
		}
		if id := got.Field("X-Request-Id"); seen[id] {
			hits++
		} else {
			seen[id] = true
		}
	}
	return hits
}

func TestVarnishInFrontOfHooks(t *testing.T) {
	needVarnish(t)
	for _, d := range distinctions() {
		t.Run(d.name, func(t *testing.T) {
			w := startByClient(t, d.condition)
			cache := w.startVarnish()
			for _, effect := range effects {
				hits := w.checkBehind(cache, "/b/"+effect+"/a?first=special", d.special, d.other, d.special, d.other) +
					w.checkBehind(cache, "/b/"+effect+"/a?first=other", d.other, d.special, d.other, d.special)
				if d.isShared != (hits > 0) {
					t.Errorf("%s: Varnish had %d hits", effect, hits)
				}
			}
		})
	}
}

func TestVarnishInFrontOfVariants(t *testing.T) {
	needVarnish(t)
	w := startByClient(t, "false")
	cache := w.startVarnish()
	webp, brotli, gzip := []string{"Accept", "image/webp"}, []string{"Accept-Encoding", "br"}, []string{"Accept-Encoding", "gzip"}
	paid, cookie := []string{"Authorization", "Bearer " + token("plan", "paid")}, []string{"Cookie", "session=" + token("plan", "paid")}
	for target, clients := range map[string][][]string{
		"/media/a.png?fmt=auto&w=32": {webp, nil, webp, nil},
		"/media/a.png?fmt=auto&w=16": {nil, webp, nil, webp},
		"/media/a.txt?first=br":      {brotli, nil, gzip, brotli, nil, gzip},
		"/media/a.txt?first=plain":   {nil, gzip, brotli, nil},
		"/media/paid/a.png":          {paid, nil, paid, nil},
		// The marked image is public, so a cache that ignores cookies gives it to a paying client who comes later.
		"/media/paid/a.png?by=cookie": {cookie, nil, nil},
	} {
		if w.checkBehind(cache, target, clients...) == 0 {
			t.Errorf("%s: Varnish had no hits", target)
		}
	}
}
