package inprocess

import (
	"fmt"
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

// ownedKey returns a key that node i owns in each of the buckets.
func (c *testCluster) ownedKey(i int, buckets ...string) string {
	c.T.Helper()
	for n := range 1000 {
		key := fmt.Sprintf("k%d", n)
		owns := func(bucket string) bool {
			var ring admin.Ring
			c.operators(i, "/admin/ring?offset=0&key="+bucket+":"+key, &ring)
			return ring.Owner == nodeName(i)
		}
		if !slices.ContainsFunc(buckets, func(b string) bool { return !owns(b) }) {
			return key
		}
	}
	c.T.Fatalf("rook-%d owns nothing", i)
	return ""
}

// waived is a bucket with the same objects that serves hits without a lease.
const waived = "waived"

// TestPurgeWithoutAQuorum checks that a node without a quorum revalidates each hit at S3 and
// reports it. It queues the purges that it receives, also across a restart, until there is a
// quorum again.
func TestPurgeWithoutAQuorum(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, func(cfg *config.Config, o *run.Options) {
		shortLeases(cfg, o)
		second := cfg.Buckets[0]
		second.Name, second.PathPrefix, second.StaleWithoutLease = waived, "/"+waived, true
		cfg.Buckets = append(cfg.Buckets, second)
	})
	c.awaitMembers(0, 3)
	left := c.without(c.leader())[0]
	key := c.ownedKey(left, bucket, waived)
	c.write(key, 1)
	c.checkVersion(key, 1)
	also := c.target(left, key)
	also.Path = strings.Replace(also.Path, bucket, waived, 1)
	c.do(left, http.MethodGet, also, nil)
	others := c.without(left)
	for _, i := range others {
		c.Crash(i)
	}
	testkit.Until(t, "the lease ends", func() bool { _, lease := c.council(left); return !lease.Held })

	t.Run("each hit is revalidated", func(t *testing.T) { eachHitIsConfirmed(c.in(t), left, key) })
	t.Run("nothing is served while S3 fails", func(t *testing.T) {
		c := c.in(t)
		c.S3.Everything(&s3test.Stub{Drop: true})
		defer c.S3.Everything(nil)
		c.do(left, http.MethodGet, c.target(left, key), nil).In(t).StatusIs(http.StatusServiceUnavailable)
		response := c.do(left, http.MethodGet, also, nil)
		if response.Status != http.StatusOK || response.Header.Get("X-Cache") != "HIT" {
			t.Errorf("a bucket that serves stale objects without a lease: %v", response)
		}
	})
	c.write(key, 2)
	status, p := c.purge(left, `"key": "`+key+`", "id": "kept", "wait": "0s"`)
	if status != http.StatusAccepted || p.Complete || p.Number != 0 {
		t.Fatalf("a purge: %d, %+v", status, p)
	}
	c.Close(left)
	c.start(left, c.Gossip[left])
	if status, p := c.progress(left, "kept"); status != http.StatusAccepted || p.Complete {
		t.Errorf("after a restart: %d, %+v", status, p)
	}
	if v, _ := c.council(left); v.WaitingPurges != 2 {
		t.Errorf("%d purges wait, want one for each of the two entries", v.WaitingPurges)
	}
	for _, i := range others {
		c.start(i, c.Gossip[i])
	}
	for _, i := range []int{left, others[0], others[1]} {
		if i != left {
			testkit.Until(t, "the other nodes have the purge",
				func() bool { status, _ := c.progress(i, "kept"); return status != http.StatusNotFound })
		}
		c.completes(i, "kept")
	}
	c.AwaitReady()
	c.checkVersion(key, 2)
	if v, _ := c.council(left); v.WaitingPurges != 0 {
		t.Errorf("%d purges still wait", v.WaitingPurges)
	}
}

func eachHitIsConfirmed(c *testCluster, left int, key string) {
	c.S3.Forget()
	for n := range 3 {
		if got, response, err := c.version(left, key); err != nil || got != 1 {
			c.T.Fatalf("version %d, %v (%v)", got, err, response)
		}
		if requests := c.S3.Count("", bucket, key); requests != n+1 {
			c.T.Errorf("%d requests to S3 for %d hits", requests, n+1)
		}
	}
	if _, sent := c.S3.Bytes(bucket, key); sent != 0 {
		c.T.Errorf("S3 sent %d bytes of a cached object", sent)
	}
	testkit.Until(c.T, "there is no leader", func() bool { v, _ := c.council(left); return v.Leader == "" })
	var h admin.Health
	if c.operators(left, "/health", &h); h.State != admin.HealthDegraded ||
		!reports(h.Reasons, "no lease", "bring back most of these voters") {
		c.T.Errorf("/health: %+v", h)
	}
	if c.metrics(left)["rookery_council_quorum_lost"] != 0 {
		c.T.Error("the quorum counts as lost, although the voters may return")
	}
	c.probe(left, "/ready", http.StatusOK)
}

// TestNewCouncil loses the disks of most voters, so an operator founds a new council. Objects
// that were cached under the old council are revalidated at S3 once. Nodes with an old disk
// join like those with an empty one.
func TestNewCouncil(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, shortLeases)
	c.awaitMembers(0, 3)
	left := c.without(c.leader())[0]
	others := c.without(left)
	key := c.ownedKey(left, bucket)
	c.write(key, 1)
	once := `"key": "` + key + `", "id": "once"`
	c.purged(left, once)
	c.checkVersion(key, 1)
	old, _ := c.council(left)
	if status := c.post(left, "/admin/council/new", "", nil); status != http.StatusConflict {
		t.Errorf("council new, while there is a leader: %d", status)
	}
	for _, i := range others {
		c.Crash(i)
	}
	testkit.Until(t, "there is no leader", func() bool { v, _ := c.council(left); return v.Leader == "" })
	var began admin.CouncilView
	if status := c.post(left, "/admin/council/new", "", &began); status != http.StatusOK || began.ID == old.ID || began.ID == "" {
		t.Fatalf("council new: %d, %+v, was %s", status, began, old.ID)
	}
	c.loseDisk(others[0])
	for _, i := range others { // the second one's disk belongs to the old council
		c.start(i, c.Gossip[i])
	}
	c.AwaitReady()
	for _, i := range c.Running() {
		c.awaitMembers(i, 3)
		testkit.Until(t, "a lease in the new council", func() bool { v, lease := c.council(i); return v.ID == began.ID && lease.Held })
	}
	c.S3.Forget()
	for range 2 {
		c.checkVersion(key, 1)
	}
	if requests := c.S3.Count("", bucket, key); requests == 0 {
		t.Error("an object from before the new council is served without revalidation")
	}
	// The ids of old purges are lost with the old council, so the same purge counts as new,
	// once.
	for n, i := range append(others, left) {
		c.write(key, 2+n)
		c.purged(i, once)
		c.checkVersion(key, 2)
	}
}

// TestTwoCouncilsAreReported founds two councils in one cluster. Each one's purges miss half of
// the nodes. The nodes report this, and name the others.
func TestTwoCouncilsAreReported(t *testing.T) {
	t.Parallel()
	c := newStoppedCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		shortLeases(cfg, o)
		cfg.Cluster.Expect, cfg.Cluster.Founder = 1, cfg.Node.Name
	})
	for i := range 2 { // one after the other, without contact between them
		c.start(i, "127.0.0.1:0")
		testkit.Until(t, "a council", func() bool { v, lease := c.council(i); return v.ID != "" && lease.Held })
		c.Close(i)
	}
	c.start(0, "127.0.0.1:0")
	c.start(1, "127.0.0.1:0")
	c.AwaitReady()
	for i := range 2 {
		other := nodeName(1 - i)
		testkit.Until(t, "both report it", func() bool {
			var h admin.Health
			c.operators(i, "/health", &h)
			reasons := strings.Join(h.Reasons, " ")
			return h.State == admin.HealthDegraded && strings.Contains(reasons, "another council") && strings.Contains(reasons, other)
		})
	}
}

// TestNodeWaitsForACouncil checks that a node without a council reports what it waits for, and
// serves without a lease after a while. It gets a lease once there is a council.
func TestNodeWaitsForACouncil(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newStoppedCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		shortLeases(cfg, o)
		cfg.Cluster.Expect, cfg.Cluster.ElectsFounder = 1, false
	})
	c.start(1, "127.0.0.1:0")
	var r admin.Ready
	testkit.Until(t, "the node reports that it waits for a lease", func() bool {
		status := c.operators(1, "/ready", &r).Status
		return status == http.StatusServiceUnavailable && len(r.Reasons) == 1 && strings.Contains(r.Reasons[0], "lease")
	})
	if !strings.Contains(r.Reasons[0], "rook-0 founds one") {
		t.Errorf("reasons: %q", r.Reasons)
	}
	status, text, err := c.tryPost(t.Context(), c.AdminAddress(1), purgePath, `{"all": true}`)
	if err != nil || status != http.StatusServiceUnavailable {
		t.Errorf("a purge without a council: %d, %s (%v)", status, text, err)
	}
	testkit.Until(t, "it serves without", c.Nodes[1].Ready)
	var h admin.Health
	if c.operators(1, "/health", &h); h.State != admin.HealthDegraded ||
		!strings.Contains(strings.Join(h.Reasons, " "), "rook-0 founds one") {
		t.Errorf("/health: %+v", h)
	}
	c.write("k", 1)
	c.checkVersion("k", 1)
	c.write("k", 2)
	c.checkVersion("k", 2) // each hit is revalidated
	c.start(0, "127.0.0.1:0")
	c.AwaitReady()
	testkit.Until(t, "the lease", func() bool { _, lease := c.council(1); return lease.Held })
	if c.operators(1, "/health", &h); h.State != admin.HealthOK {
		t.Errorf("/health: %+v", h)
	}
	c.write("k", 3)
	c.purged(1, `"key": "k"`)
	c.checkVersion("k", 3)
}
