package inprocess

import (
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// TestPageOfItsOwnHangingNode checks that old figures do not pass as current.
func TestPageOfItsOwnHangingNode(t *testing.T) {
	b := newRequestedBrowser(t)
	c, network := newFaultyCluster(t, 1, 0, alone)
	c.read(0, c.put("k", 1000, s3test.Meta{}))
	b.login("http://"+c.AdminAddress(0)+"/", token)
	b.await("#overview-updated", "Figures from")

	b.step("the nodes are not called healthy", func(t *testing.T) {
		b.await("#state", "All nodes are healthy")
		resume := network.hang()
		b.await("#problem", "The node has not answered for 15 seconds.")
		b.await("#overview-updated.old", "These figures are old. They are from")
		b.await("#state.warning", "The state of the nodes is unknown")
		b.fits("old")
		resume()
		b.await("#state", "All nodes are healthy")
		b.await("#overview-updated:not(.old)", "Figures from")
	})
	b.step("another period has no figures and no export until the node answers", func(t *testing.T) {
		now := time.Now().UTC()
		month := time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, time.UTC)
		before := month.AddDate(0, -1, 0)
		b.await("#saving-period", month.Format("From Jan 2, 2006, 00:00 to "))
		b.open("savings")
		b.awaitRows("#savings-rows", "b")
		resume := network.hang()
		b.do(chromedp.SendKeys(chromedp.CSS("#savings-form [name=period]"), "Last m"))
		b.await("#savings-waiting", "Waiting")
		b.lacks("#savings", "Export", "$", "From")
		resume()
		b.await("#savings-period", before.Format("From Jan 2, 2006, 00:00 to ")+month.Format("Jan 2, 2006, 00:00 (UTC)."))
		name, rows := b.export("Export by bucket (CSV)")
		if total := rows[len(rows)-1]; !strings.Contains(name, before.Format(time.DateOnly)) || total["s3_gets"] != "0" {
			t.Errorf("got %s with the total %v, want last month's, which has no requests", name, total)
		}
	})
}

// TestPageFollowsAPurgeAfterAFailedPoll cuts the page's connections while a purge waits for a quorum.
func TestPageFollowsAPurgeAfterAFailedPoll(t *testing.T) {
	b := newRequestedBrowser(t)
	c, network := newFaultyCluster(t, 3, 0, shortLeases)
	c.awaitMembers(0, 3)
	b.login("http://"+c.AdminAddress(0)+"/#purge", token)
	b.await("#purge-updated", "Figures from")
	c.Crash(1)
	c.Crash(2)
	testkit.Until(t, "the lease ends", func() bool { _, lease := c.council(0); return !lease.Held })
	b.do(chromedp.SendKeys(chromedp.CSS("#purge-name input"), "k\r"))
	b.press("#confirm", "Purge")
	b.await("#progress-text", "It waits until the council has a quorum")
	network.isCut.Store(true)
	b.await("#progress-text", "The progress is not known. The node does not answer. Trying again")
	network.isCut.Store(false)
	c.start(1, c.Gossip[1])
	c.start(2, c.Gossip[2])
	b.await("#progress-text", "Complete")
}

// TestPageOfFollowedBuckets shows a bucket whose store has no stream of changes.
func TestPageOfFollowedBuckets(t *testing.T) {
	b := newRequestedBrowser(t)
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) { cfg.Buckets[0].Profile = "followed" })
	b.login("http://"+c.AdminAddress(0)+"/#nodes", token)
	b.await("#followed-rows tr:first-child", "b\trook-0\tnot followed: ")
	b.await("#followed-rows tr:last-child", "b\trook-1\tnot followed: ")
	b.named("followed")
	b.fits("followed")
}
