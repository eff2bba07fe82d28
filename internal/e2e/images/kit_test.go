package images

import (
	"fmt"
	"hash/crc32"
	"image/color"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	bucket = "b"
	// anyImage lets a test ask for as many variants as it likes.
	anyImage = "images: {enabled: true, allow: any, max_variants: 100000, new_variants: {per_second: 100000, burst: 100000}}"
)

// program returns the binary under test.
func program(t *testing.T) string { return testkit.Env(t, "ROOKERY_IMAGES", "test-images") }

// cluster is a cluster with one bucket, and its S3.
type cluster struct {
	t      *testing.T
	s3     *s3test.Server
	nodes  []*nodes.Process
	client *http.Client
}

// start starts nodes. keys are further keys of the bucket, and sections are further sections of the file.
func start(t *testing.T, count int, keys, sections string) *cluster {
	t.Helper()
	options := nodes.Options{Program: program(t), Nodes: count}
	c := &cluster{t: t, s3: s3test.Start(t)}
	c.client = &http.Client{Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}}
	options.Buckets = c.buckets(keys) + sections + "\n"
	c.nodes = nodes.Run(t, options)
	t.Cleanup(c.client.CloseIdleConnections)
	return c
}

func (c *cluster) buckets(keys string) string {
	return fmt.Sprintf("  - {name: %s, s3: {bucket: %[1]s, endpoint: %q, region: eu-1, access_key: a, secret_key: b}, %s}\n",
		bucket, c.s3.URL, testkit.Stated(keys))
}

// put stores a file at S3, and returns its ETag. header has names and values.
func (c *cluster) put(key string, file []byte, header ...string) string {
	o := pattern.Object{Bucket: bucket, Key: key, Version: fmt.Sprint(crc32.ChecksumIEEE(file)), Size: int64(len(file))}
	h := web.Fields(header...)
	if h.Get("Content-Type") == "" {
		h.Set("Content-Type", http.DetectContentType(file))
	}
	c.s3.Put(o, s3test.Meta{Text: string(file), Header: h})
	return s3test.ETag(o)
}

// url returns the address at node i of a key with its query.
func (c *cluster) url(i int, target string) string {
	return "http://" + c.nodes[i%len(c.nodes)].Client + "/" + bucket + "/" + target
}

func (c *cluster) get(i int, target string, header ...string) web.Response {
	return c.do(http.MethodGet, i, target, web.AddHeader(header...))
}

// do sends a request to node i, in any goroutine. A failed request has the status 0.
func (c *cluster) do(method string, i int, target string, options ...web.Option) web.Response {
	return web.Try(c.t.Context(), c.client.Do, method, c.url(i, target), options...).In(c.t)
}

// purge sends a purge to node i, and waits until it is complete. scope has JSON members.
func (c *cluster) purge(i int, scope string) {
	c.t.Helper()
	c.nodes[i%len(c.nodes)].Purge(c.t, `{"wait": "1m", `+scope+"}")
}

// metric returns the sum of a metric over all nodes.
func (c *cluster) metric(name string) int { return int(nodes.Sum(c.t, name, c.nodes...)) }

func (c *cluster) jobs() int { return c.metric("rookery_derive_jobs_total") }

// solid returns a PNG of 400 by 300 pixels in one colour.
func solid(colour color.Color) []byte { return imagetest.PNG(imagetest.Solid(400, 300, colour)) }

// shows checks that a response is a picture of a width, with a colour at its centre.
func shows(t *testing.T, r web.Response, width int, colour color.Color) {
	t.Helper()
	if r.Status != http.StatusOK {
		t.Fatalf("no picture: %v", r)
	}
	img := imagetest.Decode(r.Body)
	size := img.Bounds().Size()
	if centre := imagetest.At(img, size.X/2, size.Y/2); size.X != width || !imagetest.Near(centre, colour, 8) {
		t.Errorf("the picture has the size %v and the colour %v, want the width %d and %v", size, centre, width, colour)
	}
}

// restart stops all nodes in order, and starts them on the same disks.
func (c *cluster) restart() {
	c.t.Helper()
	c.client.CloseIdleConnections()
	testkit.Must(c.t, nodes.Stop(c.nodes))
	for _, n := range c.nodes {
		testkit.Must(c.t, n.Restart(c.t.Context()))
	}
}
