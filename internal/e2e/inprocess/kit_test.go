package inprocess

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	bucket = "b"
	token  = "operators"
	mib    = 1 << 20
)

// testCluster is a cluster whose nodes have the suite's default configuration, with a change.
type testCluster struct {
	*inproc.Cluster
	change change
}

// change modifies the default configuration of every node; nil changes nothing.
type change func(*config.Config, *run.Options)

// newCluster starts nodes and waits until each has all of them in its ring.
func newCluster(t *testing.T, nodes int, change change) *testCluster {
	t.Helper()
	c := newStoppedCluster(t, nodes, change)
	c.startAll()
	return c
}

// newStoppedCluster returns a cluster whose nodes are not started yet.
func newStoppedCluster(t *testing.T, nodes int, change change) *testCluster {
	t.Helper()
	return &testCluster{inproc.NewCluster(t, nodes), change}
}

// in returns the cluster for use in a subtest.
func (c *testCluster) in(t *testing.T) *testCluster {
	part := *c.Cluster
	part.T = t
	return &testCluster{&part, c.change}
}

func (c *testCluster) startAll() {
	c.T.Helper()
	for i := range c.Nodes {
		c.start(i, "127.0.0.1:0")
	}
	c.AwaitReady()
}

// start starts node i on its disk, with a gossip address.
func (c *testCluster) start(i int, gossip string) {
	c.T.Helper()
	cfg := c.config(i)
	cfg.Cluster.Copies = 0 // other nodes' chunks are read from their owners
	options := run.Options{Version: "test"}
	if c.change != nil {
		c.change(cfg, &options)
	}
	c.Start(i, gossip, cfg, options)
}

// config returns node i's configuration, parsed from the text that a user would write.
func (c *testCluster) config(i int) *config.Config {
	c.T.Helper()
	return inproc.Config(c.T, c.configText(i))
}

func (c *testCluster) configText(i int) string {
	return fmt.Sprintf(`
node: {name: rook-%d, data_dir: %q}
server: {address: 127.0.0.1}
admin: {address: 127.0.0.1, token: %s}
cluster: {gossip_key: %s, expect: %d}
cache: {memory: 128MiB, disk: 1GiB, freshness: {default: 1h, negative: 1h}}
buckets:
  - {name: %s, auth: {enabled: false}, anonymous_lists: true, anonymous_versions: true,
     s3: {bucket: %s, region: eu-1, endpoint: "%s", anonymous: true, parallel: 1}}
`, i, c.Dirs[i], token, base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{7}, 32)), len(c.Nodes), bucket, bucket, c.S3.URL)
}

// put stores an object whose bytes can be checked.
func (c *testCluster) put(key string, size int64, m s3test.Meta) pattern.Object {
	o := pattern.Object{Bucket: bucket, Key: key, Version: "1", Size: size}
	c.S3.Put(o, m)
	return o
}

// target returns the URL of a key at node i. Every byte except slashes and the unreserved ones
// of RFC 3986 is percent-encoded.
func (c *testCluster) target(i int, key string) *url.URL {
	const unreserved = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~/"
	var path strings.Builder
	path.WriteString("/" + bucket + "/")
	for k := range len(key) {
		if strings.IndexByte(unreserved, key[k]) >= 0 {
			path.WriteByte(key[k])
		} else {
			fmt.Fprintf(&path, "%%%02X", key[k])
		}
	}
	return web.URL(c.T, "http://"+c.Address(i)+path.String())
}

// send sends one request to node i. It returns an error only if the connection fails.
func (c *testCluster) send(ctx context.Context, i int, method string, u *url.URL, header http.Header) (*http.Response, error) {
	request := (&http.Request{Method: method, URL: u, Host: u.Host, Header: header.Clone()}).WithContext(ctx)
	if request.Header == nil {
		request.Header = http.Header{}
	}
	if !u.Query().Has("X-Amz-Signature") { // in a presigned URL, it would have to be signed
		request.Header.Set("X-Amz-Checksum-Mode", "ENABLED") // as current SDKs do
	}
	response, err := c.Client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("rook-%d: %w", i, err)
	}
	return response, nil
}

// begin requests a whole object from node i. The caller reads and closes the body.
func (c *testCluster) begin(ctx context.Context, i int, o pattern.Object) (*http.Response, error) {
	return c.send(ctx, i, http.MethodGet, c.target(i, o.Key), nil)
}

func (c *testCluster) mustBegin(ctx context.Context, i int, o pattern.Object) *http.Response {
	c.T.Helper()
	response, err := c.begin(ctx, i, o)
	testkit.Must(c.T, err)
	return response
}

// fetch reads [from, to) of an object through node i and checks each byte. It sends no Range
// for a whole object.
func (c *testCluster) fetch(i int, o pattern.Object, from, to int64) (*http.Response, error) {
	header, status := http.Header{}, http.StatusOK
	if from != 0 || to != o.Size {
		header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, to-1))
		status = http.StatusPartialContent
	}
	response, err := c.send(c.T.Context(), i, http.MethodGet, c.target(i, o.Key), header)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != status || response.ContentLength != to-from {
		return nil, fmt.Errorf("rook-%d: %s: %s, %d bytes, want %d and %d bytes",
			i, o.Key, response.Status, response.ContentLength, status, to-from)
	}
	if _, err := o.CheckReader(response.Body, from, to); err != nil {
		return nil, fmt.Errorf("rook-%d: %w", i, err)
	}
	return response, nil
}

// read reads a whole object with fetch, which must succeed.
func (c *testCluster) read(i int, o pattern.Object) *http.Response {
	c.T.Helper()
	response, err := c.fetch(i, o, 0, o.Size)
	testkit.Must(c.T, err)
	return response
}

// do is send, but reads the whole response, and ends the test if the connection fails.
func (c *testCluster) do(i int, method string, u *url.URL, header http.Header) web.Response {
	c.T.Helper()
	response, err := c.send(c.T.Context(), i, method, u, header)
	testkit.Must(c.T, err)
	defer response.Body.Close()
	got := web.Read(response).In(c.T)
	testkit.Must(c.T, got.Err)
	return got
}

// admin calls the admin API of node i. The options may replace the operators' token.
func (c *testCluster) admin(i int, method, path string, options ...web.Option) web.Response {
	c.T.Helper()
	return web.Do(c.T, c.Client.Do, method, "http://"+c.AdminAddress(i)+path, web.Bearer(token), web.All(options...))
}

// operators requests a path from node i's admin listener. It decodes the JSON into v, if v is not nil.
func (c *testCluster) operators(i int, path string, v any) web.Response {
	c.T.Helper()
	got := c.admin(i, http.MethodGet, path)
	if v != nil {
		got.RequireJSON(v)
	}
	return got
}

// owner returns the node that owns the byte at offset, and the other nodes.
func (c *testCluster) owner(key string, offset int64) (owner int, others []int) {
	c.T.Helper()
	var ring admin.Ring
	c.operators(c.Running()[0], fmt.Sprintf("/admin/ring?key=%s:%s&offset=%d", bucket, url.QueryEscape(key), offset), &ring)
	owner = -1
	for _, i := range c.Running() {
		if fmt.Sprintf("rook-%d", i) == ring.Owner {
			owner = i
		} else {
			others = append(others, i)
		}
	}
	if owner < 0 {
		c.T.Fatalf("%s: the owner is not running: %+v", key, ring)
	}
	return owner, others
}

// has reports whether node i has a chunk of an object on its own disk.
func (c *testCluster) has(i int, o pattern.Object, chunk int64) bool {
	key := object.Key{Bucket: bucket, Name: o.Key}
	return c.Nodes[i].HasChunk(key, object.VersionOf(s3test.ETag(o), o.Size), chunk)
}

// requests checks the number of S3 requests since its counters were last reset.
func (c *testCluster) requests(key string, heads, gets int) {
	c.T.Helper()
	h, g := c.S3.Count(http.MethodHead, bucket, key), c.S3.Count(http.MethodGet, bucket, key)
	if h == heads && g == gets {
		return
	}
	c.T.Errorf("%q: %d HEADs and %d GETs, want %d and %d", key, h, g, heads, gets)
	for _, r := range c.S3.Requests() {
		c.T.Log(r)
	}
}

// fetchedOnce checks that each chunk was fetched from S3 once.
func (c *testCluster) fetchedOnce(o pattern.Object) {
	c.T.Helper()
	chunks := c.S3.Fetches(bucket, o.Key)
	if want := int((o.Size + mib - 1) / mib); len(chunks) != want {
		c.T.Errorf("%s: %d chunks fetched, want %d", o.Key, len(chunks), want)
	}
	for n, times := range chunks {
		if times != 1 {
			c.T.Errorf("%s: chunk %d was fetched %d times", o.Key, n, times)
		}
	}
}

// jsonLines returns all lines of a log so far.
func jsonLines(log *testkit.Log) []map[string]any {
	var all []map[string]any
	for line := range bytes.Lines([]byte(log.String())) {
		fields := make(map[string]any)
		if json.Unmarshal(line, &fields) == nil {
			all = append(all, fields)
		}
	}
	return all
}

// logged returns the lines of node i with a message and these fields.
func (c *testCluster) logged(i int, message string, fields map[string]any) []map[string]any {
	var found []map[string]any
	for _, line := range jsonLines(c.Logs[i]) {
		fits := line["msg"] == message
		for name, value := range fields {
			fits = fits && line[name] == value
		}
		if fits {
			found = append(found, line)
		}
	}
	return found
}
