package inprocess

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestPageNamesAFailedNodeAfterARestart lets a node fail, and then restarts the page's node.
func TestPageNamesAFailedNodeAfterARestart(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 3, fastGossip)
	c.awaitMembers(0, 3)
	c.read(2, c.put("k", 1000, s3test.Meta{}))
	c.Crash(2)
	testkit.Until(t, "the failure is detected", func() bool { return c.members(0)["rook-2"] == "failed" })
	c.Close(0)
	c.start(0, c.Gossip[0])
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.await("#state.warning", "rook-2: the node has failed")
	b.awaitFigure("Nodes ready", "2 of 3")
	b.await("#overview-warnings", "The counts of rook-2 are missing")
	b.lacks("#overview", "`")
	b.fits("failed")
	b.open("nodes")
	b.await("#nodes-rows", "rook-2\tfailed")
	b.fits("failed-nodes")
	b.open("savings")
	b.await("#savings-warnings", "The counts of rook-2 are missing")
	if _, rows := b.export("Export by bucket (CSV)"); !strings.Contains(rows[len(rows)-1]["notes"], "rook-2") {
		t.Errorf("got the total %v, want a note about rook-2", rows[len(rows)-1])
	}
}

// TestPageOfTooFewNodes shuts down one of the three nodes that cluster.expect names.
func TestPageOfTooFewNodes(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 3, fastGossip)
	c.awaitMembers(0, 3)
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.await("#state", "All nodes are healthy")
	c.leave(2)
	b.await("#state.warning", "only 2 of 3 nodes (cluster.expect). The council's only voter is")
	b.awaitFigure("Nodes ready", "2 of 3")
	b.fits("too-few")
}

// TestPageOfAStoreThatDeniesMisses shows a warm cache whose S3 has taken the node's rights away.
func TestPageOfAStoreThatDeniesMisses(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, alone)
	warm := c.put("warm", 1000, s3test.Meta{})
	c.read(0, warm)
	c.awaitFetches()
	c.S3.Everything(&s3test.Stub{Status: 403, Code: "AccessDenied"})
	for k := range 30 {
		c.expectStatus(403, 0, "GET", fmt.Sprint("cold", k), "", nil)
		for range 5 {
			c.read(0, warm)
		}
	}
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.await("#state.warning", "S3 has denied nearly all misses of bucket b")
	b.fits("denied")
	b.open("nodes")
	b.await("#s3-rows", "has denied nearly all misses of rook-0")
}

// TestPageExportsRowsThatAddUp checks each grouping's file while the nodes have a price.
func TestPageExportsRowsThatAddUp(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		cfg.Prices.NodePerHour = 100
	})
	c.read(0, c.put("a/k", 1000, s3test.Meta{}))
	c.read(0, c.put("b/k", 1000, s3test.Meta{}))
	testkit.Until(t, "the node has cost something", func() bool { return c.savings(0, "").Total.Cost.Nodes > 0 })
	b.login("http://"+c.AdminAddress(0)+"/", token)
	for _, by := range []string{"bucket", "prefix", "client"} {
		b.visit("savings?by=" + by)
		_, rows := b.export("Export by " + by + " (CSV)")
		for _, column := range []string{"s3_alone", "paid", "saved", "nodes", "saved_after_nodes"} {
			var sum float64
			for _, row := range rows[:len(rows)-1] {
				sum += number(t, row[column])
			}
			if total := number(t, rows[len(rows)-1][column]); math.Abs(sum-total) > 1e-8 {
				t.Errorf("by %s, the rows of %s add up to %v, want the total %v", by, column, sum, total)
			}
		}
	}
}

// TestPageGivesALimitedTokenNoFalseAdvice opens the savings with a token that does not cover the only bucket with reads.
func TestPageGivesALimitedTokenNoFalseAdvice(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 1, withTeams)
	c.put("k", 1000, s3test.Meta{})
	c.do(0, "GET", c.at(0, "other", "k"), nil).RequireStatus(200)
	b.login("http://"+c.AdminAddress(0)+"/#savings", "view-secret")
	b.await("#advice-note", "Your token does not cover all buckets")
}
