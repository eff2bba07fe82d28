package inprocess

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
)

// TestPurgeOnOneNode checks that a single node is its own council: a purge is complete as soon
// as it is on disk, and survives a restart.
func TestPurgeOnOneNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, alone)
	c.write("k", 1)
	c.checkVersion("k", 1)
	c.write("k", 2)
	c.checkVersion("k", 1) // not purged yet
	p := c.purged(0, `"key": "k", "id": "mine"`)
	c.checkVersion("k", 2)
	if again := c.purged(0, `"key": "k", "id": "mine"`); again.Number != p.Number {
		t.Errorf("the same purge is number %d, then %d", p.Number, again.Number)
	}
	if status, _ := c.purge(0, `"key": "other", "id": "mine"`); status != http.StatusConflict {
		t.Errorf("another purge with the same id: %d", status)
	}

	c.write("k", 3)
	var all admin.Purge
	if status := c.post(0, purgePath, `{"all": true}`, &all); status != http.StatusOK || !all.Complete {
		t.Errorf("a purge of all: %d, %+v", status, all)
	}
	c.Close(0)
	c.start(0, "127.0.0.1:0")
	c.AwaitReady()
	c.checkVersion("k", 3)
	if status, known := c.progress(0, "mine"); status != http.StatusOK || !known.Complete || known.Number != p.Number {
		t.Errorf("after a restart: %d, %+v", status, known)
	}
}

// TestPurgeThroughEachNode sends purges of every scope through every node. No node serves an
// older version afterwards.
func TestPurgeThroughEachNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, fastGossip)
	keys := []string{"dir/a", "dir/b", "c"}
	n := 0
	for via := range c.Nodes {
		for _, scopes := range [][]string{
			{`"key": "dir/a"`, `"keys": ["dir/b", "c"]`}, {`"prefix": "dir/"`, `"key": "c"`}, {`"tags": ["t"]`}, {`"soft": false`},
		} {
			n++
			for _, key := range keys {
				c.write(key, n)
			}
			for _, scope := range scopes {
				c.purged(via, scope)
			}
			for range 2 { // the second time it is a hit
				for _, key := range keys {
					c.checkVersion(key, n)
				}
			}
		}
	}
}

// TestPurgeDuringAFill checks that an object that is being fetched during a purge is not
// cached, on whichever node the fetch began.
func TestPurgeDuringAFill(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, fastGossip)
	c.write("k", 1)
	gate := c.S3.Hold(bucket, "k", 100)
	owner, others := c.owner("k", 0)
	type versionRead struct {
		n   int
		err error
	}
	answers := make(chan versionRead, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	target := c.target(others[0], "k")
	go func() {
		response, err := c.send(ctx, others[0], http.MethodGet, target, nil)
		if err != nil {
			answers <- versionRead{0, err}
			return
		}
		defer response.Body.Close()
		n, err := versionOf("k", response)
		answers <- versionRead{n, err}
	}()
	<-gate.Reached()
	c.write("k", 2)
	c.purged(owner, `"key": "k"`)
	gate.Open()
	c.checkVersion("k", 2)
	if a := <-answers; a.err != nil || a.n != 1 && a.n != 2 {
		t.Errorf("a read from before the purge got version %d (%v)", a.n, a.err)
	}
	c.checkVersion("k", 2)
}

// TestPurgeOnTwoNodes uses two nodes, of which one is the voter. While the other is down, a
// purge takes as long as a lease. While the voter is down, purges are queued on the other's
// disk.
func TestPurgeOnTwoNodes(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 2, shortLeases)
	c.awaitMembers(0, 1)
	c.awaitMembers(1, 1)
	voter := c.leader()
	other := 1 - voter
	c.write("k", 1)
	c.checkVersion("k", 1)

	c.Crash(other)
	c.write("k", 2)
	status, p := c.purge(voter, `"key": "k", "id": "alone", "wait": "20s"`)
	if status != http.StatusOK || !p.Complete || len(p.Pending) != 0 || len(p.Nodes) != 2 {
		t.Fatalf("%d, %+v", status, p)
	}
	if !p.Nodes[other].Excused || p.Nodes[other].Applied || !p.Nodes[voter].Applied {
		t.Errorf("nodes: %+v", p.Nodes)
	}
	c.start(other, c.Gossip[other])
	c.AwaitReady()
	c.checkVersion("k", 2)

	c.Crash(voter)
	c.write("k", 3)
	status, p = c.purge(other, `"key": "k", "id": "kept", "wait": "0s"`)
	if status != http.StatusAccepted || p.Complete || p.Number != 0 {
		t.Fatalf("with the voter away: %d, %+v", status, p)
	}
	c.start(voter, c.Gossip[voter])
	c.completes(voter, "kept")
	c.AwaitReady()
	c.checkVersion("k", 3)
}

// TestPurgeAfterAnOrderlyStop waits for much less than a lease.
func TestPurgeAfterAnOrderlyStop(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		cfg.Cluster.Lease = time.Minute
	})
	c.awaitMembers(0, 1)
	c.awaitMembers(1, 1)
	voter := c.leader()
	testkit.Until(t, "a lease", func() bool { _, lease := c.council(1 - voter); return lease.Held })
	c.Close(1 - voter)
	c.purged(voter, `"key": "k"`)
}

// completes waits until node i reports that a purge is complete.
func (c *testCluster) completes(i int, id string) {
	c.T.Helper()
	testkit.Until(c.T, fmt.Sprintf("purge %s is complete at rook-%d", id, i), func() bool {
		status, p := c.progress(i, id)
		return status == http.StatusOK && p.Complete
	})
}
