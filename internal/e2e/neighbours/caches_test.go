package neighbours

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

// cache is a shared cache in front of the node.
type cache struct {
	name, address string
	reads, hits   atomic.Int64
}

// cachePrograms store more than the manual advises: errors too, and responses to requests with cookies or
// Authorization. So only the node's headers keep clients apart.
var cachePrograms = []struct {
	name, file string
	command    []string
}{
	{"nginx", `
daemon off; master_process off; pid DIR/pid; events { worker_connections 256; }
http {
  access_log off;
  client_body_temp_path DIR/body; proxy_temp_path DIR/proxy;
  fastcgi_temp_path DIR/fastcgi; uwsgi_temp_path DIR/uwsgi; scgi_temp_path DIR/scgi;
  proxy_cache_path DIR/cache levels=2 keys_zone=objects:64m;
  upstream node { server HOST:PORT; keepalive 8; }
  server {
    listen ADDRESS;
    location / {
      proxy_pass http://node; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_set_header Host $http_host;
      proxy_cache objects; proxy_cache_valid any 1h;
    }
  }
}`, []string{"/usr/sbin/nginx", "-e", "stderr", "-p", "DIR", "-c", "FILE"}},
	{"Varnish", `vcl 4.1;
backend node { .host = "HOST"; .port = "PORT"; }
sub vcl_recv { return (hash); }
sub vcl_backend_response { set beresp.ttl = 1h; }
`, []string{ // with gzip support it would decompress by itself
		"/usr/sbin/varnishd", "-j", "none", "-F", "-n", "DIR/varnish", "-a", "ADDRESS", "-f", "FILE", "-s", "malloc,512m",
		"-p", "http_gzip_support=off", "-p", "thread_pool_min=10",
	}},
}

func startCaches(t *testing.T, node string) (all []*cache) {
	t.Helper()
	host, port, _ := net.SplitHostPort(node)
	for _, program := range cachePrograms {
		address := ports.Address(t)
		dir := t.TempDir()
		file := filepath.Join(dir, "conf")
		fill := strings.NewReplacer("DIR", dir, "FILE", file, "ADDRESS", address, "HOST", host, "PORT", port)
		testkit.Must(t, os.WriteFile(file, []byte(fill.Replace(program.file)), 0o600))
		command := exec.Command(program.command[0])
		for _, argument := range program.command[1:] {
			command.Args = append(command.Args, fill.Replace(argument))
		}
		testkit.Must(t, command.Start())
		t.Cleanup(func() {
			_ = command.Process.Signal(syscall.SIGTERM)
			_ = command.Wait() // the error is the signal
		})
		testkit.Wait{Patience: 2 * time.Minute}.Until(t, program.name+" listens", func() bool { return ports.Accepts(address) })
		all = append(all, &cache{name: program.name, address: address})
	}
	return all
}
