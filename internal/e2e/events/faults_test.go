package events

import (
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/watch"
)

var writes = flag.Int("writes", 10_000, "writes in the test with killed nodes; a multiple of 100")

const (
	rounds  = 10
	writers = 20
	// lastKey is written after all others. A client that has its event must have all earlier ones.
	lastKey = "last"
)

// life is the writes of each object.
var life = []int{1, 2, 3, 4, 5, 6, 7, 8, 9, watch.Deleted}

func TestClientsResumeWhileNodesAreKilled(t *testing.T) {
	ws := testkit.Env(t, "ROOKERY_WS", "test-events")
	testkit.Env(t, "ROOKERY_BROWSER", "test-events")
	c := start(t)
	c.target.Store(c.after(c.leader()))
	moving := c.startScripts(ws)
	all := slices.Clone(moving)
	for _, n := range c.nodes {
		all = append(all, c.followNode(n))
	}
	for _, f := range all {
		patiently.Until(t, f.name+" is connected", func() bool { return f.streamCount() > 0 })
	}

	var first, second *nodes.Process
	faults := map[int]func(){
		// The streams move to the leader, and when that is killed, to the node that has returned.
		2: func() { first = c.target.Swap(c.leader()); c.kill(first, "the streams' node") },
		3: func() { c.restart(first) },
		6: func() { second = c.leader(); c.moveStreams(second, first); c.kill(second, "the leader") },
		7: func() { c.restart(second) },
	}
	var keys []string
	for round := range rounds {
		keys = append(keys, c.writeRound(round, faults[round])...)
	}
	testkit.Must(t, c.write(lastKey, 1))

	var order []watch.Message
	for _, f := range all {
		var got []watch.Message
		patiently.Until(t, f.name+" has the last event", func() (ok bool) { got, ok = f.eventsBefore(lastKey); return ok })
		if order == nil {
			order = got
		}
		f.judge(got, order, keys)
		if slices.Contains(moving, f) && f.streamCount() < 2 {
			t.Errorf("%s never resumed", f.name)
		}
	}
	t.Logf("%d writes, %d of them repeated; %d reads after events, %d of them hits",
		len(keys)*len(life), c.repeatedWrites.Load(), c.reads.Load(), c.hits.Load())
}

func (c *cluster) startScripts(ws string) []*follower {
	const file = "testdata/follow.js"
	script := testkit.ReadFile(c.t, file)
	all := []*follower{c.followScript("chromium-eventsource"), c.followScript("chromium-websocket"), c.followScript("ws")}
	launch(c.t, exec.Command("node", file, ws, c.balancer.URL, c.client.Token))
	c.browse("<!doctype html><title>events</title><script>" + string(script) + "</script>")
	return all
}

func (c *cluster) after(n *nodes.Process) *nodes.Process {
	return c.nodes[(slices.Index(c.nodes, n)+1)%len(c.nodes)]
}

// moveStreams lets new streams avoid a node.
func (c *cluster) moveStreams(from, preferred *nodes.Process) {
	if preferred == from {
		preferred = c.after(from)
	}
	c.target.Store(preferred)
}

func (c *cluster) kill(n *nodes.Process, role string) {
	c.t.Logf("kill %s, %s, with %.0f streams", n.Name, role, c.metric(n, "rookery_event_streams"))
	testkit.Must(c.t, n.Kill())
}

func (c *cluster) restart(n *nodes.Process) {
	testkit.Must(c.t, n.Restart(c.t.Context()))
}

// writeRound takes new objects through their lives, and returns their keys. A fault happens amid the writes.
func (c *cluster) writeRound(round int, fault func()) (keys []string) {
	for i := range *writes / rounds / len(life) {
		keys = append(keys, fmt.Sprintf("round %d/%d", round, i))
	}
	var written atomic.Int64
	done := make(chan error, 1)
	go func() {
		var group errgroup.Group
		group.SetLimit(writers)
		for _, key := range keys {
			group.Go(func() error { return c.live(key, &written) })
		}
		done <- group.Wait()
	}()
	if fault != nil {
		patiently.Until(c.t, "the round is under way", func() bool { return int(written.Load()) >= len(keys)*len(life)/3 })
		fault()
	}
	testkit.Must(c.t, <-done)
	return keys
}

// live reads each version before it writes the next, so that there is always an old one in the cache.
func (c *cluster) live(key string, written *atomic.Int64) error {
	for _, version := range life {
		if err := c.write(key, version); err != nil {
			return err
		}
		written.Add(1)
		if got, _, err := c.read(key); err != nil || got != version {
			return fmt.Errorf("%s has version %d after the write of %d (%w)", key, got, version, err)
		}
	}
	return nil
}

// judge compares a follower's events with the writes, and with the order that another follower saw.
func (f *follower) judge(got, order []watch.Message, keys []string) {
	t := f.cluster.t
	patiently.Until(t, "the reads of "+f.name+" have ended", func() bool { return len(f.reading) == 0 })
	missing := missingWrites(got, keys)
	f.mu.Lock()
	defer f.mu.Unlock()
	t.Logf("%-20s %d streams, %d events, %d repeated, %d missing, %d resets or old reads",
		f.name, f.streams, len(got), f.repeated, len(missing), len(f.faults))
	for _, wrong := range [][]string{missing, f.faults} {
		if len(wrong) > 0 {
			t.Errorf("%s: %q", f.name, wrong[:min(len(wrong), 5)])
		}
	}
	same := 0
	for same < min(len(got), len(order)) && got[same] == order[same] {
		same++
	}
	if same < max(len(got), len(order)) {
		t.Errorf("%s: event %d is %+v, and %+v for the first client",
			f.name, same, got[same:min(same+1, len(got))], order[same:min(same+1, len(order))])
	}
}

// missingWrites names each write that has no event after that of the object's previous write.
func missingWrites(got []watch.Message, keys []string) (missing []string) {
	versions := map[string][]int{}
	for _, m := range got {
		version, _ := versionOf(m) // receive has recorded the error
		versions[m.Key] = append(versions[m.Key], version)
	}
	for _, key := range keys {
		rest := versions[key]
		for _, version := range life {
			at := slices.Index(rest, version)
			if at < 0 {
				missing = append(missing, fmt.Sprintf("no event for version %d of %s", version, key))
			}
			rest = rest[at+1:]
		}
	}
	return missing
}
