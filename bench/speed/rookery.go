//go:build linux

package speed

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"rookery/internal/testkit/ports"
)

// memoryMiB and diskMiB are cache.memory and cache.disk of a node.
const (
	memoryMiB = 512
	diskMiB   = 4 << 10
)

// node is a single Rookery node, which can be restarted with its cache.
type node struct {
	*server
	program, config string
}

// startRookery starts a single node.
func startRookery(ctx context.Context, shared *setup) (*server, error) {
	n, err := newNode(shared)
	if err != nil {
		return nil, err
	}
	return n.server, n.run(ctx, shared)
}

func newNode(shared *setup) (*node, error) {
	program, err := filepath.Abs(shared.binary)
	if err != nil {
		return nil, err
	}
	s, dir, err := shared.newServer("rookery")
	if err != nil {
		return nil, err
	}
	admin, err := ports.TakeAddress()
	if err != nil {
		return nil, err
	}
	s.admin = admin
	n := &node{server: s, program: program, config: filepath.Join(dir, "rookery.yaml")}
	return n, os.WriteFile(n.config, []byte(rookeryConfig(shared, dir, s.address, admin)), 0o600)
}

func (n *node) run(ctx context.Context, shared *setup) error {
	return n.start(ctx, shared, n.dir, exec.Command(n.program, "serve", "--config", n.config))
}

// nodeTLS returns the keys for TLS in a node's server section, after a comma; "" without TLS.
func (s *setup) nodeTLS() string {
	if s.keys == nil {
		return ""
	}
	return fmt.Sprintf(`, tls: {cert: %q, key: %q, min_version: "1.3"}`, s.keys.cert, s.keys.key)
}

func rookeryConfig(shared *setup, dir, address, admin string) string {
	port := func(address string) string {
		_, port, _ := net.SplitHostPort(address) // a listener's address
		return port
	}
	level := "warn"
	if shared.logs {
		level = "info" // for the access log
	}
	hooks := ""
	if shared.hooks != "" {
		hooks = "\n    hooks: " + shared.hooks
	}
	lifetime := ", freshness: {default: 1h}"
	if shared.noLifetime {
		lifetime = ""
	}
	return fmt.Sprintf(`
node: {name: bench, data_dir: %[1]q}
server: {address: 127.0.0.1, port: %[2]s, drain: 0s, timeouts: {idle: 1h}%[3]s}
admin: {address: 127.0.0.1, port: %[4]s, token: bench}
cache: {memory: %[5]dMiB, disk: %[6]dMiB%[14]s}
log: {access: %[7]t, level: %[10]s}
buckets:
  - name: %[8]s
    path_prefix: /%[8]s%[13]s
    s3: {bucket: %[8]s, region: us-east-1, endpoint: "http://%[9]s", anonymous: true, path_style: true}
  - name: signed
    path_prefix: /%[8]s/signed
    s3: {bucket: %[8]s, prefix: signed/, region: us-east-1, endpoint: "http://%[9]s", anonymous: true, path_style: true}
    auth: {enabled: true, jwt: {enabled: false}, sigv4: {keys: [{access_key: %[11]s, secret_key: %[12]s}]}}
  - name: keyed
    path_prefix: /%[8]s/2k/keyed
    auth: {enabled: false}
    s3:
      {bucket: %[8]s, prefix: 2k/keyed/, region: us-east-1, endpoint: "http://%[9]s", path_style: true,
       access_key: %[11]s, secret_key: %[12]s}
`, filepath.Join(dir, "data"), port(address), shared.nodeTLS(), port(admin),
		cmp.Or(shared.memoryMiB, memoryMiB), cmp.Or(shared.diskMiB, diskMiB), shared.logs, bucket,
		shared.origin.Address, level, accessKey, secretKey, hooks, lifetime) + shared.more
}
