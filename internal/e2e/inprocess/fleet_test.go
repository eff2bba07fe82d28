package inprocess

import (
	"net/http"
	"runtime"
	"slices"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func TestTooFewNodesMayVote(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		cfg.Cluster.Voter = cfg.Node.Name != nodeName(2)
	})
	for i := range 3 {
		testkit.Until(t, "the node reports it", func() bool {
			return reports(c.reasons(i), "too few nodes may vote in the council: 2 of 3", "run at least 3 nodes")
		})
	}
	c.purged(2, `"key": "k"`)
	if v, _ := c.council(0); !slices.Equal(v.Voters, []string{nodeName(0)}) {
		t.Errorf("the voters are %v, want only the first node", v.Voters)
	}
}

// Of four nodes that may vote, three do. Two of them keep the council, and the other two are enough for expect: 2.
func TestHealthWarnsIfRecoveryCanLeaveTwoCouncils(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, k := range map[string]struct {
		change func(*config.Config)
		warns  bool
	}{
		"too low an expect":     {func(*config.Config) {}, true},
		"a safe expect":         {func(cfg *config.Config) { cfg.Cluster.Expect = 3 }, false},
		"no recovery":           {func(cfg *config.Config) { cfg.Cluster.RecoverAfter = 0 }, false},
		"an exclusive bucket":   {func(cfg *config.Config) { cfg.Buckets[0].Profile = "exclusive" }, true},
		"no writable bucket":    {func(cfg *config.Config) { cfg.Buckets[0].Writes = false }, false},
		"one node may not vote": {func(cfg *config.Config) { cfg.Cluster.Voter = cfg.Node.Name != nodeName(3) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 4, func(cfg *config.Config, o *run.Options) {
				longLeases(cfg, o)
				cfg.Cluster.Expect, cfg.Cluster.RecoverAfter = 2, time.Hour
				cfg.Buckets[0].Writes = true
				k.change(cfg)
			})
			for i := range 4 {
				reasons := c.reasons(i)
				if got := reports(reasons, "a partition that outlasts cluster.recover_after", "cluster.expect to 3"); got != k.warns {
					t.Errorf("node %d: got the reasons %q, want a warning: %v", i, reasons, k.warns)
				}
			}
		})
	}
}

// The configured founder is among the lost nodes.
func TestNodesReplaceTheirLostCouncil(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 4, func(cfg *config.Config, o *run.Options) {
		shortLeases(cfg, o)
		cfg.Cluster.Expect, cfg.Cluster.RecoverAfter = 2, 5*time.Second
		cfg.Cluster.Founder, cfg.Cluster.ElectsFounder = nodeName(0), false
		cfg.Buckets[0].Writes = true
	})
	for i := range 4 {
		c.awaitMembers(i, 3)
	}
	before, _ := c.council(0)
	for i, lost := 0, 0; lost < 2; i++ {
		if slices.Contains(before.Voters, nodeName(i)) {
			c.Crash(i)
			lost++
		}
	}
	left := c.Running()
	testkit.Until(t, "a node says that it refuses writes", func() bool {
		return reports(c.reasons(left[0]), "writes are refused with 503", "lease") && c.metrics(left[0])["rookery_writes_refused"] == 1
	})
	for _, i := range left {
		testkit.Until(t, "the node is healthy in a new council", func() bool {
			v, lease := c.council(i)
			return lease.Held && len(v.Members) == 2 && len(c.reasons(i)) == 0
		})
	}
	c.purged(left[1], `"key": "k"`)
}

// The last node announces a host at which its port for other nodes is closed.
func TestANodeThatRefusesWritesIsNotReady(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has 127.0.0.2")
	}
	c := newStoppedCluster(t, 4, func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		cfg.Cluster.Expect, cfg.Buckets[0].Writes = 3, true
		if cfg.Node.Name == nodeName(3) {
			cfg.Cluster.Advertise = "127.0.0.2:0"
		}
	})
	for i, host := range []string{"127.0.0.1", "127.0.0.1", "127.0.0.1", "127.0.0.2"} {
		c.start(i, host+":0")
	}
	testkit.Until(t, "the node withdraws", func() bool {
		return reports(c.reasons(3), "the node is not ready, because it has refused writes", "returns by itself")
	})
	// It stops waiting for a council at about the same time, and gossip takes a moment to say so.
	testkit.Until(t, "the others have the node in their ring", func() bool { return c.members(0)[nodeName(3)] == "ready" })
	c.probe(3, "/ready", http.StatusServiceUnavailable)
	c.probe(3, "/health", http.StatusOK)
	c.probe(0, "/ready", http.StatusOK)
	if got := c.metrics(3)["rookery_withdrawn"]; got != 1 {
		t.Errorf("rookery_withdrawn is %v, want 1", got)
	}
	c.read(3, c.put("k", 100, s3test.Meta{}))
}
