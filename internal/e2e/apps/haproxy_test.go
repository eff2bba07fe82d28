package apps

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

const shippedHAProxy = "../../../deploy/compose/haproxy.cfg"

// startHAProxy runs the shipped configuration with the nodes' addresses in place of Docker's DNS. It adds a port with TLS.
func startHAProxy(t *testing.T, w *world, upstreams []string) {
	t.Helper()
	dir := t.TempDir()
	main, pem := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "server.pem")
	var servers strings.Builder
	for i, address := range upstreams {
		fmt.Fprintf(&servers, "  server node%d %s\n", i, address)
	}
	text := string(testkit.ReadFile(t, shippedHAProxy))
	_, resolvers, _ := strings.Cut(text, "\nresolvers docker\n")
	resolvers, _, _ = strings.Cut(resolvers, "\n\n")
	text = "global\n  maxconn 400\n" + replace(t, text, // by default it reserves memory for as many as it may open files
		"resolvers docker\n"+resolvers, "", " resolvers docker init-addr none", "",
		"bind :8080", "bind "+w.cluster.plain+"\n  bind "+w.cluster.tls+" ssl crt "+pem,
		"  server-template node 20 nodes:8080\n", servers.String())
	testkit.Must(t, os.WriteFile(main, []byte(text), 0o600),
		os.WriteFile(pem, slices.Concat(testkit.ReadFile(t, w.certificate.Cert), testkit.ReadFile(t, w.certificate.Key)), 0o600))
	nodes.Background(t, exec.Command("/usr/sbin/haproxy", "-db", "-f", main)).AwaitListener(t, w.cluster.tls)
}

// TestEarlyRefusalsBehindHAProxy sends requests without a signature, which a node refuses as soon as it has the header.
// The client may send another request on the connection unless the response forbids it.
func TestEarlyRefusalsBehindHAProxy(t *testing.T) {
	t.Parallel()
	w := newWorld(t, []string{"uploads"}, startHAProxy)
	const put, expect = "PUT /uploads/k HTTP/1.1\r\nHost: h\r\n", "Expect: 100-continue\r\n"
	upload := func(fields string, size, sent int) string {
		return fmt.Sprintf("%s%sContent-Length: %d\r\n\r\n%s", put, fields, size, strings.Repeat("x", sent))
	}
	for name, c := range map[string]struct {
		request string
		closes  bool
	}{
		"a read":                   {"GET /uploads/k HTTP/1.1\r\nHost: h\r\n\r\n", false},
		"a deletion":               {"DELETE /uploads/k HTTP/1.1\r\nHost: h\r\n\r\n", false},
		"one byte":                 {upload("", 1, 1), false},
		"a small body":             {upload("", 200, 200), false},
		"the start of a large one": {upload("", 20<<20, 200), true},
		"the first chunk":          {put + "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n", true},
		"Expect for one byte":      {upload(expect, 1, 0), true},
		"Expect for a small body":  {upload(expect, 200, 0), true},
		"Expect for a large body":  {upload(expect, 20<<20, 0), true},
	} {
		t.Run(name, func(t *testing.T) {
			conn, err := net.Dial("tcp", w.cluster.plain)
			testkit.Must(t, err)
			defer conn.Close()
			testkit.Must(t, conn.SetDeadline(time.Now().Add(testkit.Patience)))
			stream := bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn))
			if status, closes := exchange(t, stream, c.request); status != http.StatusForbidden || closes != c.closes {
				t.Fatalf("got %d, closes: %t; want 403, closes: %t", status, closes, c.closes)
			}
			if c.closes {
				return
			}
			if status, _ := exchange(t, stream, "GET /health HTTP/1.1\r\nHost: h\r\n\r\n"); status != http.StatusOK {
				t.Errorf("the next request got %d, want 200", status)
			}
		})
	}
}

// exchange sends a request, and reports the response's status and whether it has "Connection: close".
func exchange(t *testing.T, stream *bufio.ReadWriter, request string) (status int, closes bool) {
	t.Helper()
	_, err := stream.WriteString(request)
	testkit.Must(t, err, stream.Flush())
	response, err := http.ReadResponse(stream.Reader, nil)
	testkit.Must(t, err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	testkit.Must(t, err)
	return response.StatusCode, response.Close
}

func TestEachHAProxyConfigurationHasTheLinesForUploads(t *testing.T) {
	forUploads := regexp.MustCompile(`(?m)^ +((?:option forwardfor|acl |http-.*unread).*)$`)
	lines := func(text string) (all []string) {
		for _, found := range forUploads.FindAllStringSubmatch(text, -1) {
			all = append(all, found[1])
		}
		return all
	}
	documented, shipped := lines(proxyFile(t, "HAProxy")), lines(string(testkit.ReadFile(t, shippedHAProxy)))
	if len(documented) != 6 || !slices.Equal(documented, shipped) {
		t.Errorf("the manual has the lines %q, want the six of %s: %q", documented, shippedHAProxy, shipped)
	}
}
