package origins

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/meter"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

// The buckets have the same names at the store and at the nodes.
const (
	cached = "cached" // objects, lists and 404s stay fresh for the whole test
	strict = "strict" // every read revalidates
	plain  = "plain"  // the nodes send no trailers
)

// secret is the secret of all keys, in the form that Garage needs.
var secret = strings.Repeat("c0ffee42", 8)

// store is a kind of store.
type store struct {
	name, program, accessKey string
	swiftUser                string // the account's name at the Swift API; "" if there is no such API
}

var allStores = []store{
	{name: "MinIO", program: stores.MinIO, accessKey: "AKROOT"},
	{name: "versitygw", program: stores.Versitygw, accessKey: "AKROOT"},
	{name: "SeaweedFS", program: stores.SeaweedFS, accessKey: "AKROOT"},
	{name: "rclone", program: stores.Rclone, accessKey: "AKROOT"},
	{name: "Ceph", program: stores.Ceph, accessKey: "AKROOT", swiftUser: stores.CephSwiftUser},
	{name: "Garage", program: stores.Garage, accessKey: "GK" + secret[:24]},
	{name: "Swift", program: stores.Swift, accessKey: "test:root", swiftUser: "test:root"},
}

var (
	// transport reuses no connection, because Ceph can send a stray byte when it serves a large object of its Swift API.
	transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	// patiently waits for other processes.
	patiently = testkit.Wait{Patience: 2 * time.Minute, Every: 50 * time.Millisecond}
)

// server is a store or a node, with the key of a client.
type server struct{ address, accessKey string }

// send signs and sends a request. path is BUCKET/KEY with a query.
func (s server) send(t *testing.T, method, path string, options ...web.Option) web.Response {
	t.Helper()
	sign := func(r *http.Request) {
		sigtest.Signer{AccessKey: s.accessKey, Secret: secret, Payload: r.Header.Get("X-Amz-Content-Sha256")}.Sign(r)
	}
	return web.Try(t.Context(), transport.RoundTrip, method, "http://"+s.address+"/"+path, web.All(options...), sign).In(t)
}

// createBucket waits until the store is ready, and creates a bucket.
func (s server) createBucket(t *testing.T, name string) {
	t.Helper()
	patiently.Until(t, "the store lists its buckets", func() bool { return s.send(t, "GET", "").Status == http.StatusOK })
	s.send(t, "PUT", name).RequireStatus(http.StatusOK)
}

// world is a store, and three nodes that reach it through a meter.
type world struct {
	store
	direct    server
	meter     *meter.Meter
	processes []*nodes.Process
	nodes     []server
}

func newWorld(t *testing.T, s store) *world {
	program := testkit.Env(t, "ROOKERY_ORIGINS", "test-real")
	address := stores.Start(t, stores.Options{Program: s.program, AccessKey: s.accessKey, SecretKey: secret})
	w := &world{store: s, direct: server{address, s.accessKey}, meter: meter.New(t, address)}
	endpoint := web.Serve(t, w.meter).URL
	entry := func(name, s3, cache string) string {
		w.direct.createBucket(t, name)
		return fmt.Sprintf(`  - name: %[1]s
    writes: true
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %q, access_key: %q, secret_key: %s%s}
    auth: {enabled: true, sigv4: {keys: [{access_key: AKCLIENT, secret_key: %[4]s, actions: [read, list, write, delete]}]}}
    cache: {%[6]s}
`, name, endpoint, s.accessKey, secret, s3, cache)
	}
	// On a busy machine a lease can end, which must not turn a hit into a request.
	const lasting = "lists: 1h, stale_without_lease: true, fill_chunks: false, freshness: {negative: 1h, on_head: never}"
	const trailers = ", upload_trailers: true"
	w.processes = nodes.Run(t, nodes.Options{
		Program: program, Nodes: 3, MemoryMiB: 64, DiskMiB: 512,
		Buckets: entry(cached, trailers, lasting) + entry(strict, trailers, "profile: strict") + entry(plain, "", ""),
	})
	nodes.AwaitLeases(t, w.processes...)
	for _, n := range w.processes {
		w.nodes = append(w.nodes, server{n.Client, "AKCLIENT"})
	}
	return w
}
