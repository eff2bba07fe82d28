//go:build linux

package speed

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// startNginx starts nginx as a caching proxy, with one worker for each core that it has.
func startNginx(ctx context.Context, shared *setup) (*server, error) {
	s, dir, err := shared.newServer("nginx")
	if err != nil {
		return nil, err
	}
	return s, s.runNginx(ctx, shared, nginxConfig(shared, dir, s.address))
}

// runNginx starts the server as an nginx with this configuration.
func (s *server) runNginx(ctx context.Context, shared *setup, config string) error {
	file := filepath.Join(s.dir, "nginx.conf")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return err
	}
	command := exec.Command("nginx", "-p", s.dir, "-e", filepath.Join(s.dir, "error.log"), "-c", file)
	return s.start(ctx, shared, s.dir, command)
}

// nginxAccessLog returns the value of access_log for an nginx in dir.
func (s *setup) nginxAccessLog(dir string) string {
	if !s.logs {
		return "off"
	}
	return filepath.Join(dir, "access.log")
}

// nginxConfig returns a configuration with sendfile, as in Debian, that keeps connections open during the whole
// bench. It does not enable tcp_nopush. With that, nginx would wait 40 ms for an acknowledgement in each answer
// of 64 KiB, which is the size of a segment on loopback. The cache loader, which runs a minute after the start,
// makes no pauses, so that it disturbs one round at most.
func nginxConfig(shared *setup, dir, address string) string {
	encryption, ssl := shared.nginxTLS()
	scheme, upstream := shared.nginxOrigin()
	manager := ""
	if shared.diskMiB != 0 { // by default it deletes 2,000 files a second at most, and the cache outgrows max_size
		manager = " manager_files=100000 manager_threshold=1s"
	}
	return fmt.Sprintf(`
daemon off;
user root;
worker_processes %[8]d;
pid %[1]s/nginx.pid;
events { worker_connections 8192; }
http {
	access_log %[4]s;
	sendfile on;
	keepalive_timeout 1h;
	keepalive_requests 1000000000;
	client_body_temp_path %[1]s/body;
	fastcgi_temp_path %[1]s/fastcgi;
	scgi_temp_path %[1]s/scgi;
	uwsgi_temp_path %[1]s/uwsgi;
	proxy_temp_path %[1]s/proxy;
	proxy_cache_path %[1]s/cache levels=1:2 keys_zone=bench:64m max_size=%[6]dm inactive=1d
		use_temp_path=off loader_files=1000000 loader_threshold=1m%[7]s;
	upstream origin { server %[3]s; keepalive 512; keepalive_timeout 1h; keepalive_requests 1000000000; }
	server {
		listen %[2]s;
		%[5]s
		location / {
			proxy_pass %[9]s://origin;
			proxy_ssl_protocols TLSv1.3;
			proxy_http_version 1.1;
			proxy_set_header Connection "";
			proxy_cache bench;
			proxy_cache_valid 200 404 1d;
			add_header X-Cache $upstream_cache_status;
		}
	}
}
`, dir, address+" backlog=4096"+ssl, upstream, shared.nginxAccessLog(dir), encryption,
		cmp.Or(shared.diskMiB, diskMiB), manager, max(1, shared.workers), scheme)
}

// nginxOrigin returns how and where nginx reads from the origin.
func (s *setup) nginxOrigin() (scheme, address string) {
	if s.tlsOrigin != "" {
		return "https", s.tlsOrigin
	}
	return "http", s.originAddress()
}

// nginxTLS returns the directives of a server for TLS, and what follows the address of listen. Both are "" without TLS.
func (s *setup) nginxTLS() (directives, listen string) {
	if s.keys == nil {
		return "", ""
	}
	if listen = " ssl"; slices.Contains(s.keys.client.NextProtos, "h2") {
		listen += " http2"
	}
	return fmt.Sprintf("ssl_certificate %s; ssl_certificate_key %s; "+
		"ssl_protocols TLSv1.3; ssl_conf_command Ciphersuites %s;", s.keys.cert, s.keys.key, cipher), listen
}

// startRelayingNginx starts an nginx that passes all requests on to a second one.
func startRelayingNginx(ctx context.Context, shared *setup, second string) (*server, error) {
	s, dir, err := shared.newServer("relaying-nginx")
	if err != nil {
		return nil, err
	}
	scheme := "http"
	if shared.keys != nil {
		scheme = "https"
	}
	directives, listen := shared.nginxTLS()
	config := fmt.Sprintf(relayingConfig, dir, shared.nginxAccessLog(dir), second, s.address+listen, directives, scheme)
	return s, s.runNginx(ctx, shared, config)
}

// relayingConfig relays large bodies in pieces of 256 KiB, and never through a temporary file.
const relayingConfig = `
daemon off;
user root;
worker_processes 1;
pid %[1]s/nginx.pid;
events { worker_connections 8192; }
http {
	access_log %[2]s;
	keepalive_timeout 1h;
	keepalive_requests 1000000000;
	client_body_temp_path %[1]s/body;
	fastcgi_temp_path %[1]s/fastcgi;
	scgi_temp_path %[1]s/scgi;
	uwsgi_temp_path %[1]s/uwsgi;
	proxy_temp_path %[1]s/proxy;
	proxy_http_version 1.1;
	proxy_set_header Connection "";
	proxy_buffering off;
	proxy_buffer_size 256k;
	proxy_buffers 4 256k;
	proxy_ssl_protocols TLSv1.3;
	upstream second { server %[3]s; keepalive 512; keepalive_timeout 1h; keepalive_requests 1000000000; }
	server {
		listen %[4]s;
		%[5]s
		location / { proxy_pass %[6]s://second; }
	}
}
`
