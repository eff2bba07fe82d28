package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// fastGossip makes nodes detect failed nodes within seconds.
func fastGossip(_ *config.Config, o *run.Options) { o.Loopback = true }

// members returns the states of the members in node i's view.
func (c *testCluster) members(i int) map[string]string {
	c.T.Helper()
	var seen admin.Cluster
	c.operators(i, "/admin/cluster", &seen)
	states := make(map[string]string)
	for _, m := range seen.Members {
		states[m.Name] = m.State
	}
	return states
}

func TestNodeCrashAndRestart(t *testing.T) {
	testkit.Slow(t)
	c := newCluster(t, 3, fastGossip)
	owner, others := c.owner("theirs", 0)
	theirs := c.put("theirs", 3*mib+1, s3test.Meta{})
	c.read(others[0], theirs)
	var small []pattern.Object
	for _, key := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		o := c.put(key, 1000, s3test.Meta{})
		c.read(others[1], o)
		small = append(small, o)
	}
	c.Crash(owner)

	// Reads return the right bytes both before and after the others detect the crash.
	for _, i := range others {
		for _, o := range append(small, theirs) {
			c.read(i, o)
		}
	}
	name := fmt.Sprintf("rook-%d", owner)
	for _, i := range others {
		testkit.Until(t, "the others detect the failure", func() bool { return c.members(i)[name] == "failed" })
		if members := c.Nodes[i].RingMembers(); len(members) != 2 || slices.Contains(members, name) {
			t.Errorf("rook-%d: its ring has %v", i, members)
		}
		c.read(i, theirs)
	}

	c.start(owner, c.Gossip[owner])
	c.AwaitReady()
	c.S3.Forget()
	for _, i := range append(others, owner) {
		for _, o := range append(small, theirs) {
			c.read(i, o)
		}
	}
	for _, r := range c.S3.Requests() {
		t.Errorf("cached objects were fetched from S3 again: %s", r)
	}
	if got := c.read(others[0], theirs).Header.Get("Cache-Status"); !strings.HasSuffix(got, "detail=peer") {
		t.Errorf("Cache-Status: %s", got)
	}
}

// TestOwnerCrashDuringAnAnswer crashes the owner while another node reads from it. The rest of
// the answer comes from elsewhere.
func TestOwnerCrashDuringAnAnswer(t *testing.T) {
	testkit.Slow(t)
	c := newCluster(t, 3, fastGossip)
	o := c.put("cold", 8*mib, s3test.Meta{})
	gate := c.S3.Hold(bucket, "cold", 2*mib+100)
	owner, others := c.owner("cold", 0)
	var answers []*http.Response
	for _, i := range others {
		r := c.mustBegin(t.Context(), i, o)
		defer r.Body.Close()
		answers = append(answers, r)
	}
	<-gate.Reached()
	c.Crash(owner)
	gate.Open()
	for _, r := range answers {
		if _, err := o.CheckReader(r.Body, 0, o.Size); err != nil {
			t.Error(err)
		}
	}
	for chunk, times := range c.S3.Fetches(bucket, "cold") {
		if times > 2 { // by the owner and by its successor
			t.Errorf("chunk %d was fetched %d times", chunk, times)
		}
	}
}

// TestNodeLeavesAndReturnsAtAnotherAddress checks that a node that left is not treated as
// failed, and can return at another address at once, as a pod does.
func TestNodeLeavesAndReturnsAtAnotherAddress(t *testing.T) {
	c := newCluster(t, 3, nil)
	o := c.put("kept", 1000, s3test.Meta{})
	owner, others := c.owner("kept", 0)
	c.read(owner, o)
	c.Close(owner)
	for _, i := range others {
		testkit.Until(t, "the others detect that it left", func() bool { return len(c.members(i)) == 2 })
	}
	c.start(owner, "127.0.0.1:0")
	c.AwaitReady()
	c.S3.Forget()
	for i := range c.Nodes {
		c.read(i, o)
	}
	c.requests("kept", 0, 0)
}
