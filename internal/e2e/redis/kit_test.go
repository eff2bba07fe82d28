package redis

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
)

const (
	sealed   = "secret: a-secret-of-more-than-32-characters"
	unsealed = "without_secret: true"
	// relaxed keeps a busy machine from turning hits into misses.
	relaxed = "timeout: 30s"
	// onlyRedis sends each read to Redis.
	onlyRedis = "cache: {tiers: [redis]}"
)

// cluster is some nodes with the bucket b, and its S3.
type cluster struct {
	t       *testing.T
	s3      *s3test.Server
	options nodes.Options
	nodes   []*nodes.Process
	client  *http.Client
	turn    atomic.Int64
}

// start starts nodes. bucket and redis are keys of the bucket and of cache.redis.
func start(t *testing.T, count int, bucket string, redis ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, s3: s3test.Start(t), client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}, Timeout: patience}}
	c.options = nodes.Options{
		Program: os.Getenv("ROOKERY_REDIS"), Nodes: count, Dir: t.TempDir(), DiskMiB: 512,
		Buckets: c.buckets(bucket), Cache: "redis: {" + strings.Join(redis, ", ") + "}",
		Server: func(int) string { return ", trusted_proxies: []" },
	}
	c.startNodes()
	return c
}

func urlOf(s *server) string { return fmt.Sprintf("url: %q", "redis://"+s.address) }

func (c *cluster) buckets(keys string) string {
	return fmt.Sprintf("  - {name: b, s3: {bucket: b, region: us-east-1, endpoint: %q, anonymous: true, path_style: true}, %s}\n",
		c.s3.URL, testkit.Stated(keys))
}

func (c *cluster) startNodes() {
	c.t.Helper()
	c.nodes = nodes.Run(c.t, c.options)
	c.t.Cleanup(c.client.CloseIdleConnections)
	nodes.AwaitLeases(c.t, c.nodes...) // then records have a council's purge index, and can be served without S3
}

// replace kills all nodes, and starts others with empty disks, which found a new council.
func (c *cluster) replace() {
	c.t.Helper()
	for _, n := range c.nodes {
		_ = n.Kill() // it has ended either way
	}
	c.options.Dir = c.t.TempDir()
	c.startNodes()
	c.s3.Forget()
}

// emptyCaches kills one node after the other, and starts it with an empty disk. In a cluster the council stays.
func (c *cluster) emptyCaches() {
	c.t.Helper()
	for _, n := range c.nodes {
		patiently.Until(c.t, "all nodes vote, so that one may be lost", func() bool { return !slices.ContainsFunc(c.nodes, c.lacksVoters) })
		_ = n.Kill() // it has ended either way
		testkit.Must(c.t, os.RemoveAll(filepath.Join(c.options.Dir, n.Name)))
		testkit.Must(c.t, n.Restart(c.t.Context()))
		nodes.AwaitLeases(c.t, c.nodes...)
	}
	c.s3.Forget()
}

func (c *cluster) lacksVoters(n *nodes.Process) bool {
	got := n.TryAdmin(testkit.Context(c.t), http.MethodGet, "/admin/cluster", "")
	var view struct{ Council struct{ Voters []string } }
	return got.Err != nil || json.Unmarshal(got.Body, &view) != nil || len(view.Council.Voters) < len(c.nodes)
}

func (c *cluster) put(key, version string, size int64) pattern.Object {
	o := pattern.Object{Bucket: "b", Key: key, Version: version, Size: size}
	c.s3.Put(o, s3test.Meta{})
	return o
}

func (c *cluster) putMany(prefix string, count int) (all []pattern.Object) {
	for i := range count {
		all = append(all, c.put(fmt.Sprint(prefix, i), "1", int64(20_000+i)))
	}
	return all
}

// get reads an object through the next node, and checks each byte.
func (c *cluster) get(o pattern.Object) (fromRedis bool, err error) {
	n := c.nodes[int(c.turn.Add(1))%len(c.nodes)]
	response, err := c.client.Get("http://" + n.Client + "/b/" + o.Key)
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		return false, fmt.Errorf("%s: %s: %s", o.Key, response.Status, text)
	}
	_, err = o.CheckReader(response.Body, 0, o.Size)
	return strings.Contains(response.Header.Get("Cache-Status"), "detail=redis"), err
}

// read reads objects, and returns how many came from Redis.
func (c *cluster) read(objects ...pattern.Object) (fromRedis int) {
	c.t.Helper()
	for _, o := range objects {
		is, err := c.get(o)
		testkit.Must(c.t, err)
		if is {
			fromRedis++
		}
	}
	return fromRedis
}

// awaitHits reads objects until all come from Redis. The bucket must have no other tier.
func (c *cluster) awaitHits(objects ...pattern.Object) {
	c.t.Helper()
	patiently.Until(c.t, "all objects come from Redis", func() bool { return c.read(objects...) == len(objects) })
}

// sent returns how many bytes of an object S3 has sent, or of all for "".
func (c *cluster) sent(key string) int64 {
	promised, _ := c.s3.Bytes("b", key)
	return promised
}

func (c *cluster) metric(name string) float64 { return nodes.Sum(c.t, name, c.nodes...) }

func (c *cluster) errors() float64 { return c.metric("rookery_redis_errors_total") }

func (c *cluster) rookery(arguments ...string) (string, error) {
	text, err := exec.CommandContext(c.t.Context(), c.options.Program, arguments...).CombinedOutput()
	return string(text), err
}

func (c *cluster) purge(scope ...string) {
	c.t.Helper()
	words := []string{"purge", "--admin", "http://" + c.nodes[0].Admin, "--token", nodes.AdminToken, "--bucket", "b"}
	if text, err := c.rookery(append(words, scope...)...); err != nil {
		c.t.Fatal(text)
	}
}

// load reads objects with four clients until the test ends. Each failed read fails the test. more waits for some reads.
func (c *cluster) load(objects []pattern.Object) (more func(reads int64)) {
	var reads, hits atomic.Int64
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for nodes.Pause(c.t.Context(), 10*time.Millisecond) == nil {
				fromRedis, err := c.get(objects[int(reads.Add(1))%len(objects)])
				if err != nil {
					c.t.Error(err)
					return
				}
				if fromRedis {
					hits.Add(1)
				}
			}
		})
	}
	c.t.Cleanup(func() {
		clients.Wait()
		c.t.Logf("%d reads, %d of them from Redis", reads.Load(), hits.Load())
	})
	return func(count int64) {
		want := reads.Load() + count
		patiently.Until(c.t, "the clients go on", func() bool { return reads.Load() >= want })
	}
}
