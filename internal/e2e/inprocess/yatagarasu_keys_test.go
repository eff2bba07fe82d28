package inprocess

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/config"
	"rookery/internal/origin/s3client"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// old is a configuration file of Yatagarasu, in sections that a test may set. S3 is the test
// server.
type old struct{ server, s3, bucket, cache, rest string }

// startOldFile starts a node with such a file.
func startOldFile(t *testing.T, o old) *testCluster {
	t.Helper()
	c := newStoppedCluster(t, 1, nil)
	if !strings.Contains(o.bucket, "auth:") {
		o.bucket += "\n    auth: {enabled: false}"
	}
	o.cache = "freshness: {immutable: true}, " + o.cache // states the freshness, and leaves the TTL to the old keys
	text := fmt.Sprintf(`
server: {address: 127.0.0.1, port: 8080, %s}
buckets:
  - name: b
    path_prefix: /b
    s3: {bucket: b, region: eu-1, endpoint: "%s", access_key: AK, secret_key: SK, %s}
    %s
cache: {disk: {cache_dir: %q, max_disk_cache_size_mb: 600}, %s}
admin: {token: %s} # makes it a file of Rookery
%s
`, o.server, c.S3.URL, o.s3, o.bucket, c.Dirs[0], o.cache, token, o.rest)
	c.change = func(cfg *config.Config, _ *run.Options) { *cfg = *inproc.Config(t, text) }
	c.startAll()
	return c
}

// from requests a path from another loopback address, and returns the status.
func (c *testCluster) from(address, path string) int {
	c.T.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	client := &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
	return web.Do(c.T, client.Do, http.MethodGet, "http://"+c.Address(0)+path).Status
}

// get reads a key and returns the status.
func (c *testCluster) get(key string) int {
	c.T.Helper()
	return c.do(0, http.MethodGet, c.target(0, key), nil).Status
}

// TestOldKeysForClients checks the effect of Yatagarasu's keys for clients' requests.
func TestOldKeysForClients(t *testing.T) {
	for _, one := range []struct {
		key  string
		file old
		show func(t *testing.T, c *testCluster)
	}{
		{
			"server.rate_limit.global",
			old{server: "rate_limit: {enabled: true, global: {requests_per_second: 3}}"},
			func(t *testing.T, c *testCluster) {
				for n := range 200 { // each from another address; at some point there are more than three in a second
					if c.from(fmt.Sprintf("127.0.1.%d", n+1), "/b/o") == http.StatusTooManyRequests {
						return
					}
				}
				t.Error("no limit")
			},
		},
		{
			"server.rate_limit.per_ip",
			old{server: "rate_limit: {enabled: true, per_ip: {requests_per_second: 3}}"},
			func(t *testing.T, c *testCluster) {
				limited := false
				for n := range 200 {
					if status := c.from(fmt.Sprintf("127.0.1.%d", n+1), "/b/o"); status != http.StatusOK {
						t.Fatalf("the first request of an address: %d", status)
					}
					limited = limited || c.from("127.0.0.1", "/b/o") == http.StatusTooManyRequests
				}
				if !limited {
					t.Error("no limit")
				}
			},
		},
		{
			"server.security_limits",
			old{server: "security_limits: {max_body_size: 10, max_header_size: 2048, max_uri_length: 300}"},
			func(t *testing.T, c *testCluster) {
				long := func(n int) string { return strings.Repeat("x", n) }
				for _, r := range []struct {
					query, header, length string
					status                int
				}{
					{long(100), long(100), "", 200},
					{long(300), "", "", 414},
					{"", long(2048), "", 431},
					{"", "", "10", 400},
					{"", "", "11", 413},
				} {
					raw := fmt.Sprintf("GET /b/o?%s HTTP/1.1\r\nHost: h\r\nX-Long: %s\r\n", r.query, r.header)
					if r.length != "" {
						raw += "Content-Length: " + r.length + "\r\n"
					}
					if got := c.raw(raw + "\r\n"); !strings.HasPrefix(got, fmt.Sprintf("HTTP/1.1 %d ", r.status)) {
						t.Errorf("%+v: %.60s", r, got)
					}
				}
			},
		},
		{
			"buckets[].ip_filter",
			old{server: "trusted_proxies: []", bucket: "ip_filter: {allowlist: [127.0.0.0/24], blocklist: [127.0.0.66]}"},
			func(t *testing.T, c *testCluster) {
				for address, status := range map[string]int{"127.0.0.1": 200, "127.0.0.66": 403, "127.0.1.1": 403} {
					if got := c.from(address, "/b/o"); got != status {
						t.Errorf("from %s: %d, want %d", address, got, status)
					}
				}
			},
		},
		{"buckets[].cache.ttl_seconds", old{bucket: "cache: {ttl_seconds: 0}", cache: "memory: {default_ttl_seconds: 60}"}, isStale(true)},
		{"cache.memory.default_ttl_seconds", old{cache: "memory: {default_ttl_seconds: 0}"}, isStale(true)},
		{"neither", old{}, isStale(false)},
		{
			"observability",
			old{rest: "observability: {request_logging: {enabled: false}, slow_query: {threshold_ms: 1}}"},
			func(t *testing.T, c *testCluster) {
				gate := c.S3.Hold(bucket, "slow", s3test.BeforeHeaders)
				slow := c.put("slow", 1000, s3test.Meta{})
				timer := time.AfterFunc(50*time.Millisecond, gate.Open)
				defer timer.Stop()
				c.read(0, slow)
				testkit.Until(t, "the slow request is logged",
					func() bool { return len(c.logged(0, "slow request", map[string]any{"key": "slow"})) == 1 })
				if lines := c.logged(0, "request", nil); len(lines) > 0 {
					t.Errorf("the access log is off: %v", lines)
				}
			},
		},
	} {
		t.Run(one.key, func(t *testing.T) {
			c := startOldFile(t, one.file)
			c.put("o", 1000, s3test.Meta{})
			one.show(t, c)
		})
	}
}

// isStale reads an object twice, and checks whether the second answer is stale.
func isStale(stale bool) func(*testing.T, *testCluster) {
	return func(t *testing.T, c *testCluster) {
		c.get("o")
		c.awaitFetches()
		response := c.do(0, http.MethodGet, c.target(0, "o"), nil)
		if got := response.Header.Get("X-Cache"); (got != "HIT") != stale {
			t.Errorf("the second read is a %s", got)
		}
	}
}

// raw sends text and returns the first data that comes back.
func (c *testCluster) raw(text string) string {
	c.T.Helper()
	conn, err := net.Dial("tcp", c.Address(0))
	testkit.Must(c.T, err)
	defer conn.Close()
	if _, err := conn.Write([]byte(text)); err != nil {
		c.T.Fatal(err)
	}
	answer := make([]byte, 1000)
	n, err := conn.Read(answer)
	testkit.Must(c.T, err)
	return string(answer[:n])
}

// TestOldKeysForS3 checks the effect of Yatagarasu's keys for requests to S3.
func TestOldKeysForS3(t *testing.T) {
	testkit.Slow(t)
	once := "retry: {max_attempts: 1}, "
	fails := &s3test.Stub{Status: 500, Code: "InternalError"}
	for _, one := range []struct {
		key  string
		file old
		show func(t *testing.T, c *testCluster)
	}{
		{"region, access_key, secret_key", old{}, func(t *testing.T, c *testCluster) {
			c.get("o")
			signedBy(t, c.S3, "b", "AK", "SK", "eu-1")
		}},
		{"timeout", old{s3: once + "timeout: 1"}, func(t *testing.T, c *testCluster) {
			c.S3.Everything(&s3test.Stub{Silent: true})
			start := time.Now()
			status, took := c.get("o"), time.Since(start)
			if status != http.StatusGatewayTimeout || took < time.Second || took >= s3client.DefaultTimeout {
				t.Errorf("S3 is silent: %d after %v", status, took)
			}
		}},
		{"connection_pool_size", old{s3: "connection_pool_size: 1"}, func(t *testing.T, c *testCluster) {
			gate := c.S3.Hold(bucket, "o", s3test.BeforeHeaders)
			defer gate.Open()
			all := make(chan int, 2)
			go func() { all <- c.get("o") }()
			<-gate.Reached()
			go func() { all <- c.get("absent") }()
			testkit.Until(t, "both wait", func() bool { return c.metrics(0)["rookery_waiting_reads"] == 2 })
			if n := len(c.S3.Requests()); n != 1 {
				t.Errorf("%d requests at once", n)
			}
			gate.Open()
			if <-all+<-all != 200+404 {
				t.Error("one of the requests failed")
			}
		}},
		{"retry", old{s3: "retry: {max_attempts: 4, initial_backoff_ms: 1, max_backoff_ms: 2}"}, func(t *testing.T, c *testCluster) {
			c.S3.Everything(fails)
			c.get("o")
			if n := c.S3.Count(http.MethodGet, bucket, "o"); n != 4 {
				t.Errorf("%d attempts, want 4", n)
			}
		}},
		{
			"circuit_breaker", old{
				s3: once + "circuit_breaker: {failure_threshold: 2, timeout_seconds: 1, half_open_max_requests: 1, success_threshold: 1}",
			}, func(t *testing.T, c *testCluster) {
				c.S3.Everything(fails)
				c.get("o")
				c.get("another") // failures of a single key do not open the breaker
				opened := time.Now()
				c.get("o")
				if n := c.S3.Count(http.MethodGet, bucket, ""); n != 2 && time.Since(opened) < time.Second {
					t.Errorf("S3 received %d requests, the last one while its breaker was open", n)
				}
				c.S3.Everything(nil)
				testkit.Until(t, "S3 is asked again", func() bool { return c.get("o") == http.StatusOK })
			},
		},
		{"rate_limit", old{s3: "rate_limit: {requests_per_second: 2}"}, func(t *testing.T, c *testCluster) {
			start := time.Now()
			for n := range 5 {
				c.get(fmt.Sprint("absent", n))
			}
			if took := time.Since(start); took < time.Second {
				t.Errorf("5 requests in %v", took)
			}
		}},
	} {
		t.Run(one.key, func(t *testing.T) {
			c := startOldFile(t, one.file)
			c.put("o", 1000, s3test.Meta{})
			one.show(t, c)
		})
	}
}

// signedBy checks that S3 received a request for a bucket with these credentials.
func signedBy(t *testing.T, s3 *s3test.Server, bucket, access, secret, region string) {
	t.Helper()
	scheme, err := sigv4.New([]sigv4.Key{{AccessKey: access, Secret: secret}}, nil)
	testkit.Must(t, err)
	all := s3.Requests()
	if len(all) == 0 {
		t.Fatal("S3 received no request")
	}
	r := all[len(all)-1]
	who, err := scheme.Identify(context.Background(), &auth.Request{Method: r.Method, Target: r.Target, Host: r.Host, Header: r.Header})
	if err != nil || who == nil || r.Bucket != bucket || !strings.Contains(r.Header.Get("Authorization"), "/"+region+"/s3/aws4_request") {
		t.Errorf("%v, %v: %s %s by %s", who, err, r.Method, r.Target, r.Header.Get("Authorization"))
	}
}

// TestOldReplicas checks that the replicas are used in the order of their priorities, each with
// its own bucket, region and credentials.
func TestOldReplicas(t *testing.T) {
	second, third := s3test.Start(t), s3test.Start(t)
	replica := `{name: %s, bucket: b-%[1]s, region: eu-%[1]s, access_key: AK-%[1]s, ` +
		`secret_key: SK-%[1]s, endpoint: "%s", priority: %d, timeout: 5}`
	c := startOldFile(t, old{
		s3: "retry: {max_attempts: 1}, replicas: [" + fmt.Sprintf(replica, "third", third.URL, 9) +
			", " + fmt.Sprintf(replica, "second", second.URL, 2) + "]",
	})
	c.S3.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
	if status := c.get("o"); status != http.StatusNotFound {
		t.Errorf("an object that no replica has: %d", status)
	}
	signedBy(t, second, "b-second", "AK-second", "SK-second", "eu-second")
	if n := len(third.Requests()); n != 0 {
		t.Errorf("the third replica received %d requests", n)
	}
	second.Everything(&s3test.Stub{Status: 500, Code: "InternalError"})
	c.get("another")
	signedBy(t, third, "b-third", "AK-third", "SK-third", "eu-third")
}

// TestOldSizesOfTheCache checks that the sizes and the directory of the cache are applied.
func TestOldSizesOfTheCache(t *testing.T) {
	hot := func(megabytes int) int64 {
		c := startOldFile(t, old{cache: fmt.Sprintf("memory: {max_cache_size_mb: %d}", megabytes)})
		c.read(0, c.put("o", 1000, s3test.Meta{}))
		var stats admin.Stats
		c.operators(0, "/admin/cache/stats", &stats)
		if stats.Disk.CapacityBytes != 600*mib {
			t.Errorf("the disk's capacity is %d", stats.Disk.CapacityBytes)
		}
		if files, err := os.ReadDir(filepath.Join(c.Dirs[0], "cache")); err != nil || len(files) == 0 {
			t.Errorf("%v, %v", files, err)
		}
		return stats.Hot.CapacityBytes
	}
	if small, large := hot(100), hot(1000); small > 100*mib || small < 30*mib || large < 8*small {
		t.Errorf("the hot set has %d and %d bytes", small, large)
	}
}

// TestOldBoundOfRequests checks that requests beyond the configured limit are refused at once.
func TestOldBoundOfRequests(t *testing.T) {
	c := startOldFile(t, old{server: "max_concurrent_requests: 1"})
	o := c.put("o", 1000, s3test.Meta{})
	gate := c.S3.Hold(bucket, o.Key, s3test.BeforeHeaders)
	defer gate.Open()
	first := make(chan int)
	go func() { first <- c.get(o.Key) }()
	<-gate.Reached()
	c.checkRefused("another")
	gate.Open()
	if status := <-first; status != http.StatusOK {
		t.Errorf("the first: %d", status)
	}
}
