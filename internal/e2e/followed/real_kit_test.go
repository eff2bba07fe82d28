//go:build linux

package followed

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/meter"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

// At the nodes, viewBucket shows the keys below viewPrefix in parentBucket, and "*" shows otherBucket.
const viewBucket, viewPrefix, parentBucket, otherBucket = "view", "team a/", "parent", "other"

// realWorld is MinIO, a meter in front of it, and three nodes in processes of their own.
type realWorld struct {
	t        *testing.T // the processes end with it
	minio    *stores.Store
	meter    *meter.Meter
	front    *httptest.Server // serves the meter
	isSilent atomic.Bool      // the front drops what MinIO sends in its streams
	lossRate atomic.Uint32    // the front drops this percentage of the events
	nodes    []*nodes.Process
	via      web.Via
}

func startRealWorld(t *testing.T) *realWorld {
	program := testkit.Env(t, "ROOKERY_FOLLOWED", "test-followed")
	transport := &http.Transport{MaxIdleConnsPerHost: 32}
	t.Cleanup(transport.CloseIdleConnections)
	w := &realWorld{t: t, via: transport.RoundTrip, minio: stores.Run(t, stores.Options{
		Program: stores.MinIO, Tools: testkit.Env(t, "ROOKERY_FOLLOWED_TOOLS", "test-followed"),
		AccessKey: accessKey, SecretKey: secretKey, Dir: dirInMemory(t),
	})}
	for _, name := range []string{bucket, parentBucket, otherBucket} {
		w.write(t, http.MethodPut, "http://"+w.minio.Address+"/"+name)
	}
	w.put(t, bucket, "probe", "probe")
	w.meter = meter.New(t, w.minio.Address)
	streams := meter.New(t, w.minio.Address) // pings and events are not on the bill
	w.front = web.Serve(t, http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("events") {
			streams.ServeHTTP(lossyWriter{out, w}, r)
		} else {
			w.meter.ServeHTTP(out, r)
		}
	}))
	entry := func(name, s3 string) string {
		return fmt.Sprintf("  - {name: %q, writes: true, cache: {profile: followed}, %s,\n"+
			"     s3: {region: us-east-1, endpoint: %q, access_key: %s, secret_key: %s, %s}}\n",
			name, clientAuth, w.front.URL, accessKey, secretKey, s3)
	}
	w.nodes = nodes.Run(t, nodes.Options{
		Program: program, Nodes: 3, NoTTL: true,
		Buckets: entry(bucket, "bucket: "+bucket) + entry("*", "") +
			entry(viewBucket, fmt.Sprintf("bucket: %s, prefix: %q", parentBucket, viewPrefix)),
	})
	w.awaitFollowed(t)
	return w
}

// dirInMemory returns a temporary folder in memory, or "" if there is no room. On a disk, MinIO may need minutes for the
// writes of the burst.
func dirInMemory(t *testing.T) string {
	var fs syscall.Statfs_t
	if syscall.Statfs("/dev/shm", &fs) != nil || float64(fs.Bavail)*float64(fs.Bsize) < 1<<30 {
		return ""
	}
	dir, err := os.MkdirTemp("/dev/shm", "rookery-followed-") //nolint:usetesting // t.TempDir is on a disk
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, os.RemoveAll(dir)) })
	return dir
}

// lossyWriter drops all its bytes while the world is silent. Otherwise a hash of the key decides which events it drops,
// so that each run loses the same ones.
type lossyWriter struct {
	http.ResponseWriter
	world *realWorld
}

var eventLine = regexp.MustCompile(`(?m)^\{"Records":\[.*?"key":("[^"]*").*\n`)

func (l lossyWriter) Write(p []byte) (int, error) {
	if l.world.isSilent.Load() {
		return len(p), nil
	}
	if rate := l.world.lossRate.Load(); rate > 0 {
		_, err := l.ResponseWriter.Write(eventLine.ReplaceAllFunc(p, func(line []byte) []byte {
			if crc32.ChecksumIEEE(eventLine.FindSubmatch(line)[1])%100 < rate {
				return nil
			}
			return line
		}))
		return len(p), err
	}
	return l.ResponseWriter.Write(p)
}

func (l lossyWriter) Unwrap() http.ResponseWriter { return l.ResponseWriter }

// write repeats a request until it succeeds, because MinIO may be starting.
func (w *realWorld) write(t *testing.T, method, url string, options ...web.Option) (res web.Response) {
	t.Helper()
	testkit.Wait{Details: func() string { return "last: " + res.String() }}.Until(t, method+" "+url, func() bool {
		res = web.Try(t.Context(), w.via, method, url, web.All(options...), signer.Sign)
		return res.Status/100 == 2
	})
	return res
}

// put writes an object straight to MinIO, and returns when that has succeeded.
func (w *realWorld) put(t *testing.T, bucket, name, text string) time.Time {
	t.Helper()
	w.write(t, http.MethodPut, objectURL(w.minio.Address, bucket, name), web.Body(text))
	return time.Now()
}

func (w *realWorld) get(t *testing.T, n *nodes.Process, bucket, name string) web.Response {
	return web.Try(t.Context(), w.via, http.MethodGet, objectURL(n.Client, bucket, name), signer.Sign).In(t)
}

// pass reads objects through each node, and returns what that has cost at MinIO.
func (w *realWorld) pass(t *testing.T, names []string, want string) (bill meter.Bill, bytes int64) {
	t.Helper()
	w.meter.Take(bucket)
	before := w.meter.Sent(bucket)
	for _, n := range w.nodes {
		for _, name := range names {
			w.get(t, n, bucket, name).RequireStatus(http.StatusOK).BodyIs(want)
		}
	}
	return w.meter.Take(bucket), w.meter.Sent(bucket) - before
}

// sampled returns the most requests that the nodes' samples add to a pass over some names.
func (w *realWorld) sampled(names []string) int { return len(w.nodes) * (1 + len(names)/50) }

// cache writes objects with the text "old", and has the nodes cache them.
func (w *realWorld) cache(t *testing.T, folder string, count int) (names []string) {
	t.Helper()
	for i := range count {
		names = append(names, fmt.Sprint(folder, "/", i))
		w.put(t, bucket, names[i], "old")
	}
	w.awaitEvents(t)
	w.pass(t, names, "old")
	return names
}

// awaitEvents waits until the events of all earlier writes have taken effect. MinIO sends them in order.
func (w *realWorld) awaitEvents(t *testing.T) {
	t.Helper()
	for _, text := range []string{"first", "second"} { // the second one finds the first one cached
		w.awaitText(t, bucket, "marker", text, w.put(t, bucket, "marker", text))
	}
}

// awaitText reads an object through each node until all have the text, and returns the time from since until then.
func (w *realWorld) awaitText(t *testing.T, bucket, name, text string, since time.Time) time.Duration {
	t.Helper()
	for _, n := range w.nodes {
		what := fmt.Sprintf("%q in %s/%s through %s", text, bucket, name, n.Name)
		testkit.Wait{Patience: maxAge, Every: 5 * time.Millisecond}.Until(t, what, func() bool {
			return w.get(t, n, bucket, name).Text() == text
		})
	}
	return time.Since(since)
}

// awaitFollowed waits until all nodes have followed all buckets for longer than the time between two verdicts.
func (w *realWorld) awaitFollowed(t *testing.T) {
	t.Helper()
	since := time.Now()
	testkit.Wait{Every: 100 * time.Millisecond}.Until(t, "followed buckets", func() bool {
		for _, n := range w.nodes {
			if count, _ := n.Metric(t.Context(), "rookery_bucket_followed"); count != 3 || !n.HasLease(t.Context()) {
				since = time.Now()
			}
		}
		return time.Since(since) > 2*time.Second
	})
}

func (w *realWorld) leader(t *testing.T) *nodes.Process {
	t.Helper()
	var view struct{ Council struct{ Leader string } }
	w.nodes[0].TryAdmin(t.Context(), http.MethodGet, "/admin/cluster", "").In(t).RequireJSON(&view)
	for _, n := range w.nodes {
		if n.Name == view.Council.Leader {
			return n
		}
	}
	t.Fatalf("the leader is %q, want one of the nodes", view.Council.Leader)
	return nil
}

// ages measures the ages of reads of objects that change once. Safe for concurrent use.
type ages struct {
	mu            sync.Mutex
	changed       map[string]time.Time
	oldest        time.Duration
	reads, failed int
}

func (a *ages) change(name string, at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.changed[name] = at
}

// read reads an object, and reports whether it got the new version.
func (a *ages) read(name string, get func() web.Response) (isNew bool) {
	began := time.Now()
	res := get()
	a.mu.Lock()
	defer a.mu.Unlock()
	if res.Err != nil { // the node is down
		return false
	}
	a.reads++
	if res.Status != http.StatusOK {
		a.failed++
	} else if at, ok := a.changed[name]; ok && res.Text() != "new" {
		a.oldest = max(a.oldest, began.Sub(at))
	}
	return res.Text() == "new"
}
