package trino

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/testkit"
	"rookery/internal/testkit/meter"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

// endpoint is one way to the buckets.
type endpoint struct{ url, accessKey, secret string }

func (e endpoint) client() *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: &e.url, UsePathStyle: true, Region: "us-east-1",
		Credentials: credentials.NewStaticCredentialsProvider(e.accessKey, e.secret, ""),
	})
}

// world is MinIO, the meter in front of it, three nodes behind a balancer, and Trino.
type world struct {
	program        string // the rookery binary
	meter          *meter.Meter
	store, cluster endpoint
	nodes          []*nodes.Process
	balancer       *balancer
	trino          server

	mu      sync.Mutex       // guards buckets and reloads, once tests run in parallel
	buckets []map[string]any // the nodes' configuration of buckets
}

// newWorld starts the processes, which end with the test.
func newWorld(t *testing.T) *world {
	w, tools := &world{program: testkit.Env(t, "ROOKERY_TRINO", "test-trino")}, testkit.Env(t, "ROOKERY_TRINO_TOOLS", "test-trino")
	w.store = endpoint{accessKey: "root", secret: "the-secret-of-root"}
	w.cluster = endpoint{accessKey: "trino", secret: "the-secret-of-trino"}
	w.meter = meter.New(t, stores.Start(t, stores.Options{
		Program: stores.MinIO, Tools: tools, AccessKey: w.store.accessKey, SecretKey: w.store.secret,
	}))
	front := web.Serve(t, w.meter)
	w.store.url = front.URL
	w.addBucket(t, "first") // a node needs one
	w.nodes = nodes.Run(t, nodes.Options{Program: w.program, Nodes: 3, MemoryMiB: 512, Buckets: w.bucketsText(t)})
	w.balancer, w.cluster.url = startBalancer(t, w.nodes)
	w.trino = startServer(t, filepath.Join(tools, "trino", "opt", "trino-server"), catalogs(t, w.store, w.cluster), w.cluster)
	nodes.AwaitLeases(t, w.nodes...)
	return w
}

// addBucket creates a bucket at the store, and returns its settings. They are those of rookery init --writes with the
// profile lakehouse. The nodes use them after the next reload.
func (w *world) addBucket(t *testing.T, name string) map[string]any {
	_, err := w.store.client().CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name},
		func(o *s3.Options) { o.RetryMaxAttempts = 20 }) // MinIO answers 503 at first
	testkit.Must(t, err)
	key := map[string]any{
		"access_key": w.cluster.accessKey, "secret_key": w.cluster.secret, "actions": []string{"read", "list", "write", "delete"},
	}
	settings := map[string]any{
		"name": name, "writes": true, "passthrough": "list", "anonymous_versions": false,
		"s3": map[string]any{
			"bucket": name, "region": "us-east-1", "endpoint": w.store.url,
			"access_key": w.store.accessKey, "secret_key": w.store.secret,
		},
		"cache": map[string]any{"prefetch": true, "profile": "lakehouse"},
		"auth":  map[string]any{"enabled": true, "sigv4": map[string]any{"keys": []any{key}}},
	}
	w.buckets = append(w.buckets, settings)
	return settings
}

// bucketsText returns the list of buckets as JSON, which is also YAML, and the section for sessions after it.
func (w *world) bucketsText(t *testing.T) string {
	text, err := json.Marshal(w.buckets)
	testkit.Must(t, err)
	return fmt.Sprintf("  %s\nsessions: {keys: [{id: k1, secret: the-secret-of-sessions-with-32-bytes}]}\n", text)
}

func (w *world) reload(t *testing.T) {
	for _, node := range w.nodes {
		testkit.Must(t, node.ReloadBuckets(t.Context(), w.bucketsText(t)))
	}
}

// rookery runs an operator's command, and returns its output.
func (w *world) rookery(t *testing.T, args ...string) []byte {
	t.Helper()
	var problems bytes.Buffer
	cmd := exec.CommandContext(t.Context(), w.program, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "ROOKERY_ADMIN=http://"+w.nodes[0].Admin, "ROOKERY_TOKEN="+nodes.AdminToken), &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("rookery %q: %v: %s%s", args, err, out, &problems)
	}
	return out
}

// lake is the bucket and the schema of one test.
type lake struct {
	*world
	pair
	t        *testing.T
	bucket   string
	settings map[string]any
}

func (w *world) newLake(t *testing.T, p pair, purpose string) *lake {
	l := &lake{world: w, pair: p, t: t, bucket: purpose + "-" + p.name()}
	w.mu.Lock()
	defer w.mu.Unlock()
	l.settings = w.addBucket(t, l.bucket)
	l.settings["auth"].(map[string]any)["sessions"] = p.variant == withRole
	w.reload(t)
	w.trino.run(t, "CREATE SCHEMA "+p.straight()+"."+identifier(l.bucket))
	return l
}

// set changes a key of the bucket, such as cache.lists, on all nodes.
func (l *lake) set(key string, value any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	section, path := l.settings, strings.Split(key, ".")
	for _, name := range path[:len(path)-1] {
		if section[name] == nil {
			section[name] = map[string]any{}
		}
		section = section[name].(map[string]any)
	}
	section[path[len(path)-1]] = value
	l.reload(l.t)
}

// in returns a statement with the lake's schema in a catalog in place of "lake.".
func (l *lake) in(catalog, statement string) string {
	return strings.ReplaceAll(statement, "lake.", catalog+"."+identifier(l.bucket)+".")
}

// run runs statements in a catalog, and returns their rows and the requests that the store got meanwhile.
func (l *lake) run(catalog string, statements ...string) (rows string, bill meter.Bill) {
	l.t.Helper()
	l.meter.Take(l.bucket)
	for _, statement := range statements {
		rows += l.trino.run(l.t, l.in(catalog, statement)) + "\n"
	}
	return rows, l.meter.Take(l.bucket)
}

// expect is run for statements whose rows are known.
func (l *lake) expect(want, catalog string, statements ...string) meter.Bill {
	l.t.Helper()
	got, bill := l.run(catalog, statements...)
	if got != want {
		l.t.Errorf("%s gave the rows\n%swant\n%s", catalog, got, want)
	}
	return bill
}

// create returns the statement that makes a table from a query. partition is its last column, or "" for no partitions.
func (l *lake) create(table, partition, query string) string {
	properties := fmt.Sprintf("%s = 's3://%s/%s'", l.format.location, l.bucket, table)
	if partition != "" {
		properties += fmt.Sprintf(", %s = ARRAY['%s']", l.format.partitions, partition)
	}
	return fmt.Sprintf("CREATE TABLE lake.%s WITH (%s) AS %s", table, properties, query)
}
