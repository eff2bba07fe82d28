package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	token = "operators-token"
	// awaitTimeout is how long a test waits for an expected event.
	awaitTimeout = time.Minute
)

// node is one node: a loopback address, a disk, and at most one running process of either build.
type node struct {
	t             *testing.T
	name, address string
	file          string
	running       build
	process       *nodes.Process
}

// address returns a loopback address that only this process uses, so that nodes can keep their ports.
func address(index int) string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d", 1+pid>>8%254, pid&255, 1+index)
}

// newNode writes a node's configuration. more has additional sections, and buckets is the list of buckets.
func newNode(t *testing.T, index int, more, buckets string) *node {
	t.Helper()
	dir, name := t.TempDir(), fmt.Sprintf("rook-%d", index)
	n := &node{t: t, name: name, address: address(index), file: filepath.Join(dir, "rookery.yaml")}
	n.process = nodes.Custom(t, name, n.address+":8080", n.address+":9080")
	text := fmt.Sprintf(`
node: {name: %s, data_dir: %q}
admin: {address: %[3]s, port: 9080, token: %s}
cache: {memory: 128MiB, disk: 1GiB}
%sbuckets:
%s`, name, filepath.Join(dir, "data"), n.address, token, more, buckets)
	testkit.Must(t, os.WriteFile(n.file, []byte(text), 0o600))
	return n
}

// configure replaces the first occurrence of a text in the node's configuration.
func (n *node) configure(old, with string) {
	n.t.Helper()
	text := read(n.t, n.file)
	if !strings.Contains(text, old) {
		n.t.Fatalf("the configuration of %s lacks %q", n.name, old)
	}
	testkit.Must(n.t, os.WriteFile(n.file, []byte(strings.Replace(text, old, with, 1)), 0o600))
}

// start runs the node on its disk. The node dies with the test process, however that ends.
func (n *node) start(b build) {
	n.t.Helper()
	testkit.Must(n.t, n.process.Exec(exec.Command(b.program, "serve", "--config", n.file)))
	n.running = b
}

// stop ends the node with SIGTERM.
func (n *node) stop() {
	n.t.Helper()
	if err := n.process.Terminate(n.t.Context()); err != nil {
		n.t.Fatalf("%s, %s: %v", n.name, n.running.name, err)
	}
}

// serves waits until the node is ready, sees count ready nodes and holds a lease.
func (n *node) serves(count int) {
	n.t.Helper()
	n.process.Until(n.t, fmt.Sprintf("%s, %s, ready and leased among %d", n.name, n.running.name, count), func() bool {
		return n.ready(n.t.Context()) && n.sees(count)
	})
}

// ready polls the node as a load balancer does.
func (n *node) ready(ctx context.Context) bool {
	return try(ctx, http.MethodGet, n.public("/ready"), "").Status == http.StatusOK
}

func (n *node) sees(count int) bool {
	var seen admin.Cluster
	if n.callAdmin(http.MethodGet, "/admin/cluster", "", &seen) != http.StatusOK || !seen.Lease.Held {
		return false
	}
	for _, m := range seen.Members {
		if m.State == "ready" && m.Unfit == "" {
			count--
		}
	}
	return count == 0
}

func (n *node) public(path string) string    { return "http://" + n.process.Client + path }
func (n *node) operators(path string) string { return "http://" + n.process.Admin + path }

// operatorsClient does not reuse connections, because nodes may exit between two requests.
var operatorsClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

func (n *node) do(ctx context.Context, method, url, body string) (*http.Response, error) {
	return web.Open(ctx, operatorsClient.Do, method, url, web.Body(body), web.Bearer(token))
}

// try is do, but reads the response. The status is 0 if there is none in time.
func try(ctx context.Context, method, url, body string) web.Response {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	return web.Try(ctx, operatorsClient.Do, method, url, web.Body(body), web.Bearer(token))
}

// callAdmin sends a request to the admin listener and decodes the answer into to. It returns the status, or 0 if
// there is no answer.
func (n *node) callAdmin(method, path, body string, to any) int {
	got := try(n.t.Context(), method, n.operators(path), body)
	if got.Err != nil || json.Unmarshal(got.Body, to) != nil {
		return 0
	}
	return got.Status
}

// idle reports whether the node has no request to S3 in progress.
func (n *node) idle() bool {
	var stats admin.Stats
	return n.callAdmin(http.MethodGet, "/admin/cache/stats", "", &stats) == http.StatusOK && stats.Flights.Count == 0
}

// purge sends a purge and waits until it is complete.
func (n *node) purge(order string) {
	n.t.Helper()
	var answer admin.Purge
	if status := n.callAdmin(http.MethodPost, "/admin/cache/purge", order, &answer); status != http.StatusOK || !answer.Complete {
		n.t.Fatalf("%s, %s: purge %s: %d %+v", n.name, n.running.name, order, status, answer)
	}
}

// bucketAt returns the configuration of a bucket that shows the S3 bucket of the same name. Its objects stay
// fresh.
func bucketAt(s3 *s3test.Server, name string) string {
	return fmt.Sprintf("  - {name: %s, s3: {bucket: %[1]s, endpoint: %q, anonymous: true}, auth: {enabled: false}, "+
		"cache: {freshness: {default: 24h}}}\n",
		name, s3.URL)
}
