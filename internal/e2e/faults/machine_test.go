package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"rookery/admin"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/readers"
	"rookery/internal/testkit/web"
)

const (
	token      = "operators-token"
	publicPort = 8080
	adminPort  = 9080
	diskBytes  = 1 << 30 // of all disks of a node
)

// faultBuckets are the buckets of TestFaults and TestPurge.
var faultBuckets = `
  - {name: still, s3: {bucket: still, endpoint: %[1]q, anonymous: true}, auth: {enabled: false}}
  - name: changing
    s3: {bucket: changing, endpoint: %[1]q, anonymous: true}
    auth: {enabled: false}
    cache: {ttl: 0s}
  - name: purged
    s3: {bucket: purged, endpoint: %[1]q, anonymous: true, circuit_breaker: {timeout_seconds: 1}}
    auth: {enabled: false}
    cache: {freshness: {default: 24h, negative: 1h}}
  - name: written
    writes: true
    s3: {bucket: purged, endpoint: %[1]q, anonymous: true, circuit_breaker: {timeout_seconds: 1}}
    auth: ` + writerAuth + `
    cache: {on_write: true}
  - name: confirmed
    s3:
      {bucket: purged, endpoint: %[1]q, anonymous: true, circuit_breaker: {timeout_seconds: 1},
       replicas: [{name: lagging, bucket: purged, endpoint: %[2]q, anonymous: true}]}
    auth: ` + readers.Auth(writerSigner) + `
    cache: {ttl: 0s, freshness: {stale_if_error: 0s}}
`

// machine is one node: a namespace, a disk, and at most one running process.
type machine struct {
	index                   int
	name, space, address    string
	program, file, logFile  string
	process                 *nodes.Child // nil if it has never run
	lives                   int          // the number of processes started so far
	alive                   atomic.Int64 // the number of the current or last process
	pid                     atomic.Int64 // of that process
	volumes                 []*volume    // the data directory is the first; nil without options.volumes
	operators               *http.Client
	publicURL, operatorsURL string
}

// newMachine writes a node's configuration.
func newMachine(c *cluster, index int) (*machine, error) {
	m := &machine{
		index: index, name: nodeName(index), space: c.network.space(index), address: c.network.address(index),
		program: c.program, operators: &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}},
	}
	m.file, m.logFile = filepath.Join(c.dir, m.name+".yaml"), filepath.Join(c.dir, m.name+".log")
	m.publicURL = fmt.Sprintf("http://%s:%d", m.address, publicPort)
	m.operatorsURL = fmt.Sprintf("http://%s:%d", m.address, adminPort)
	var join []string
	for i := range maxNodes {
		if i != index {
			join = append(join, c.network.address(i)+":7946")
		}
	}
	return m, os.WriteFile(m.file, fmt.Appendf(nil, `
node: {name: %s, data_dir: %q}
server: {address: %[6]s, port: %[3]d, drain: 2s}
admin: {address: %[6]s, port: %[4]d, token: %[5]s}
cluster: {bind: "%[6]s:7946", peer_bind: "%[6]s:7947", join: [%[7]s], gossip_key: %[8]q, expect: %[9]d, lease: %[11]s%[13]s}
cache: {memory: 128MiB, freshness: {default: 1h}, %[12]s}
log: {access: false}
buckets:
%[10]s`, m.name, filepath.Join(c.dir, m.name), publicPort, adminPort, token, m.address,
		strings.Join(join, ", "), c.gossipKey, members, fmt.Sprintf(c.buckets, c.s3.URL, c.replica.URL), c.lease,
		c.diskKeys(m.name), hopKeys[os.Getenv("ROOKERY_FAULTS_HOP")]), 0o600)
}

// hopKeys are the keys of the cluster section for each way of sending objects between nodes.
var hopKeys = map[string]string{
	"": "", "encrypted": "", "clear": ", peer_encryption: none", "unchecked": ", peer_encryption: none, peer_checksums: false",
}

// start runs the node on its disk. The node dies with the test process, however that ends.
func (m *machine) start() error {
	args := []string{m.program, "serve", "--config", m.file}
	if m.space != "" {
		args = append([]string{"ip", "netns", "exec", m.space}, args...) // ip execs the program without forking
	}
	process, err := nodes.Launch(exec.Command(args[0], args[1:]...), m.logFile)
	if err != nil {
		return err
	}
	m.process = process
	m.pid.Store(int64(process.Cmd.Process.Pid))
	m.lives++
	m.alive.Store(int64(m.lives))
	return nil
}

// life names the process that runs, or the last one that did.
func (m *machine) life() string { return fmt.Sprintf("%s life %d", m.name, m.alive.Load()) }

func (m *machine) signal(s syscall.Signal) error { return m.process.Signal(s) }

func (m *machine) running() bool { return m.process != nil && m.process.Running() }

// kill ends the node at once, even if it is paused, and waits until it has exited.
func (m *machine) kill() {
	if m.running() {
		_ = m.process.Kill() // it may have ended by itself
	}
}

// terminate asks the node to stop cleanly.
func (m *machine) terminate(ctx context.Context) error {
	if err := m.process.Terminate(ctx); err != nil {
		return fmt.Errorf("%s: %w, see %s", m.name, err, m.logFile)
	}
	return nil
}

// ready polls the node as a load balancer does.
func (m *machine) ready(ctx context.Context) bool {
	return m.get(ctx, m.publicURL+"/ready").Status == http.StatusOK
}

// cluster returns the node's view of the cluster, which is empty if the node does not answer.
func (m *machine) cluster(ctx context.Context) (seen admin.Cluster) {
	if got := m.get(ctx, m.operatorsURL+"/admin/cluster"); got.Err != nil || json.Unmarshal(got.Body, &seen) != nil {
		return admin.Cluster{}
	}
	return seen
}

// leads reports whether the node sees itself as the council's leader.
func (m *machine) leads(ctx context.Context) bool {
	return m.cluster(ctx).Council.Leader == m.name
}

// sees counts the members that the node sees ready.
func (m *machine) sees(ctx context.Context) int {
	count := 0
	for _, member := range m.cluster(ctx).Members {
		if member.State == "ready" {
			count++
		}
	}
	return count
}

func (m *machine) get(ctx context.Context, url string) web.Response {
	return web.Try(ctx, m.operators.Do, http.MethodGet, url, web.Bearer(token))
}
