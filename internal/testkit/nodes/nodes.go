// Package nodes starts nodes as processes on loopback, for tests and benchmarks. It starts and stops a cluster, serves
// its origin, and reads the nodes' CPU time, memory and metrics. A test starts nodes with Run, or with Custom if it
// must write their whole configuration, and other servers with Background. Package inproc starts nodes in the test's
// own process.
package nodes

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

const (
	readyWithin = 30 * time.Second
	endWithin   = 10 * time.Second
)

// Options configure a cluster.
type Options struct {
	Program   string // the rookery binary
	Nodes     int
	Dir       string // for configurations and caches
	OriginURL string
	Bucket    string // at the origin and at the nodes
	MemoryMiB int64  // cache.memory of each node
	DiskMiB   int64  // cache.disk of each node
	AccessLog bool   // write a line of JSON for each request
	Logs      bool   // print the nodes' logs instead of writing them to NAME.log in Dir
	// Buckets, if not "", replaces Bucket with a list of buckets in YAML.
	Buckets string
	// Server, if not nil, returns more keys for a node's server section, as YAML that begins with
	// a comma.
	Server func(node int) string
	// Admin has more keys for the admin section, as YAML that begins with a comma.
	Admin string
	// Cluster, if not "", has more keys for the cluster section, as YAML.
	Cluster string
	// Cache, if not "", has more keys for the cache section, as YAML.
	Cache string
	// NoTTL leaves out cache.freshness.default, so that each read is revalidated. A bucket that browsers may read
	// must then state its own freshness. By default the TTL is an hour, because most tests are about hits.
	NoTTL bool
	// Weightless is the number of nodes, counted from the last one, with `weight: 0` and `voter: false`.
	Weightless int
	// Hosts, if not nil, has a host for each node. By default all nodes use this program's loopback.
	Hosts []Host
}

// Host is a network namespace for one node, which needs root and nsenter. The node listens for clients on the loopback
// of that namespace.
type Host struct {
	Namespace string // the path of the namespace's file
	IP        string // where operators and other nodes reach the node
}

// host returns the host of a node; the zero value means this program's loopback.
func (o Options) host(node int) Host {
	if o.Hosts == nil {
		return Host{}
	}
	return o.Hosts[node]
}

// Process is a node in a process of its own.
type Process struct {
	*Child       // the current or last process; nil before the first Exec
	Name         string
	Client       string // address for clients
	Admin        string // address for operators
	index        int
	ip           string // of all listeners except the one for clients
	gossip, peer string
	options      Options
	program      string
	log          string // the log's file; "" with Options.Logs
}

// Pid returns the process ID.
func (n *Process) Pid() int { return n.Cmd.Process.Pid }

// ClusterPorts returns the ports on which the node listens for other nodes.
func (n *Process) ClusterPorts() (gossip, peer string) { return port(n.gossip), port(n.peer) }

// Start starts the cluster and waits until each node is ready. The caller stops the returned nodes,
// also after an error.
func Start(ctx context.Context, o Options) ([]*Process, error) {
	program, err := filepath.Abs(o.Program)
	if err != nil {
		return nil, err
	}
	planned := make([]*Process, o.Nodes)
	for i := range planned {
		if planned[i], err = newNode(i, o.host(i)); err != nil {
			return nil, err
		}
	}
	key := make([]byte, 32)
	rand.Read(key)
	var started []*Process
	for i, n := range planned {
		text := n.config(o)
		if o.Nodes > 1 {
			seeds := planned[:1]
			if i == 0 {
				seeds = planned[:2] // after a restart with an empty disk, the first node must find the others too
			}
			text += n.clusterConfig(o, seeds, base64.StdEncoding.EncodeToString(key))
		}
		n.options, n.program = o, program
		if err := os.WriteFile(n.ConfigFile(), []byte(text), 0o600); err != nil {
			return started, err
		}
		if err := n.start(); err != nil {
			return started, fmt.Errorf("start %s: %w", program, err)
		}
		started = planned[:i+1]
	}
	for _, n := range started {
		if err := n.awaitReady(ctx); err != nil {
			return started, fmt.Errorf("%s: %w", n.Name, err)
		}
	}
	return started, nil
}

// Run starts a cluster for a test, and ends the test if that fails. By default the nodes have a temporary folder,
// 128 MiB of memory and 1 GiB of disk. When the test ends, the nodes must stop without an error, unless the test has
// left one of them killed: then the others are killed too. A failed test shows the ends of their logs.
func Run(t testing.TB, o Options) []*Process {
	t.Helper()
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	o.MemoryMiB, o.DiskMiB = cmp.Or(o.MemoryMiB, 128), cmp.Or(o.DiskMiB, 1024)
	started, err := Start(t.Context(), o)
	t.Cleanup(func() {
		if err := stopOrKill(started); err != nil {
			t.Error(err)
		}
		for _, n := range started {
			ShowIfFailed(t, n.log)
		}
	})
	testkit.Must(t, err)
	return started
}

// Custom returns a node whose command and whole configuration come from the test. client and admin are the addresses
// in that configuration. The test starts the node with Exec, and cannot use Restart, ReloadBuckets or ConfigFile. When
// the test ends, the node is killed, and a failed test shows the end of its log.
func Custom(t testing.TB, name, client, admin string) *Process {
	n := &Process{Name: name, Client: client, Admin: admin, log: filepath.Join(t.TempDir(), name+".log")}
	t.Cleanup(func() {
		if n.Child != nil {
			_ = n.Kill() // fails if the process has ended already
		}
		ShowIfFailed(t, n.log)
	})
	return n
}

// newNode plans a node on free ports.
func newNode(i int, host Host) (*Process, error) {
	n := &Process{Name: fmt.Sprintf("rook-%d", i), index: i, ip: cmp.Or(host.IP, "127.0.0.1")}
	for _, address := range []*string{&n.Client, &n.Admin, &n.gossip, &n.peer} {
		var err error
		if *address, err = ports.TakeAddress(); err != nil {
			return nil, err
		}
	}
	for _, address := range []*string{&n.Admin, &n.gossip, &n.peer} {
		*address = net.JoinHostPort(n.ip, port(*address))
	}
	return n, nil
}

func port(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

func (n *Process) config(o Options) string {
	server := ""
	if o.Server != nil {
		server = o.Server(n.index)
	}
	if o.Buckets == "" {
		o.Buckets = fmt.Sprintf(`
  - name: %[1]s
    path_prefix: /%[1]s
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %[2]q, anonymous: true, path_style: true}
    auth: {enabled: false}
`, o.Bucket, o.OriginURL)
	}
	if !o.NoTTL {
		o.Cache = "freshness: {default: 1h}, " + o.Cache
	}
	log := "access: false, level: warn"
	if o.AccessLog {
		log = "access: true, format: json"
	}
	return fmt.Sprintf(`
node: {name: %s, data_dir: %q}
server: {address: 127.0.0.1, port: %s, drain: 0s%s}
admin: {address: %s, port: %s, token: `+AdminToken+`%s}
cache: {memory: %dMiB, disk: %dMiB, %s}
log: {%s}
buckets:
%s`, n.Name, filepath.Join(o.Dir, n.Name), port(n.Client), server, n.ip, port(n.Admin), o.Admin,
		o.MemoryMiB, o.DiskMiB, o.Cache, log, o.Buckets)
}

func (n *Process) clusterConfig(o Options, seeds []*Process, key string) string {
	var join []string
	for _, seed := range seeds {
		join = append(join, strconv.Quote(seed.gossip))
	}
	owners, keys := o.Nodes-o.Weightless, o.Cluster
	if n.index >= owners {
		keys = "weight: 0, voter: false, " + keys
	}
	return fmt.Sprintf("cluster: {bind: %q, peer_bind: %q, join: [%s], gossip_key: %q, expect: %d, %s}\n",
		n.gossip, n.peer, strings.Join(join, ", "), key, owners, keys)
}

// ConfigFile returns the path of the node's configuration.
func (n *Process) ConfigFile() string { return filepath.Join(n.options.Dir, n.Name+".yaml") }
