package inprocess

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// local is the node that owns nothing in a cluster of withLocalNode.
const local = 2

// noRepeats keeps nodes from sending a request again, to S3 or to another owner, because a busy machine delays it.
func noRepeats(cfg *config.Config) {
	cfg.Cluster.PeerTimeout = testkit.Patience
	for i := range cfg.Buckets {
		cfg.Buckets[i].S3.Protection.Retry.MaxAttempts = 1
	}
}

// withLocalNode starts two owners, and a node with the weight 0. keys are those of newApplication.
func withLocalNode(t *testing.T, keys string) application {
	t.Helper()
	a := newStoppedApplication(t, local+1, keys, func(cfg *config.Config, _ *run.Options) {
		noRepeats(cfg)
		if cfg.Cluster.Expect = local; cfg.Node.Name == nodeName(local) {
			cfg.Cluster.Weight, cfg.Cluster.Voter = 0, false
		}
	})
	for i := range a.Nodes {
		a.start(i, "127.0.0.1:0")
	}
	a.awaitOwners(local)
	return a
}

// awaitOwners waits until all running nodes are ready and leased, with so many members in their rings.
func (c *testCluster) awaitOwners(count int) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Minute)
	defer cancel()
	for _, i := range c.Running() {
		testkit.Must(c.T, c.Nodes[i].AwaitReady(ctx, count))
		testkit.Until(c.T, nodeName(i)+" has a lease", func() bool {
			_, lease := c.council(i)
			return lease.Held
		})
	}
}

// asked returns how many requests node i has sent to other nodes.
func (c *testCluster) asked(i int) int {
	return int(c.metrics(i)[`rookery_peer_requests_total{role="client"}`])
}

// awaitRelays waits until the local node has stored what it has read. It stores behind its readers.
func (a application) awaitRelays() {
	testkit.Until(a.T, "the relays have ended", func() bool { return a.metrics(local)["rookery_flight_bytes"] == 0 })
}

// readsAlone checks that the local node reads an object without a request to another node.
func (a application) readsAlone(o pattern.Object) {
	a.T.Helper()
	a.awaitRelays()
	requests := func() int { return a.asked(local) + len(a.S3.Requests()) }
	before := requests()
	if a.download(local, o); requests() != before {
		a.T.Errorf("%s: the read has caused %d requests to other nodes or S3, want none", o.Key, requests()-before)
	}
}

func TestANodeThatOwnsNothingKeepsWhatItsClientsRead(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := withLocalNode(t, "")
	var all []pattern.Object
	for _, size := range []int64{0, 1, 100_000, 300_000, 3*mib + 7, 70 * mib} {
		o := a.put(fmt.Sprint("size-", size), size, s3test.Meta{})
		a.download(local, o)
		a.readsAlone(o)
		if size > 0 && size < 64*mib { // S3 also counts what the first GET of a larger object leaves in its socket
			a.fetchedOnce(o)
		}
		all = append(all, o)
	}
	changes := a.metrics(0)["rookery_ring_changes_total"]
	a.Close(local)
	a.start(local, "127.0.0.1:0")
	a.awaitOwners(local)
	for _, o := range all {
		a.readsAlone(o)
	}
	for _, i := range a.Running() {
		if got := a.Nodes[i].RingMembers(); !slices.Equal(got, []string{"rook-0", "rook-1"}) {
			t.Errorf("rook-%d has the ring %v, want the two owners", i, got)
		}
	}
	if got := a.metrics(0)["rookery_ring_changes_total"]; got != changes {
		t.Errorf("the restart has changed the ring %v times, want none", got-changes)
	}

	a.Close(0)
	a.Close(1)
	a.download(local, a.put("without owners", 3*mib, s3test.Meta{}))
}

func TestANodeThatOwnsNothingKeepsRanges(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := withLocalNode(t, "")
	o := a.put("k", 70*mib, s3test.Meta{})
	for _, r := range [][2]int64{{5, 10}, {mib - 9, 2*mib + 1}, {64*mib - 3*mib, 67 * mib}, {o.Size - 100, o.Size}} {
		read := func() (asked int) {
			before := a.asked(local)
			body := a.call(local, http.MethodGet, "b/k", nil,
				"Range", fmt.Sprintf("bytes=%d-%d", r[0], r[1]-1), "If-Match", s3test.ETag(o)).Body
			if err := o.Check(body, r[0]); err != nil || int64(len(body)) != r[1]-r[0] {
				t.Fatalf("bytes %v: got %d bytes and error %v", r, len(body), err)
			}
			return a.asked(local) - before
		}
		read()
		a.awaitRelays()
		if got := read(); got > 0 {
			t.Errorf("the second read of the bytes %v has sent %d requests to other nodes, want none", r, got)
		}
	}
}

// listEverywhere lists the bucket through node i, and waits until the others have the list. A node waits only briefly.
func (a application) listEverywhere(i int) {
	want := a.listMessages(i) + float64(len(a.Running())-1)
	a.call(i, http.MethodGet, "b?list-type=2", nil)
	testkit.Until(a.T, "all nodes have the list", func() bool { return a.listMessages(i) >= want })
}

func TestChangesReachANodeThatOwnsNothing(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := withLocalNode(t, "")
	replace := func(o pattern.Object) pattern.Object {
		o.Version = "2"
		a.S3.Put(o, s3test.Meta{})
		return o
	}
	for name, change := range map[string]func(o pattern.Object) pattern.Object{
		"write": func(o pattern.Object) pattern.Object { return a.upload(0, "b/"+o.Key, 2, o.Size) },
		"purge": func(o pattern.Object) pattern.Object {
			defer a.purged(0, fmt.Sprintf(`"key": %q`, o.Key))
			return replace(o)
		},
		"list": func(o pattern.Object) pattern.Object {
			defer a.listEverywhere(0)
			return replace(o)
		},
	} {
		for _, size := range []int64{1000, 3 * mib} {
			o := a.put(fmt.Sprint(name, size), size, s3test.Meta{})
			a.download(local, o)
			a.readsAlone(o)
			a.download(local, change(o))
		}
	}
}

func TestANodeThatOwnsNothingRevalidatesWithoutBytes(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := withLocalNode(t, "cache: {profile: strict}")
	received := func() float64 { return a.metrics(local)[`rookery_peer_body_bytes_total{role="client"}`] }
	for _, size := range []int64{1000, 3 * mib} {
		o := a.put(fmt.Sprint(size), size, s3test.Meta{})
		a.download(local, o)
		a.awaitRelays()
		before := received()
		if a.download(local, o); before < float64(size) || received() != before {
			t.Errorf("%s: got %v bytes from other nodes, and then %v more; want the object once", o.Key, before, received()-before)
		}
		o.Version = "2"
		a.S3.Put(o, s3test.Meta{})
		a.download(local, o)
	}
}

func TestGrowthCostsS3Little(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const first, last, objects = 3, 9, 300
	c := newStoppedCluster(t, last, func(cfg *config.Config, o *run.Options) {
		longLeases(cfg, o)
		noRepeats(cfg)
		cfg.Cluster.Expect = first
	})
	for i := range first {
		c.start(i, "127.0.0.1:0")
	}
	c.awaitOwners(first)
	var all []pattern.Object
	for n := range objects {
		all = append(all, c.put(fmt.Sprint(n), 5000, s3test.Meta{}))
		c.read(n%first, all[n])
	}
	c.awaitAge(3 * time.Second) // nodes that start within two seconds count as equally old
	for i := first; i < last; i++ {
		c.start(i, "127.0.0.1:0")
		c.awaitOwners(i + 1)
	}
	c.S3.Forget()
	for n, o := range all {
		c.read(n%last, o)
	}
	if got := len(c.S3.Requests()); got > objects*3/100 {
		t.Errorf("S3 got %d requests for %d cached objects, want at most 3 %%", got, objects)
	}
}
