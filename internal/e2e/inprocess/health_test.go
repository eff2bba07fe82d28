package inprocess

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// reports returns whether one of the reasons starts with beginning, and has cure in its suggested remedy.
func reports(reasons []string, beginning, cure string) bool {
	return slices.ContainsFunc(reasons, func(reason string) bool {
		_, todo, _ := strings.Cut(reason, " To do: ")
		return strings.HasPrefix(reason, beginning) && strings.Contains(todo, cure)
	})
}

// reasons returns the reasons in node i's /health, whose status must be 200.
func (c *testCluster) reasons(i int) []string {
	c.T.Helper()
	var h admin.Health
	if got := c.operators(i, "/health", &h); got.Status != http.StatusOK || (h.State == admin.HealthOK) != (len(h.Reasons) == 0) {
		c.T.Fatalf("/health: %d %s", got.Status, got.Text())
	}
	return h.Reasons
}

func TestMissingBucketsAreReported(t *testing.T) {
	t.Parallel()
	c := &reloading{files: map[string]file{}}
	c.testCluster = newStoppedCluster(t, 1, func(cfg *config.Config, o *run.Options) {
		started := *cfg
		o.CheckBuckets, o.Load = true, func() (*config.Config, []config.Warning, error) { return c.load(&started) }
	})
	gate := c.S3.Hold(bucket, "", s3test.BeforeHeaders)
	c.startAll() // while S3 holds the check
	<-gate.Reached()
	gate.Open()
	missing := func(name, key string) {
		t.Helper()
		testkit.Until(t, name+" is missing", func() bool { return reports(c.reasons(0), "S3 does not have bucket "+name+": NoSuchBucket", key) })
	}
	healthy := func() bool { return len(c.reasons(0)) == 0 }
	missing(bucket, "s3.bucket")
	c.probe(0, "/ready", http.StatusOK)
	c.put("k", 1, s3test.Meta{})
	testkit.Until(t, "the bucket is found", healthy)
	lines := c.logged(0, "the check of the bucket failed: nothing can be read from it", map[string]any{"code": "NoSuchBucket"})
	if len(lines) != 1 {
		t.Errorf("the log has %d lines about it, want 1", len(lines))
	}

	c.reload(0, addBucket("more", "typo"))
	missing("more", "s3.bucket")
	c.reload(0, changeBucket(func(b *config.Bucket) {
		b.S3.Replicas = []config.Replica{{Name: "far", Location: b.S3.Location}}
		b.S3.Replicas[0].Bucket = "typo"
	}))
	missing(bucket, "s3.replicas[far].bucket")
	c.reload(0, addBucket("more", bucket))
	if !healthy() {
		t.Errorf("after the correction: %q", c.reasons(0))
	}
}

func TestAWrongRegionIsNotBlamedOnTheCredentials(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, alone)
	c.S3.Everything(&s3test.Stub{Status: 400, Code: "AuthorizationHeaderMalformed", Header: http.Header{"X-Amz-Bucket-Region": {"eu-2"}}})
	c.status(0, "/"+bucket+"/k")
	if all := c.reasons(0); len(all) != 1 || !reports(all, "S3 expects another region for bucket b", "set s3.region to eu-2") {
		t.Errorf("%q", all)
	}
}

func TestAForgottenNodeLeavesEveryViewButTheSavings(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, shortLeases)
	c.awaitMembers(0, 3)
	gone := c.without(c.leader())[0]
	c.Crash(gone)
	views := func(i int) (naming int) {
		for _, path := range []string{"/admin/cluster", "/admin/nodes", "/admin/savings", "/admin/cache/hottest"} {
			if text := c.operators(i, path, nil).Text(); strings.Contains(text, `"`+nodeName(gone)+`"`) {
				naming++
			}
		}
		return naming
	}
	failed := func(i int) float64 { return c.metrics(i)[`rookery_cluster_members{state="failed"}`] }
	for _, i := range c.Running() {
		testkit.Until(t, "the node has failed", func() bool { return failed(i) == 1 && views(i) == 4 })
	}
	if status := c.post(c.Running()[0], "/admin/forget", `{"name": "`+nodeName(gone)+`"}`, nil); status != http.StatusOK {
		t.Fatalf("forget: %d", status)
	}
	for _, i := range c.Running() {
		testkit.Until(t, "only one view has it", func() bool { return failed(i) == 0 && views(i) == 1 })
		if got := c.savings(i, "").Missing; len(got) != 1 || got[0].Node != nodeName(gone) {
			t.Errorf("got %v, want that the ledger of %s is missing", got, nodeName(gone))
		}
	}
	c.NoDNS = true // the others have to find it, as after a partition
	c.start(gone, c.Gossip[gone])
	c.AwaitReady()
	for _, i := range c.Running() {
		c.awaitMembers(i, 3)
		testkit.Until(t, "all views have it again", func() bool { return views(i) == 4 })
	}
}

func TestReplacedVotersAreReported(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, shortLeases)
	for i := range 3 {
		c.awaitMembers(i, 3)
	}
	lost := func() float64 { return c.metrics(2)["rookery_council_quorum_lost"] }
	c.Crash(0)
	c.Crash(1)
	testkit.Until(t, "there is no leader", func() bool { v, _ := c.council(2); return v.Leader == "" })
	for i := range 2 {
		if lost() != 0 {
			t.Errorf("the quorum counts as lost with %d replaced disks", i)
		}
		c.loseDisk(i)
		c.start(i, c.Gossip[i])
		testkit.Until(t, "the replaced node names the cure", func() bool {
			var r admin.Ready
			c.operators(i, "/ready", &r)
			return reports(append(r.Reasons, c.reasons(i)...), "", "rookery council new")
		})
	}
	testkit.Until(t, "the last voter reports it", func() bool {
		logged := c.logged(2, "the council has lost its quorum for good: voters have returned with empty disks", nil)
		return lost() == 1 && len(logged) == 1 && reports(c.reasons(2),
			"no lease, each hit is revalidated at S3: no leader of the council reaches this node: "+
				"the quorum is lost for good, because these voters have returned with empty disks: rook-0, rook-1", "rookery council new")
	})
	if status := c.post(2, "/admin/council/new", "", nil); status != http.StatusOK {
		t.Fatalf("council new: %d", status)
	}
	c.AwaitReady()
	for i := range 3 {
		testkit.Until(t, "the cure has worked", func() bool { return len(c.reasons(i)) == 0 && lost() == 0 })
	}
}
