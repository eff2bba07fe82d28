package inprocess

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// frontCaches are the caches with the settings in docs/guide/proxies.md. Varnish has only its
// built-in rules.
var frontCaches = map[string]struct {
	program, file string
	arguments     []string
}{
	"nginx": {"nginx", `
daemon off; master_process off; pid DIR/nginx.pid; error_log DIR/error.log;
events { worker_connections 64; }
http {
  access_log off;
  client_body_temp_path DIR/body; proxy_temp_path DIR/proxy;
  fastcgi_temp_path DIR/fastcgi; uwsgi_temp_path DIR/uwsgi; scgi_temp_path DIR/scgi;
  proxy_cache_path DIR/cache keys_zone=objects:1m;
  server {
    listen ADDRESS;
    location / {
      proxy_pass http://NODE;
      proxy_set_header Host $http_host;
      proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
      proxy_cache objects;
      proxy_cache_bypass $http_authorization;
      proxy_no_cache $http_authorization;
    }
  }
}`, []string{"-p", "DIR", "-c", "FILE"}},
	"Varnish": {
		"varnishd", "vcl 4.1;\nbackend node { .host = \"HOST\"; .port = \"PORT\"; }\n",
		[]string{"-j", "none", "-F", "-n", "DIR/varnish", "-a", "ADDRESS", "-f", "FILE", "-s", "malloc,32m"},
	},
}

// startCache runs a cache in front of a node, and returns the cache's address.
func startCache(t *testing.T, name, node string) string {
	t.Helper()
	c, dir := frontCaches[name], t.TempDir()
	program := needFronts(t, c.program)
	address := ports.Address(t)
	file := filepath.Join(dir, "conf")
	host, port, _ := net.SplitHostPort(node)
	fill := strings.NewReplacer("DIR", dir, "FILE", file, "ADDRESS", address, "NODE", node, "HOST", host, "PORT", port)
	testkit.Must(t, os.WriteFile(file, []byte(fill.Replace(c.file)), 0o600))
	arguments := make([]string, len(c.arguments))
	for i, a := range c.arguments {
		arguments[i] = fill.Replace(a)
	}
	command := exec.Command(program, arguments...)
	testkit.Must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		_ = command.Wait() // the error is the signal
	})
	testkit.Until(t, name+" listens", func() bool {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return address
}

// TestSharedCachesInFrontKeepAccessRules checks that a cache in front stores public answers,
// and never serves an answer that the node allows only for some addresses.
func TestSharedCachesInFrontKeepAccessRules(t *testing.T) {
	for name := range frontCaches {
		t.Run(name, func(t *testing.T) {
			if _, err := os.Stat("/usr/sbin/" + frontCaches[name].program); err != nil {
				t.Skip(err)
			}
			needFronts(t, frontCaches[name].program)
			c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
				cfg.Server.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
				open := cfg.Buckets[0]
				open.Name, open.PathPrefix = "open", "/open"
				cfg.Buckets = append(cfg.Buckets, open)
				cfg.Buckets[0].IPFilter.Allow = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
			})
			o := c.put("o", 1000, s3test.Meta{Header: http.Header{"Cache-Control": {"max-age=600"}}})
			address := startCache(t, name, c.Address(0))
			get := func(path, from string) web.Response {
				u := &url.URL{Scheme: "http", Host: address, Path: path + o.Key}
				return c.do(0, http.MethodGet, u, http.Header{"X-Forwarded-For": {from}})
			}
			first, second := get("/open/", "192.0.2.1"), get("/open/", "198.51.100.1")
			id := first.Header.Get("X-Request-Id")
			if first.Status != 200 || second.Status != 200 || id != second.Header.Get("X-Request-Id") {
				t.Errorf("a public object is not cached: %d %v, %d %v", first.Status, first.Header, second.Status, second.Header)
			}
			for _, c := range []struct {
				from   string
				status int
			}{{"198.51.100.1", 403}, {"192.0.2.1", 200}, {"198.51.100.1", 403}, {"192.0.2.9", 200}} {
				if got := get("/"+bucket+"/", c.from); got.Status != c.status {
					t.Errorf("from %s: %d, want %d: %v", c.from, got.Status, c.status, got.Header)
				}
			}
		})
	}
}
