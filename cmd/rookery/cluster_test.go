package main

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/s3test"
)

// machines are three nodes, each a process with a configuration file of its own.
type machines struct {
	t      *testing.T
	s3     *s3test.Server
	client *http.Client
	nodes  []*machine

	buckets string // more buckets, as YAML
}

type machine struct {
	*child
	name, file, data     string
	host                 string // loopback address of the node
	public, admin        int    // ports
	gossip, peers        int
	publicURL, operators string
	drain                string // server.drain; "" is 0s
	disk                 string // cache.disk; "" is 1GiB
}

// newMachines starts three nodes and waits until each has all of them ready.
func newMachines(t *testing.T) *machines { return (&machines{t: t}).start() }

func (m *machines) start() *machines {
	t := m.t
	t.Helper()
	m.s3, m.client = s3test.Start(t), &http.Client{Transport: &http.Transport{DisableCompression: true}}
	t.Cleanup(m.client.CloseIdleConnections)
	ports := freePorts(t, 12)
	for i := range 3 {
		m.nodes = append(m.nodes, &machine{
			name: fmt.Sprintf("rook-%d", i), host: "127.0.0.1", data: t.TempDir(), public: ports[i],
			admin: ports[3+i], gossip: ports[6+i], peers: ports[9+i], drain: "2s",
		})
	}
	for _, n := range m.nodes {
		m.configure(n, strings.Repeat("k", 32))
		n.child = begin(t, "serve", "--config", n.file)
	}
	m.awaitReady()
	return m
}

// configure writes a node's configuration, with the gossip key of the cluster or another one.
func (m *machines) configure(n *machine, key string) {
	m.t.Helper()
	var join []string
	for _, other := range m.nodes {
		if other != n {
			join = append(join, fmt.Sprintf("%s:%d", other.host, other.gossip))
		}
	}
	n.publicURL, n.operators = fmt.Sprintf("http://%s:%d", n.host, n.public), fmt.Sprintf("http://%s:%d", n.host, n.admin)
	n.file = writeConfig(m.t, fmt.Sprintf(`
node: {name: %s, data_dir: %q}
server: {address: %[3]s, port: %[4]d, drain: %[5]s}
admin: {address: %[3]s, port: %[6]d, token: %[7]s, tokens: [{name: ci, token: of-ci, actions: [purge], buckets: [products]}]}
cluster: {bind: "%[3]s:%[8]d", peer_bind: "%[3]s:%[9]d", join: ["%[10]s"], gossip_key: "%[11]s", expect: 3, lease: 5s}
cache: {memory: 64MiB, disk: %[13]s, ttl: 1h}
buckets:
  - {name: b, s3: {bucket: b, region: eu-1, endpoint: "%[12]s", access_key: AK, secret_key: SK}, auth: {enabled: false}}
%[14]s`, n.name, n.data, n.host, n.public, cmp.Or(n.drain, "0s"), n.admin, token, n.gossip, n.peers, strings.Join(join, `", "`),
		base64.StdEncoding.EncodeToString([]byte(key)), m.s3.URL,
		cmp.Or(n.disk, "1GiB"), strings.ReplaceAll(m.buckets, "S3", m.s3.URL)))
}

// get reads JSON from a node's admin listener. It returns false if there is no answer.
func (m *machines) get(n *machine, path string, v any) bool {
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, n.operators+path, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := m.client.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(v) == nil
}

// awaitStored waits until a node has written what it has fetched. It writes behind its readers.
func (m *machines) awaitStored(n *machine) {
	testkit.Until(m.t, n.name+" has ended its fetches", func() bool {
		request, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, n.operators+"/metrics", nil)
		if err != nil {
			m.t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer "+token)
		response, err := m.client.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		return err == nil && strings.Contains(string(text), "\nrookery_flights 0\n") &&
			strings.Contains(string(text), "\nrookery_flight_bytes 0\n")
	})
}

// count returns the number of members with a state in a node's view; "" is any state.
func (m *machines) count(n *machine, state string) int {
	var seen admin.Cluster
	m.get(n, "/admin/cluster", &seen)
	count := 0
	for _, member := range seen.Members {
		if state == "" || member.State == state {
			count++
		}
	}
	return count
}

func (m *machines) awaitReady() {
	m.t.Helper()
	for _, n := range m.nodes {
		testkit.Until(m.t, n.name+" serves, with three nodes ready", func() bool {
			var r admin.Ready
			n.mustRun()
			return m.get(n, "/ready", &r) && r.Ready && m.count(n, "ready") == 3
		})
	}
}

// owner returns the node that owns a key, and the others.
func (m *machines) owner(key string) (owner *machine, others []*machine) {
	m.t.Helper()
	var ring admin.Ring
	if !m.get(m.nodes[0], "/admin/ring?key=b:"+key, &ring) {
		m.t.Fatal("no answer")
	}
	for _, n := range m.nodes {
		if n.name == ring.Owner {
			owner = n
		} else {
			others = append(others, n)
		}
	}
	return owner, others
}

// errCut means that the connection failed or broke, so the client can detect that the answer is not
// complete.
var errCut = errors.New("the connection broke")

// cuts marks the errors of a connection with errCut, but not a body that ends too early.
type cuts struct{ io.Reader }

func (c cuts) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if err != nil && err != io.EOF {
		err = fmt.Errorf("%w: %w", errCut, err)
	}
	return n, err
}

func (m *machines) open(n *machine, o pattern.Object) (*http.Response, error) {
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, n.publicURL+"/"+o.Bucket+"/"+o.Key, nil)
	if err != nil {
		return nil, err
	}
	response, err := m.client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCut, err)
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{cuts{response.Body}, response.Body}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("%s: %s", n.name, response.Status)
	}
	return response, nil
}

// read reads an object whole and checks each byte.
func (m *machines) read(n *machine, o pattern.Object) error {
	response, err := m.open(n, o)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = o.CheckReader(response.Body, 0, o.Size)
	return err
}

func (m *machines) put(key string, size int64) pattern.Object {
	o := pattern.Object{Bucket: "b", Key: key, Size: size}
	m.s3.Put(o, s3test.Meta{})
	return o
}

// readAll reads every object through every node.
func (m *machines) readAll(all []pattern.Object) {
	m.t.Helper()
	for _, n := range m.nodes {
		for _, o := range all {
			if err := m.read(n, o); err != nil {
				m.t.Errorf("%s: %v", n.name, err)
			}
		}
	}
}

// Three nodes in processes of their own form a cluster. It serves while one of them is killed. That node
// comes back with its cache, a node with another gossip key cannot join, and all nodes stop cleanly.
func TestThreeProcesses(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	m := newMachines(t)
	var kept []pattern.Object
	for _, key := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		kept = append(kept, m.put(key, 5000))
	}
	kept = append(kept, m.put("large", 2<<20))
	m.readAll(kept)
	for _, o := range kept {
		if gets := m.s3.Count(http.MethodGet, "b", o.Key); gets != 1 {
			t.Errorf("%s: S3 received %d GETs", o.Key, gets)
		}
	}
	for _, n := range m.nodes {
		m.awaitStored(n)
	}
	killed := m.killUnderLoad(kept)
	m.restart(killed)
	m.s3.Forget()
	m.readAll(kept)
	for _, r := range m.s3.Requests() {
		t.Errorf("a cached object was fetched from S3 again: %s", r)
	}
	m.refuseOtherKey()
	m.end()
}

// killUnderLoad kills a node while clients read through all three nodes. At that moment it is sending one
// object to a client and another one to another node.
func (m *machines) killUnderLoad(kept []pattern.Object) (killed *machine) {
	m.t.Helper()
	theirs, own := m.put("theirs", 4<<20), m.put("own", 24<<20)
	gate := m.s3.Hold("b", "theirs", 1<<20+100)
	killed, others := m.owner("theirs")
	through, err := m.open(others[0], theirs)
	if err != nil {
		m.t.Fatal(err)
	}
	defer through.Body.Close()
	direct, err := m.open(killed, own)
	if err != nil {
		m.t.Fatal(err)
	}
	defer direct.Body.Close()
	<-gate.Reached()

	var load sync.WaitGroup
	loaded := make(chan struct{}, 300)
	for range 3 {
		load.Go(func() {
			for range 30 {
				m.readAllWhile(killed, kept)
				loaded <- struct{}{}
			}
		})
	}
	<-loaded
	killed.signal(syscall.SIGKILL)
	<-killed.Ended
	gate.Open()
	if _, err := theirs.CheckReader(through.Body, 0, theirs.Size); err != nil {
		m.t.Errorf("an answer of another node: %v", err)
	}
	if _, err := own.CheckReader(direct.Body, 0, own.Size); !errors.Is(err, errCut) {
		m.t.Errorf("an answer of the killed node: %v", err)
	}
	load.Wait()
	return killed
}

// readAllWhile reads all objects through every node, one of which may be killed meanwhile.
func (m *machines) readAllWhile(killed *machine, all []pattern.Object) {
	for _, o := range all {
		for _, n := range m.nodes {
			err := m.read(n, o)
			if err != nil && (n != killed || !errors.Is(err, errCut)) {
				m.t.Errorf("%s, while %s is killed: %v", n.name, killed.name, err)
			}
		}
	}
}

func (m *machines) restart(n *machine) {
	m.t.Helper()
	for _, other := range m.nodes {
		if other != n {
			testkit.Until(m.t, other.name+" sees that "+n.name+" failed", func() bool { return m.count(other, "failed") == 1 })
		}
	}
	n.child = begin(m.t, "serve", "--config", n.file)
	m.awaitReady()
}

// refuseOtherKey starts a node with another gossip key, which must not join the cluster.
func (m *machines) refuseOtherKey() {
	m.t.Helper()
	ports := freePorts(m.t, 4)
	other := &machine{
		name: "rook-3", host: "127.0.0.1", data: m.t.TempDir(), public: ports[0], admin: ports[1], gossip: ports[2], peers: ports[3],
	}
	m.configure(other, strings.Repeat("x", 32))
	other.child = begin(m.t, "serve", "--config", other.file)
	testkit.Until(m.t, "the node has tried to join all of them", func() bool {
		return strings.Count(other.stderr.String(), "cannot reach a node to join") >= 3
	})
	for _, n := range append(m.nodes, other) {
		want := 3
		if n == other {
			want = 1
		}
		if got := m.count(n, ""); got != want {
			m.t.Errorf("%s sees %d members, want %d", n.name, got, want)
		}
	}
	var r admin.Ready
	if m.get(other, "/ready", &r) && r.Ready {
		m.t.Error("the node is ready without the others")
	}
	other.signal(syscall.SIGTERM)
	other.exits(exitDone)
}

// drains sends SIGTERM to a node and checks that it is not ready while it drains, but still serves. The drain
// outlasts any delay of the machine, so the node is killed afterwards.
func (m *machines) drains(n *machine) {
	m.t.Helper()
	inUse := n.file
	n.drain = "5m"
	m.configure(n, strings.Repeat("k", 32))
	testkit.Must(m.t, os.Rename(n.file, inUse))
	n.signal(syscall.SIGHUP)
	testkit.Until(m.t, "the reload", func() bool { return strings.Contains(n.stderr.String(), "server.drain") })
	n.signal(syscall.SIGTERM)
	testkit.Until(m.t, "the draining node is not ready any more",
		func() bool { return m.status(n, "/ready") == http.StatusServiceUnavailable })
	if status := m.status(n, "/b/no such object"); status != http.StatusNotFound {
		m.t.Errorf("a draining node answered %d", status)
	}
	n.signal(syscall.SIGKILL)
	<-n.Ended
}

// status sends a GET to the clients' port and returns the status; 0 if there is no answer.
func (m *machines) status(n *machine, path string) int {
	request, err := http.NewRequestWithContext(m.t.Context(), http.MethodGet, n.publicURL+(&url.URL{Path: path}).EscapedPath(), nil)
	if err != nil {
		m.t.Fatal(err)
	}
	response, err := m.client.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}

// end checks the drain of one node, and that the others exit after SIGTERM.
func (m *machines) end() {
	m.t.Helper()
	m.drains(m.nodes[0])
	m.client.CloseIdleConnections()
	for _, n := range m.nodes[1:] {
		n.signal(syscall.SIGTERM)
	}
	for _, n := range m.nodes[1:] {
		n.exits(exitDone)
	}
	for _, n := range m.nodes {
		for _, port := range []int{n.public, n.admin, n.gossip, n.peers} {
			if !ports.IsFree(port) {
				m.t.Errorf("%s has ended, but port %d is still in use", n.name, port)
			}
		}
	}
}

// listed returns the state and the address for reads of a member in a node's view.
func (m *machines) listed(n *machine, member string) string {
	var seen admin.Cluster
	m.get(n, "/admin/cluster", &seen)
	for _, one := range seen.Members {
		if one.Name == member {
			return one.State + " at " + one.PeerAddress
		}
	}
	return ""
}
