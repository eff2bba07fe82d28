package video

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

const (
	bucket = "b"
	// remuxed and transcoded are keys of the bucket. Nothing is made ahead, so jobs can be counted.
	remuxed    = "video: {enabled: true}"
	transcoded = "video: {enabled: true, renditions: [90], ahead: 0}"
)

// cluster is three nodes with one bucket, and its S3.
type cluster struct {
	t      *testing.T
	nodes  []*nodes.Process
	client *http.Client
	files  *sync.Map // *file by key
}

// file is an object at S3.
type file struct {
	content io.ReaderAt
	size    int64
	version int
	fetches nodes.Fetches
}

// start starts the nodes. keys are further keys of the bucket.
func start(t *testing.T, keys string) *cluster {
	t.Helper()
	options := nodes.Options{Program: testkit.Env(t, "ROOKERY_VIDEO", "test-video"), Nodes: 3}
	c := &cluster{t: t, files: new(sync.Map)}
	c.client = &http.Client{Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}}
	s3 := web.Serve(t, http.HandlerFunc(c.serveS3))
	options.Buckets = fmt.Sprintf(`  - {name: %s, s3: {bucket: %[1]s, endpoint: %q, region: eu-1, access_key: a, secret_key: b}, %s}
derive: {timeout: 5m, workers: 4, memory: 4GiB}
`, bucket, s3.URL, testkit.Stated(keys))
	c.nodes = nodes.Run(t, options)
	t.Cleanup(c.client.CloseIdleConnections)
	return c
}

func (c *cluster) serveS3(w http.ResponseWriter, r *http.Request) {
	stored, ok := c.files.Load(strings.TrimPrefix(r.URL.Path, "/"+bucket+"/"))
	if !ok {
		http.NotFound(w, r)
		return
	}
	f := stored.(*file)
	w.Header().Set("Cache-Control", "max-age=3600")
	w.Header().Set("Content-Type", cmp.Or(mime.TypeByExtension(path.Ext(r.URL.Path)), "video/mp4"))
	w.Header().Set("ETag", fmt.Sprintf(`"version%d"`, f.version))
	http.ServeContent(w, r, "", time.Unix(1e9, 0), f.fetches.Record(f.content, f.size))
}

// put stores or replaces a file at S3.
func (c *cluster) put(key string, content []byte) *file {
	return c.putAt(key, bytes.NewReader(content), int64(len(content)))
}

func (c *cluster) putAt(key string, content io.ReaderAt, size int64) *file {
	f := &file{content: content, size: size}
	if old, ok := c.files.Load(key); ok {
		f.version = old.(*file).version + 1
	}
	c.files.Store(key, f)
	return f
}

// url returns the address of a path and query at node i.
func (c *cluster) url(i int, target string) string {
	return "http://" + c.nodes[i%len(c.nodes)].Client + target
}

// get reads through node i, and expects a status. It may be called in any goroutine.
func (c *cluster) get(i int, target string, want int) []byte {
	c.t.Helper()
	return web.Try(c.t.Context(), c.client.Do, http.MethodGet, c.url(i, target)).In(c.t).StatusIs(want).Body
}

// purge purges an object, and waits until that is complete.
func (c *cluster) purge(key string) {
	c.t.Helper()
	c.nodes[0].Purge(c.t, fmt.Sprintf(`{"wait": "1m", "bucket": %q, "key": %q}`, bucket, key))
}

// jobs returns how many jobs have ended on each node, and on all.
func (c *cluster) jobs() (each [3]int, all int) {
	c.t.Helper()
	for i, n := range c.nodes {
		each[i] = int(nodes.Sum(c.t, "rookery_derive_jobs_total", n))
		all += each[i]
	}
	return each, all
}
