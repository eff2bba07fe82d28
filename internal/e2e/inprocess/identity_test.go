package inprocess

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/auth/certs"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/object/peerop"
	"rookery/internal/peer"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/ring"
)

// keyLines returns a file of gossip keys, with one letter for each key.
func keyLines(letters string) []byte {
	var text bytes.Buffer
	for i := range len(letters) {
		fmt.Fprintln(&text, base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{letters[i]}, 32)))
	}
	return text.Bytes()
}

func writeFile(t *testing.T, path string, text []byte) {
	t.Helper()
	next := path + ".next" // written completely, then renamed
	testkit.Must(t, os.WriteFile(next, text, 0o600))
	testkit.Must(t, os.Rename(next, path))
}

// identityCluster is a cluster whose nodes have keys or certificates in files, in a directory
// for each node.
type identityCluster struct {
	*testCluster
	folders map[string]string // by node name
}

func (p *identityCluster) file(i int, name string) string {
	return filepath.Join(p.folders[fmt.Sprintf("rook-%d", i)], name)
}

func newIdentityCluster(t *testing.T, files func(node string) map[string][]byte, change change) *identityCluster {
	t.Helper()
	p := &identityCluster{folders: map[string]string{}}
	for i := range 3 {
		name := fmt.Sprintf("rook-%d", i)
		p.folders[name] = t.TempDir()
		for file, text := range files(name) {
			writeFile(t, filepath.Join(p.folders[name], file), text)
		}
	}
	p.testCluster = newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		o.Loopback = true
		o.FileInterval = 20 * time.Millisecond
		dir := p.folders[cfg.Node.Name]
		if _, err := os.Stat(filepath.Join(dir, "gossip")); err == nil {
			cfg.Cluster.GossipKey, cfg.Cluster.GossipKeyFile = nil, filepath.Join(dir, "gossip")
		}
		if _, err := os.Stat(filepath.Join(dir, "tls.crt")); err == nil {
			cfg.Cluster.PeerTLS = &config.PeerTLS{
				Cert: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt"),
			}
		}
		if change != nil {
			change(cfg, o)
		}
	})
	return p
}

// figure returns the value of a metric at node i.
func (c *testCluster) figure(i int, name string) string {
	c.T.Helper()
	page := c.operators(i, "/metrics", nil).Text()
	for line := range strings.Lines(page) {
		if rest, ok := strings.CutPrefix(line, name+" "); ok {
			return strings.TrimSpace(rest)
		}
	}
	return ""
}

// load reads new objects through all nodes, so that most reads go from node to node. flow waits
// for more reads of each reader. stop ends the load and returns the numbers of reads and of failures.
func (c *testCluster) load() (flow func(), stop func() (reads, failed int64)) {
	over := make(chan struct{})
	var readers sync.WaitGroup
	var reads, failed atomic.Int64
	byReader := make([]atomic.Int64, 2*len(c.Nodes))
	for r := range byReader {
		readers.Go(func() {
			for k := 0; ; k++ {
				select {
				case <-over:
					return
				default:
				}
				o := c.put(fmt.Sprintf("load/%d/%d", r, k), 2000, s3test.Meta{})
				if _, err := c.fetch(r%len(c.Nodes), o, 0, o.Size); err != nil {
					failed.Add(1)
					c.T.Error(err)
				}
				reads.Add(1)
				byReader[r].Add(1)
			}
		})
	}
	flow = func() {
		for r := range byReader {
			enough := byReader[r].Load() + 5
			testkit.Until(c.T, "reads flow", func() bool { return byReader[r].Load() >= enough || failed.Load() > 0 })
		}
	}
	return flow, func() (int64, int64) {
		close(over)
		readers.Wait()
		return reads.Load(), failed.Load()
	}
}

// awaitFileReloads waits until each node has reloaded its files this many times.
func (c *testCluster) awaitFileReloads(files string, times int) {
	c.T.Helper()
	for i := range c.Nodes {
		testkit.Until(c.T, fmt.Sprintf("rook-%d takes change %d of %s", i, times, files), func() bool {
			return c.figure(i, fmt.Sprintf("rookery_file_reloads_total{files=%q}", files)) == fmt.Sprint(times)
		})
	}
}

// checkUndisturbed checks that no node was lost, no ring changed and nothing was fetched twice.
func (c *testCluster) checkUndisturbed(ringChanges []string) {
	c.T.Helper()
	for i := range c.Nodes {
		if got := c.figure(i, "rookery_ring_changes_total"); got != ringChanges[i] {
			c.T.Errorf("rook-%d: %s ring changes, %s before", i, got, ringChanges[i])
		}
		if lost := c.logged(i, "cluster member is failed", nil); len(lost) > 0 {
			c.T.Errorf("rook-%d: %v", i, lost)
		}
		for _, refused := range []string{
			`rookery_peer_refused_total{role="client",reason="certificate"}`, `rookery_gossip_refused_total{reason="key"}`,
		} {
			if got := c.figure(i, refused); got != "0" {
				c.T.Errorf("rook-%d: %s %s", i, refused, got)
			}
		}
	}
}

func (c *testCluster) ringChanges() (all []string) {
	for i := range c.Nodes {
		all = append(all, c.figure(i, "rookery_ring_changes_total"))
	}
	return all
}

// TestGossipKeysRotateUnderLoad rotates through three keys. Each is added, used and removed on
// all nodes.
func TestGossipKeysRotateUnderLoad(t *testing.T) {
	c := newIdentityCluster(t, func(string) map[string][]byte { return map[string][]byte{"gossip": keyLines("a")} }, nil)
	before := c.ringChanges()
	flow, stop := c.load()
	for step, keys := range []string{"ab", "ba", "b", "bc", "cb", "c"} {
		for i := range c.Nodes {
			writeFile(t, c.file(i, "gossip"), keyLines(keys))
		}
		c.awaitFileReloads("gossip_keys", step+1)
		flow()
	}
	// A malformed file is reported, and the previous keys stay in use.
	writeFile(t, c.file(0, "gossip"), []byte("not a key"))
	testkit.Until(t, "the malformed file is reported", func() bool {
		return c.figure(0, `rookery_file_reload_errors_total{files="gossip_keys"}`) == "1"
	})
	fresh := c.put("afterwards", 5_000, s3test.Meta{})
	for i := range c.Nodes {
		c.read(i, fresh)
	}
	reads, failed := stop()
	t.Logf("%d reads, %d failed", reads, failed)
	c.checkUndisturbed(before)
	logged := c.logged(0, "reloading changed files failed, the previous ones stay in use", map[string]any{"files": "gossip_keys"})
	if len(logged) != 1 || !strings.Contains(fmt.Sprint(logged), "line 1: not base64") {
		t.Errorf("the log tells %v", logged)
	}
	for _, lines := range c.Logs {
		for _, line := range jsonLines(lines) {
			if strings.Contains(fmt.Sprint(line), strings.TrimSpace(string(keyLines("a")))) {
				t.Fatalf("a key is in the log: %v", line)
			}
		}
	}
}

// TestCAsRotateUnderLoad moves a cluster with its own PKI to another CA. In between, the nodes
// trust both.
func TestCAsRotateUnderLoad(t *testing.T) {
	began := time.Now()
	first, second := newCA(t), newCA(t)
	c := newIdentityCluster(t, first.files, nil)
	before := c.ringChanges()
	flow, stop := c.load()
	both := append(append([]byte{}, first.Cert...), second.Cert...)
	steps := []func(node string) map[string][]byte{
		func(string) map[string][]byte { return map[string][]byte{"ca.crt": both} },
		func(node string) map[string][]byte {
			files := second.files(node)
			delete(files, "ca.crt")
			return files
		},
		func(string) map[string][]byte { return map[string][]byte{"ca.crt": second.Cert} },
	}
	for step, change := range steps {
		for i := range c.Nodes {
			for name, text := range change(fmt.Sprintf("rook-%d", i)) {
				writeFile(t, c.file(i, name), text)
			}
		}
		c.awaitFileReloads("peer_tls", step+1)
		flow()
	}
	fresh := c.put("afterwards", 5_000, s3test.Meta{})
	for i := range c.Nodes {
		c.read(i, fresh)
	}
	reads, failed := stop()
	t.Logf("%d reads, %d failed", reads, failed)
	c.checkUndisturbed(before)
	if left := c.metrics(0)["rookery_peer_certificate_expiry_seconds"]; left > 3600 || left < 3598-time.Since(began).Seconds() {
		t.Errorf("a certificate for one hour is valid for %v s after %v", left, time.Since(began))
	}
	// A certificate for another node is refused, and so is an expired one.
	for name, text := range second.files("rook-7") {
		writeFile(t, c.file(0, name), text)
	}
	testkit.Until(t, "the other's certificate is refused", func() bool {
		// The files are written one by one, so an attempt before this one may have failed too.
		isRefused := slices.ContainsFunc(jsonLines(c.Logs[0]),
			func(line map[string]any) bool { return strings.Contains(fmt.Sprint(line), "rook-7") })
		count := c.figure(0, `rookery_file_reload_errors_total{files="peer_tls"}`)
		return isRefused && count != "" && count != "0"
	})
	c.read(0, fresh)
	var health struct{ State string }
	if c.operators(0, "/health", &health); health.State != "degraded" {
		t.Errorf("a certificate that expires within a day: health is %q", health.State)
	}
}

// ca is a certificate authority for tests.
type ca struct {
	t *testing.T
	*certs.Issued
}

func newCA(t *testing.T) ca {
	t.Helper()
	made, err := certs.NewCA("test", time.Now(), 24*time.Hour)
	testkit.Must(t, err)
	return ca{t, made}
}

func (c ca) files(node string) map[string][]byte {
	c.t.Helper()
	n, err := certs.NewNode(c.Issued, node, nil, time.Now(), time.Hour)
	testkit.Must(c.t, err)
	return map[string][]byte{"tls.crt": n.Cert, "tls.key": n.Key, "ca.crt": c.Cert}
}

// TestClustersWithDifferentLabels runs two clusters with the same key and different labels,
// each of which is told to join the other. They stay separate.
func TestClustersWithDifferentLabels(t *testing.T) {
	prod := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		o.Loopback, cfg.Cluster.Label, cfg.Cluster.Expect = true, "prod", 2
	})
	other := newStoppedCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		o.Loopback, cfg.Cluster.Label, cfg.Cluster.Expect = true, "test", 1
		cfg.Cluster.Join = append(cfg.Cluster.Join, prod.Gossip...)
	})
	other.start(0, "127.0.0.1:0")
	testkit.Until(t, "prod refuses gossip of the other cluster",
		func() bool { return prod.figure(0, `rookery_gossip_refused_total{reason="label"}`) != "0" })
	for _, c := range []*testCluster{prod, other} {
		for i := range c.Nodes {
			var seen admin.Cluster
			if c.operators(i, "/admin/cluster", &seen); len(seen.Members) != len(c.Nodes) {
				t.Errorf("members %+v, want %d", seen.Members, len(c.Nodes))
			}
		}
	}
	if logged := prod.logged(0, "gossip refused: it has another cluster.label than this node", nil); len(logged) != 1 {
		t.Errorf("the log tells %v", logged)
	}
}

// TestAForgottenMemberIsRefused checks that a member that the council has removed is refused,
// even with a valid certificate. So is a name that was never a member.
func TestAForgottenMemberIsRefused(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, func(_ *config.Config, o *run.Options) { o.Loopback = true })
	var seen admin.Cluster
	c.operators(0, "/admin/cluster", &seen)
	refused := func(name string) bool {
		id, err := peer.DeriveIdentity([][]byte{bytes.Repeat([]byte{7}, 32)}, "", name, time.Now)
		testkit.Must(t, err)
		client := peer.NewClient(peer.ClientOptions{
			Self: name, Identity: id, Fingerprint: ring.Fingerprint(),
			Resolve: func(string) (string, bool) { return seen.Members[0].PeerAddress, true },
		})
		defer client.Close()
		req := &object.ReadRequest{Key: object.Key{Bucket: "no such", Name: "o"}, HeadOnly: true}
		_, err = client.Do(t.Context(), "rook-0", peerop.Read{ReadRequest: req})
		if stranger := strings.Contains(err.Error(), "not_a_member"); stranger || errors.Is(err, object.ErrUnknownBucket) {
			return stranger
		}
		t.Fatal(err)
		return false
	}
	if refused("rook-2") || !refused("rook-7") {
		t.Fatal("a member is refused, or another node is accepted")
	}
	if err := c.Nodes[2].Crash(); err != nil {
		t.Error(err)
	}
	c.Nodes[2] = nil
	testkit.Until(t, "gossip reports the node as failed", func() bool {
		c.operators(0, "/admin/cluster", &seen)
		return len(seen.Members) == 3 && seen.Members[2].State == "failed"
	})
	if refused("rook-2") {
		t.Error("a member that failed recently is refused")
	}
	if status := c.post(0, "/admin/forget", `{"name": "rook-2"}`, nil); status != 200 {
		t.Fatalf("forget: %d", status)
	}
	testkit.Until(t, "it is refused", func() bool { return refused("rook-2") })
}
