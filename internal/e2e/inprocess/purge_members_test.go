package inprocess

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
)

// loseDisk gives node i an empty data directory, like a recreated pod without a volume.
func (c *testCluster) loseDisk(i int) {
	c.T.Helper()
	testkit.Must(c.T, os.RemoveAll(c.Dirs[i]))
}

// TestPurgeWhileMembersComeAndGo changes the members in many ways. The council stays the same,
// purges complete, and no answer is older than the purges allow.
func TestPurgeWhileMembersComeAndGo(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newStoppedCluster(t, mostMembers, func(cfg *config.Config, o *run.Options) {
		shortLeases(cfg, o)
		cfg.Cluster.Expect = 3
	})
	for i := range 3 {
		c.start(i, "127.0.0.1:0")
	}
	c.AwaitReady()
	c.awaitMembers(0, 3)
	a := c.startPurgeChecker()
	first := c.purged(0, `"key": "k", "id": "first"`)
	began, _ := c.council(0)
	for _, phase := range []struct {
		name string
		does func(*testCluster, *purgeChecker)
	}{
		{"the leader fails", leaderLost},
		{"a member is away", memberAway},
		{"a member loses its disk", diskLost},
		{"rolling restart without volumes", rollingRestart},
		{"cold start at each other's addresses", coldStart},
		{"members are added and forgotten", scaled},
	} {
		if !t.Run(phase.name, func(t *testing.T) { phase.does(c.in(t), a) }) {
			return
		}
		for _, i := range c.Running() {
			if v, _ := c.council(i); v.ID != began.ID {
				t.Fatalf("%s: rook-%d is in council %s, and was in %s", phase.name, i, v.ID, began.ID)
			}
			if status, p := c.progress(i, "first"); status != 200 || p.Number != first.Number {
				t.Errorf("%s: rook-%d reports for the first purge %d, %+v", phase.name, i, status, p)
			}
		}
	}
}

// leaderLost crashes the leader. Another one is elected while purges go on, and the old leader
// returns as a normal member.
func leaderLost(c *testCluster, a *purgeChecker) {
	old := c.leader()
	c.Crash(old)
	a.waitForMore(c.T)
	if now := c.leader(); now == old {
		c.T.Errorf("rook-%d still leads", now)
	}
	c.start(old, c.Gossip[old])
	c.AwaitReady()
	c.awaitMembers(old, 3)
	a.waitForMore(c.T)
}

// memberAway checks that a member that was down has applied every purge before it serves again.
func memberAway(c *testCluster, a *purgeChecker) {
	away := c.without(c.leader())[0]
	c.write("away", 1)
	c.checkVersion("away", 1)
	c.Close(away)
	c.write("away", 2)
	status, p := c.purge(c.leader(), `"key": "away", "wait": "20s"`)
	if status != 200 || !p.Complete {
		c.T.Errorf("with a member away: %d, %+v", status, p)
	}
	a.waitForMore(c.T)
	c.start(away, "127.0.0.1:0")
	c.AwaitReady()
	c.checkVersion("away", 2)
	c.awaitMembers(away, 3)
	a.waitForMore(c.T)
}

// diskLost checks that a node with a new disk is a new member of the council, and that the old
// one is removed.
func diskLost(c *testCluster, a *purgeChecker) {
	lost := c.without(c.leader())[0]
	c.Crash(lost)
	c.loseDisk(lost)
	a.waitForMore(c.T)
	c.start(lost, c.Gossip[lost])
	c.AwaitReady()
	for _, i := range c.Running() {
		c.awaitMembers(i, 3)
	}
	a.waitForMore(c.T)
	p := c.purged(lost, `"key": "k"`)
	if len(p.Nodes) != 3 {
		c.T.Errorf("a purge counts %+v", p.Nodes)
	}
}

// rollingRestart replaces all nodes one after the other, each with an empty disk and at a new
// address. The council continues, although all its original disks are gone.
func rollingRestart(c *testCluster, a *purgeChecker) {
	for _, i := range c.Running() {
		c.Close(i)
		c.loseDisk(i)
		c.start(i, "127.0.0.1:0")
		c.AwaitReady()
		c.awaitMembers(i, 3)
	}
	a.waitForMore(c.T)
}

// coldStart stops all nodes and restarts each at another one's address. They are identified by
// their names and disks.
func coldStart(c *testCluster, a *purgeChecker) {
	all := c.Running()
	for _, i := range all {
		c.Crash(i)
	}
	old := slices.Clone(c.Gossip)
	for k, i := range all {
		c.start(i, old[all[(k+1)%len(all)]])
	}
	c.AwaitReady()
	a.waitForMore(c.T)
	for _, i := range all {
		c.awaitMembers(i, 3)
	}
}

// TestColdStartWithEmptyDNS restarts all nodes on their disks at new addresses while DNS lists
// none of them. No node founds another council. Each queues the purges that it receives until
// the nodes have found each other.
func TestColdStartWithEmptyDNS(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, shortLeases)
	c.awaitMembers(0, 3)
	c.write("k", 1)
	c.checkVersion("k", 1)
	began, _ := c.council(0)
	for i := range c.Nodes {
		c.Crash(i)
	}
	c.NoDNS = true
	for i := range 2 {
		c.start(i, "127.0.0.1:0")
	}
	for i := range 2 {
		c.write("k", 2+i)
		status, p := c.purge(i, fmt.Sprintf(`"key": "k", "id": "%d", "wait": "0s"`, i))
		if v, lease := c.council(i); status != http.StatusAccepted || p.Number != 0 || v.ID != began.ID || lease.Held {
			t.Errorf("rook-%d, alone: a purge is %d, %+v; council %+v, was %s; %+v", i, status, p, v, began.ID, lease)
		}
	}
	c.NoDNS = false
	c.start(2, "127.0.0.1:0")
	c.AwaitReady()
	for i := range 2 {
		c.completes(i, strconv.Itoa(i))
	}
	for _, i := range c.Running() {
		c.awaitMembers(i, 3)
		if v, _ := c.council(i); v.ID != began.ID {
			t.Errorf("rook-%d is in council %s, and was in %s", i, v.ID, began.ID)
		}
	}
	c.checkVersion("k", 3)
}

// scaled adds members, which become voters, and removes them again with `forget`, which also
// removes their votes.
func scaled(c *testCluster, a *purgeChecker) {
	for i := 3; i < len(c.Nodes); i++ {
		c.start(i, "127.0.0.1:0")
	}
	c.AwaitReady()
	for _, i := range c.Running() {
		c.awaitMembers(i, 5)
	}
	a.waitForMore(c.T)
	for i := len(c.Nodes) - 1; i >= 3; i-- {
		c.Close(i)
	}
	a.waitForMore(c.T)
	for i := 3; i < len(c.Nodes); i++ {
		var forgotten admin.Forgotten
		if status := c.post(0, "/admin/forget", `{"name": "`+nodeName(i)+`"}`, &forgotten); status != 200 {
			c.T.Errorf("forget rook-%d: %d", i, status)
		}
	}
	for _, i := range c.Running() {
		c.awaitMembers(i, 3)
	}
	a.waitForMore(c.T)
}

// TestPurgeAcrossFingerprints runs nodes with different ring schemes, as during an upgrade.
// They do not read from each other, but share one council.
func TestPurgeAcrossFingerprints(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t, 3, nil)
	c.change = func(cfg *config.Config, o *run.Options) {
		shortLeases(cfg, o)
		if cfg.Node.Name == "rook-2" {
			o.Fingerprint = "of the next version"
		}
	}
	for i := range c.Nodes {
		c.start(i, "127.0.0.1:0")
	}
	for i := range c.Nodes {
		testkit.Until(t, "the node is ready", c.Nodes[i].Ready)
		c.awaitMembers(i, 3)
	}
	for _, i := range []int{0, 1, 2} {
		testkit.Until(t, "the others' places are known", func() bool { return len(c.Nodes[i].RingMembers()) == []int{2, 2, 1}[i] })
	}
	for n := 1; n <= 3; n++ {
		c.write("k", n)
		c.purged(n-1, `"key": "k"`)
		c.checkVersion("k", n)
	}
}
