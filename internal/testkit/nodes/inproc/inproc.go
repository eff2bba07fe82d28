// Package inproc starts whole nodes in the test's own process. It stands apart from package nodes, so that the suites
// and benchmarks that start only processes do not link the whole product.
package inproc

import (
	"context"
	"log/slog"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
)

// NoEnv is an environment without variables.
func NoEnv(string) (string, bool) { return "", false }

// Parse parses the text of a configuration, and lets the system choose the ports for clients and operators. getenv
// supplies the variables in the text.
func Parse(text string, getenv func(string) (string, bool)) (*config.Config, []config.Warning, error) {
	cfg, warnings, err := config.Parse("test", []byte(text), getenv)
	if err == nil {
		cfg.Server.Port, cfg.Admin.Port = 0, 0
	}
	return cfg, warnings, err
}

// Config parses the text of a configuration without variables, as Parse does. It ends the test if the text is invalid.
func Config(t testing.TB, text string) *config.Config {
	t.Helper()
	cfg, _, err := Parse(text, NoEnv)
	testkit.Must(t, err)
	return cfg
}

// Join makes a configuration that of a member of a cluster on loopback, with free ports. The member joins the others.
func Join(cfg *config.Config, others ...*run.Node) {
	cfg.Cluster.Bind, cfg.Cluster.PeerBind = "127.0.0.1:0", "127.0.0.1:0"
	for _, n := range others {
		cfg.Cluster.Join = append(cfg.Cluster.Join, n.GossipAddress())
	}
}

// Start starts a node, which may not be ready yet. A nil cfg is read with o.Load, and a nil o.Log discards the log.
// The node is closed when the test ends, and the test fails if that fails. The test may also close it earlier.
func Start(t testing.TB, cfg *config.Config, o run.Options) *run.Node {
	t.Helper()
	if cfg == nil {
		var err error
		if cfg, _, err = o.Load(); err != nil {
			t.Fatal(err)
		}
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	n, err := run.Start(t.Context(), cfg, o)
	testkit.Must(t, err)
	t.Cleanup(func() {
		if err := n.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return n
}

// AwaitReady waits until each of the nodes is ready and has all of them in its ring.
func AwaitReady(t testing.TB, nodes ...*run.Node) {
	t.Helper()
	for _, n := range nodes {
		testkit.Must(t, n.AwaitReady(t.Context(), len(nodes)))
	}
}
