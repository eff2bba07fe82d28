package inprocess

import (
	"net/http"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
)

// The third node has a copy of the second one's configuration.
func TestHealthNamesANameThatIsUsedTwice(t *testing.T) {
	c := newStoppedCluster(t, 3, func(cfg *config.Config, _ *run.Options) {
		cfg.Cluster.Expect = 2
		if cfg.Node.Name == "rook-2" {
			cfg.Node.Name = "rook-1"
		}
	})
	c.start(0, "127.0.0.1:0")
	c.start(1, "127.0.0.1:0")
	c.AwaitReady()
	c.start(2, "127.0.0.1:0")
	testkit.Wait{}.UntilNoProblem(t, "the third node names the cause", func() string {
		health := c.admin(2, http.MethodGet, "/health").Text()
		if !strings.Contains(health, "the same name, and the second cannot join: rook-1") || strings.Contains(health, "council new") {
			return "got " + health + ", want the name, and no advice to start a council"
		}
		return ""
	})
}
