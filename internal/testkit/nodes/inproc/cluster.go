package inproc

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/s3test"
)

// Cluster is several nodes in the test's process, their S3, and a client. A node can stop, and start again on its disk.
// The slices have one element for each node.
type Cluster struct {
	T      *testing.T
	S3     *s3test.Server
	Client *http.Client
	Nodes  []*run.Node // nil for nodes that are not running
	Dirs   []string    // temporary folders for the nodes' data
	Gossip []string    // the current or last gossip addresses
	Logs   []*testkit.Log

	NoDNS    bool   // nodes start without addresses to join
	OnChange func() // is called after a node has started or stopped
}

// NewCluster starts S3, but no node yet. When the test ends, the nodes are closed. If it has failed, it then gets
// their warnings and errors.
func NewCluster(t *testing.T, nodes int) *Cluster {
	t.Helper()
	s3 := s3test.Serve(ports.Listen(t)) // some tests close it early
	t.Cleanup(s3.Close)
	c := &Cluster{
		T: t, S3: s3, Nodes: make([]*run.Node, nodes), Gossip: make([]string, nodes), OnChange: func() {},
		Client: &http.Client{Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64}},
	}
	for range nodes {
		c.Dirs, c.Logs = append(c.Dirs, t.TempDir()), append(c.Logs, new(testkit.Log))
	}
	t.Cleanup(c.stop) // before the folders are removed
	return c
}

// Start starts node i at a gossip address, and does not wait until it is ready. The node joins the running nodes, and
// its other ports are free ones. A nil o.Log writes JSON to Logs[i].
func (c *Cluster) Start(i int, gossip string, cfg *config.Config, o run.Options) {
	c.T.Helper()
	if gossip == "127.0.0.1:0" { // no other test may get the port while its node is down
		gossip = ports.Address(c.T)
	}
	cfg.Server.Port, cfg.Admin.Port, cfg.Cluster.Bind, cfg.Cluster.PeerBind = 0, 0, gossip, "127.0.0.1:0"
	if !c.NoDNS {
		for _, other := range c.Running() {
			cfg.Cluster.Join = append(cfg.Cluster.Join, c.Gossip[other])
		}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.NewJSONHandler(c.Logs[i], nil))
	}
	n, err := run.Start(c.T.Context(), cfg, o)
	testkit.Must(c.T, err)
	c.Nodes[i], c.Gossip[i] = n, n.GossipAddress()
	c.OnChange()
}

// Running returns the indexes of the running nodes.
func (c *Cluster) Running() []int {
	var all []int
	for i, n := range c.Nodes {
		if n != nil {
			all = append(all, i)
		}
	}
	return all
}

// Address returns the host and port at which node i listens for clients.
func (c *Cluster) Address(i int) string { return c.Nodes[i].PublicAddr().String() }

// AdminAddress returns the host and port at which node i listens for operators.
func (c *Cluster) AdminAddress(i int) string { return c.Nodes[i].AdminAddr().String() }

// AwaitReady waits until all running nodes are ready and in each other's rings.
func (c *Cluster) AwaitReady() {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), 30*time.Second)
	defer cancel()
	for _, i := range c.Running() {
		if err := c.Nodes[i].AwaitReady(ctx, len(c.Running())); err != nil {
			c.T.Fatalf("node %d is not ready: %v", i, err)
		}
	}
}

// Close shuts node i down normally.
func (c *Cluster) Close(i int) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := c.Nodes[i].Close(ctx); err != nil {
		c.T.Errorf("close node %d: %v", i, err)
	}
	c.Nodes[i] = nil
	c.OnChange()
}

// CloseAll shuts all running nodes down normally.
func (c *Cluster) CloseAll() {
	for _, i := range c.Running() {
		c.Close(i)
	}
}

// Crash stops node i without a shutdown.
func (c *Cluster) Crash(i int) {
	c.T.Helper()
	if err := c.Nodes[i].Crash(); err != nil {
		c.T.Errorf("crash node %d: %v", i, err)
	}
	c.Nodes[i] = nil
	c.OnChange()
	c.Client.CloseIdleConnections()
}

func (c *Cluster) stop() {
	c.Client.CloseIdleConnections()
	c.CloseAll()
	if !c.T.Failed() {
		return
	}
	for i, log := range c.Logs {
		for line := range strings.Lines(log.String()) {
			if !strings.Contains(line, `"level":"INFO"`) {
				c.T.Logf("node %d: %s", i, line)
			}
		}
	}
}
