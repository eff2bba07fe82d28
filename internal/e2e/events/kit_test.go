package events

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rookery/internal/testkit"
	"rookery/internal/testkit/chromium"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/watch"
	"rookery/internal/testkit/web"
)

// patience is how long a test waits for something that must happen.
const patience = 3 * time.Minute

// cluster is three nodes with one bucket, its S3, and a balancer that also serves the tests' pages.
type cluster struct {
	t      *testing.T
	nodes  []*nodes.Process
	s3     watch.Store
	client *watch.Client

	pages    *http.ServeMux
	balancer *httptest.Server
	target   atomic.Pointer[nodes.Process] // gets the balancer's new requests
	turn     atomic.Int64

	repeatedWrites, reads, hits, badGateways atomic.Int64
}

func start(t *testing.T) *cluster {
	t.Helper()
	program := testkit.Env(t, "ROOKERY_EVENTS", "test-events")
	c := &cluster{t: t, client: watch.NewClient(), pages: http.NewServeMux()}
	s3 := web.Serve(t, &c.s3)
	c.nodes = nodes.Run(t, nodes.Options{Program: program, Nodes: 3, Buckets: watch.Buckets(s3.URL, "events: true,")})
	t.Cleanup(c.client.HTTP.CloseIdleConnections)
	c.target.Store(c.nodes[0])
	c.pages.Handle("/"+watch.Bucket, &httputil.ReverseProxy{
		Transport: c.client.HTTP.Transport,
		ErrorLog:  log.New(io.Discard, "", 0), // killed nodes cut streams
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			c.badGateways.Add(1)
			w.WriteHeader(http.StatusBadGateway)
		},
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", c.target.Load().Client },
	})
	c.balancer = httptest.NewServer(c.pages)
	t.Cleanup(func() {
		c.balancer.CloseClientConnections()
		c.balancer.Close()
	})
	return c
}

// throughAnyNode repeats a request through the nodes in turn until it succeeds. It returns the number of failures.
func (c *cluster) throughAnyNode(request func(ctx context.Context, node string) error) (failures int64, err error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for first := c.turn.Add(1); ; failures++ {
		err := request(ctx, c.nodes[int(first+failures)%len(c.nodes)].Client)
		if err == nil || nodes.Pause(ctx, time.Duration(min(failures, 10))*20*time.Millisecond) != nil {
			return failures, err
		}
	}
}

func (c *cluster) write(key string, version int) error {
	failures, err := c.throughAnyNode(func(ctx context.Context, node string) error { return c.client.Write(ctx, node, key, version) })
	c.repeatedWrites.Add(min(failures, 1))
	return err
}

func (c *cluster) read(key string) (version int, hit bool, err error) {
	_, err = c.throughAnyNode(func(ctx context.Context, node string) (err error) {
		version, hit, err = c.client.Read(ctx, node, key)
		return err
	})
	return version, hit, err
}

func (c *cluster) leader() *nodes.Process {
	c.t.Helper()
	at := -1
	patiently.Until(c.t, "a node leads", func() bool {
		at = slices.IndexFunc(c.nodes, func(n *nodes.Process) bool { return c.metric(n, "rookery_council_leader") == 1 })
		return at >= 0
	})
	return c.nodes[at]
}

// metric returns 0 if the node does not answer.
func (c *cluster) metric(n *nodes.Process, name string) float64 {
	value, _ := n.Metric(c.t.Context(), name)
	return value
}

// patiently waits for other processes.
var patiently = testkit.Wait{Patience: patience, Every: 20 * time.Millisecond}

// launch runs a program until the test ends.
func launch(t *testing.T, command *exec.Cmd) {
	t.Helper()
	command.Stderr = t.Output()
	nodes.Background(t, command)
}

// browse shows a page in Chromium until the test ends.
func (c *cluster) browse(html string) context.Context {
	c.t.Helper()
	c.pages.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, html) })
	ctx := chromium.Context(c.t, testkit.Env(c.t, "ROOKERY_BROWSER", "test-events"))
	testkit.Must(c.t, chromedp.Do(ctx, chromedp.Navigate(c.balancer.URL+"/page?token="+c.client.Token)))
	return ctx
}
