//go:build linux

package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"rookery/internal/testkit/nodes"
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

// startRookery starts a single node, or the cluster that shared.nodes asks for.
func startRookery(ctx context.Context, shared *setup) (*server, error) {
	if shared.nodes > 0 {
		return startCluster(ctx, shared)
	}
	n, err := newNode(shared)
	if err != nil {
		return nil, err
	}
	return n.server, n.run(ctx, shared)
}

// startCluster returns a cluster as one server. The clients connect to its first node, and the CPU time of all nodes
// counts.
func startCluster(ctx context.Context, shared *setup) (*server, error) {
	var started []*nodes.Process
	err := shared.cores.onServerCore(func() (err error) {
		started, err = nodes.Start(ctx, nodes.Options{
			Program: shared.binary, Nodes: shared.nodes, Dir: shared.dir, MemoryMiB: memoryMiB, DiskMiB: diskMiB,
			NoTTL: true, Cache: "freshness: " + shared.freshness(), Buckets: rookeryBuckets(shared),
		})
		return err
	})
	if err != nil {
		return nil, errors.Join(err, nodes.Stop(started))
	}
	s := serverOf(started[0])
	s.name, s.stops = "rookery", []func() error{func() error { return nodes.Stop(started) }}
	for _, n := range started[1:] {
		s.pids = append(s.pids, n.Pid())
	}
	return s, nil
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

// withoutTTL makes a node revalidate each read. Release 0.10.0 lacks the key ttl, and needs all of these keys for that.
const withoutTTL = "{negative: 0s, stale_if_error: 0s, max: {fresh: 0s, stale_while_revalidate: 0s}}"

// freshness returns the value of a node's cache.freshness.
func (s *setup) freshness() string {
	if s.noTTL {
		return withoutTTL
	}
	return "{default: 1h}"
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
	return fmt.Sprintf(`
node: {name: bench, data_dir: %q}
server: {address: 127.0.0.1, port: %s, drain: 0s, timeouts: {idle: 1h}%s}
admin: {address: 127.0.0.1, port: %s, token: bench}
cache: {memory: %dMiB, disk: %dMiB, freshness: %s}
log: {access: %t, level: %s}
buckets:`, filepath.Join(dir, "data"), port(address), shared.nodeTLS(), port(admin),
		cmp.Or(shared.memoryMiB, memoryMiB), cmp.Or(shared.diskMiB, diskMiB), shared.freshness(), shared.logs, level,
	) + rookeryBuckets(shared)
}

// rookeryBuckets returns the end of a node's configuration, from the first bucket on.
func rookeryBuckets(shared *setup) string {
	hooks := ""
	if shared.hooks != "" {
		hooks = "\n    hooks: " + shared.hooks
	}
	return fmt.Sprintf(`
  - name: %[1]s
    path_prefix: /%[1]s%[5]s
    s3: {bucket: %[1]s, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth: {enabled: false}
  - name: signed
    path_prefix: /%[1]s/signed
    s3: {bucket: %[1]s, prefix: signed/, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth: {enabled: true, jwt: {enabled: false}, sigv4: {keys: [{access_key: %[3]s, secret_key: %[4]s}]}}
  - name: keyed
    path_prefix: /%[1]s/2k/keyed
    auth: {enabled: false}
    s3:
      {bucket: %[1]s, prefix: 2k/keyed/, region: us-east-1, endpoint: "http://%[2]s", path_style: true,
       access_key: %[3]s, secret_key: %[4]s}
`, bucket, shared.originAddress(), accessKey, secretKey, hooks) + shared.more
}
