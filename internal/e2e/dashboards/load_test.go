package dashboards

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const (
	bucket  = "photos"
	objects = 200
	size    = 50_000
)

// nodeProgram returns the path of rookery, or skips the test.
func nodeProgram(t *testing.T) string {
	t.Helper()
	program := testkit.Env(t, "ROOKERY_DASHBOARDS", "test-dashboards")
	return program
}

// startS3 starts an S3 with objects.
func startS3(t *testing.T) *s3test.Server {
	t.Helper()
	s3 := s3test.Start(t)
	for i := range objects {
		s3.Put(pattern.Object{Bucket: bucket, Key: key(i), Version: "1", Size: size}, s3test.Meta{})
	}
	return s3
}

// startNodes starts three nodes in front of an S3 with objects.
func startNodes(t *testing.T) []*nodes.Process {
	t.Helper()
	program, s3 := nodeProgram(t), startS3(t)
	confirmed := s3test.Meta{Header: http.Header{"Cache-Control": {"no-cache"}}}
	s3.Put(pattern.Object{Bucket: bucket, Key: key(2), Version: "2", Size: size}, confirmed)
	s3.Script(bucket, key(1), s3test.Stub{Status: http.StatusInternalServerError}) // the node repeats the request
	return nodes.Run(t, nodes.Options{
		Program: program, Nodes: 3,
		Cache: `redis: {url: "redis://127.0.0.1:1", without_secret: true}`, // its failures give the panels of Redis data
		Buckets: fmt.Sprintf(`
  - {name: %[1]s, path_prefix: /%[1]s, anonymous_lists: true,
    s3: {bucket: %[1]s, region: eu-1, endpoint: %[2]q, anonymous: true, path_style: true}, auth: {enabled: false}}
prices: {currency: EUR, get_per_1000: 4, list_per_1000: 50, egress_per_gb: 90,
  fetch_per_gb: 20, serve_per_gb: 10, gateway_per_gb: 5, node_per_hour: 1}
`, bucket, s3.URL),
	})
}

func key(i int) string { return fmt.Sprintf("%d/%d.jpg", i%10, i) }

// missing is the key of an object that does not exist.
const missing = "missing.jpg"

// startLoad reads, lists and purges objects through all nodes in turn, until stop is called.
func startLoad(t *testing.T, all []*nodes.Process) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for i := 0; ctx.Err() == nil; i++ {
			n := all[i%len(all)]
			request(t, http.MethodGet, "http://"+n.Client+"/"+bucket+"/"+key(i%objects), "", nil)
			if i%20 == 0 {
				request(t, http.MethodGet, "http://"+n.Client+"/"+bucket+"/"+missing, "", nil)
				request(t, http.MethodGet, "http://"+n.Client+"/"+bucket+"?list-type=2&prefix=1/", "", nil)
				request(t, http.MethodPost, "http://"+n.Admin+"/admin/cache/purge",
					fmt.Sprintf(`{"bucket": %q, "key": %q, "wait": "10s"}`, bucket, key(i%objects)), nil)
			}
			<-tick.C
		}
	})
	stop = sync.OnceFunc(func() { cancel(); running.Wait() })
	t.Cleanup(stop)
	return stop
}

var client = &http.Client{Timeout: 20 * time.Second}

// request sends a request, which must succeed unless it is for the missing object, and decodes the answer into v if v is not nil.
func request(t *testing.T, method, address, body string, v any) {
	options := []web.Option{web.Body(body)}
	if strings.Contains(address, "/admin/") {
		options = append(options, web.Bearer(nodes.AdminToken))
	}
	got := web.Try(context.Background(), client.Do, method, address, options...)
	isMissing := got.Status == http.StatusNotFound && strings.HasSuffix(address, missing)
	if got.Err != nil || got.Status >= 300 && !isMissing {
		t.Errorf("%s %s: got %v, want a success", method, address, got)
		return
	}
	if v != nil {
		if err := json.Unmarshal(got.Body, v); err != nil {
			t.Errorf("%s: %v", address, err)
		}
	}
}

// savings returns the reads and their cost as the nodes report them.
func savings(t *testing.T, n *nodes.Process) admin.SavingsRow {
	var v admin.Savings
	request(t, http.MethodGet, "http://"+n.Admin+"/admin/savings", "", &v)
	return v.Total
}
