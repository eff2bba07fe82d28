package datatools

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/stores"
)

// MinIO and the nodes have the same credentials and bucket names, so only a tool's endpoint differs.
const (
	region    = "us-east-1"
	accessKey = "DATATOOLSKEY"
	secretKey = "data-tools-test-secret"

	defaultBucket   = "default"
	hourBucket      = "hour" // has chosen that lifetime
	lakehouseBucket = "lakehouse"
)

// setup is a bucket, and the path that writes to it take.
type setup struct {
	name   string
	bucket string
	unseen bool // writers go straight to S3
}

var setups = []setup{
	{"through-the-cluster", hourBucket, false},
	{"unseen-hour", hourBucket, true},
	{"unseen-lakehouse", lakehouseBucket, true},
	{"unseen-default", defaultBucket, true},
}

// mayBeOld reports whether readers may get the result from before a change.
func (s setup) mayBeOld() bool { return s.unseen && s.bucket == hourBucket }

// world is MinIO, and three nodes in front of it.
type world struct {
	program    string // the nodes' binary
	tools      string // the directory of MinIO and of the conda environments
	s3         string // MinIO's URL
	meter      *meter
	nodes      []*nodes.Process
	node, chdb string // the paths of Node.js, and of its module with ClickHouse
	samtools   string // its path
}

// newStore returns a world that has only MinIO, which ends with the test.
func newStore(t *testing.T) *world {
	t.Helper()
	w := &world{
		program: testkit.Env(t, "ROOKERY_DATA_TOOLS", "test-data-tools"),
		tools:   testkit.Env(t, "ROOKERY_DATA_TOOLS_DIR", "test-data-tools"),
	}
	w.s3 = "http://" + stores.Start(t, stores.Options{Program: stores.MinIO, Tools: w.tools, AccessKey: accessKey, SecretKey: secretKey})
	return w
}

// newWorld starts the processes, which end with the test.
func newWorld(t *testing.T) *world {
	t.Helper()
	w := newStore(t)
	var err error
	w.node, err = exec.LookPath("node")
	testkit.Must(t, err)
	w.chdb = testkit.Env(t, "ROOKERY_CHDB", "test-data-tools")
	w.meter = startMeter(t, strings.TrimPrefix(w.s3, "http://"))
	w.samtools, err = exec.LookPath("samtools")
	testkit.Must(t, err)
	var archives strings.Builder
	for _, job := range archiveJobs {
		archives.WriteString(w.addBucket(t, job.bucket, w.meter.url, job.advisedSettings(t)))
	}
	w.nodes = nodes.Run(t, nodes.Options{
		Program: w.program, Nodes: 3, MemoryMiB: 256, DiskMiB: 2048, NoTTL: true,
		Buckets: w.addBucket(t, defaultBucket, w.s3, "") + w.addBucket(t, lakehouseBucket, w.s3, "profile: lakehouse") +
			w.addBucket(t, hourBucket, w.s3, "freshness: {default: 1h}") +
			w.addBucket(t, archiveBucket, w.meter.url, "profile: lakehouse") +
			w.addBucket(t, sparseBucket, w.meter.url, "profile: lakehouse, fill_chunks: false") +
			w.addBucket(t, warehouseBucket, w.meter.url, "profile: immutable") + archives.String(),
	})
	return w
}

// addBucket creates a bucket as soon as MinIO is ready, and returns its configuration for the nodes.
func (w *world) addBucket(t *testing.T, name, endpoint, cache string) string {
	t.Helper()
	_, err := client(w.s3).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name}, func(o *s3.Options) { o.RetryMaxAttempts = 20 })
	testkit.Must(t, err)
	return fmt.Sprintf(`
  - name: %[1]s
    writes: true
    cache: {%[2]s}
    s3: {bucket: %[1]s, region: %[3]s, endpoint: %[4]q, access_key: %[5]s, secret_key: %[6]s}
    auth: {enabled: true, sigv4: {keys: [{access_key: %[5]s, secret_key: %[6]s, actions: [read, list, write, delete]}]}}
`, name, cache, region, endpoint, accessKey, secretKey)
}

func client(endpoint string) *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: aws.String(endpoint), UsePathStyle: true, Region: region,
		Credentials: credentials.NewStaticCredentialsProvider(accessKey, secretKey, ""),
	})
}

// startBalancer returns the URL of a proxy that sends each request to the next node. The test fails if no answer
// came from the cache, because it would then prove nothing.
func (w *world) startBalancer(t *testing.T) string {
	t.Helper()
	var requests, cached atomic.Int64
	transport := &http.Transport{MaxIdleConnsPerHost: 32, DisableCompression: true}
	server := httptest.NewServer(&httputil.ReverseProxy{
		Transport: transport,
		Rewrite: func(r *httputil.ProxyRequest) { // keeps the Host header, which is signed
			r.Out.URL.Scheme, r.Out.URL.Host = "http", w.nodes[requests.Add(1)%int64(len(w.nodes))].Client
		},
		ModifyResponse: func(r *http.Response) error {
			if outcome := r.Header.Get("X-Cache"); outcome == "HIT" || outcome == "REVALIDATED" {
				cached.Add(1)
			}
			return nil
		},
	})
	t.Cleanup(func() {
		server.Close()
		transport.CloseIdleConnections()
		t.Logf("%d requests, %d from the cache", requests.Load(), cached.Load())
		if cached.Load() == 0 {
			t.Error("the cache was not used")
		}
	})
	return server.URL
}

// writer returns the endpoint of a setup's writers.
func (w *world) writer(s setup, cluster string) string {
	if s.unseen {
		return w.s3
	}
	return cluster
}

// command prepares a program of a conda environment. It inherits no variables, and so no credentials and no proxy.
func (w *world) command(ctx context.Context, home, environment, program string, args ...string) *exec.Cmd {
	bin := filepath.Join(w.tools, environment, "bin")
	cmd := exec.CommandContext(ctx, filepath.Join(bin, program), args...)
	cmd.Dir = home
	cmd.Env = []string{
		"HOME=" + home, "TMPDIR=" + home, "PATH=" + bin, "PYTHONDONTWRITEBYTECODE=1",
		"CHECKPOINT_DISABLE=1", "AWS_EC2_METADATA_DISABLED=true", "NODE=" + w.node, "CHDB=" + w.chdb, "SAMTOOLS=" + w.samtools,
		"AWS_REGION=" + region, "AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secretKey,
	}
	return cmd
}

// awaitQuietSecond waits one second, which must pass between a direct write to S3 and the reads that must see it.
func awaitQuietSecond(t *testing.T) {
	t.Helper()
	testkit.Must(t, nodes.Pause(t.Context(), time.Second))
}
