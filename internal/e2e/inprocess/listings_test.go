package inprocess

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// listMessages returns how many messages of node i the other nodes have applied, in time or not.
func (c *testCluster) listMessages(i int) float64 {
	m := c.metrics(i)
	return m[`rookery_list_messages_total{outcome="delivered"}`] + m[`rookery_list_messages_total{outcome="late"}`]
}

// TestListsReachAllNodes replaces an object directly in S3. After a list no node serves the old version, not even
// a draining one.
func TestListsReachAllNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, fastGossip)
	const key = "dir/a b+&ä"
	c.write(key, 0)
	c.Nodes[2].Drain()
	testkit.Until(t, "rook-2 has left the ring", func() bool {
		var rings [2]admin.Ring
		for i := range rings {
			c.operators(i, "/admin/ring?key="+bucket+":k", &rings[i])
		}
		return len(rings[0].Successors) == 1 && len(rings[1].Successors) == 1
	})
	for n, query := range []string{"list-type=2&encoding-type=url", "prefix=dir/"} {
		c.checkVersion(key, n)
		c.write(key, n+1)
		owner, _ := c.owner(key, 0)
		before := c.listMessages(1 - owner)
		c.list(1-owner, query)
		testkit.Until(t, "both nodes have the entries", func() bool { return c.listMessages(1-owner) == before+2 })
		c.checkVersion(key, n+1)
	}
}

// TestUnchangedListIsComparedAgain lets the nodes cache an older version between two equal lists, as they can if a store
// still serves that version. The second list arrives at another node, and its digest must end the older version.
func TestUnchangedListIsComparedAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, longLeases)
	const key = "k"
	list := func(i int) {
		c.list(i, "list-type=2")
		testkit.Until(t, "both nodes have compared the page", func() bool { return c.listMessages(i) == 2 })
	}
	_, others := c.owner(key, 0)
	c.write(key, 2)
	list(others[0])
	c.write(key, 1)
	c.checkVersion(key, 1)
	c.write(key, 2)
	list(others[1])
	if got := c.metrics(others[1])[`rookery_list_digests_total{outcome="matched"}`]; got != 2 {
		t.Errorf("%v digests matched, want 2", got)
	}
	c.checkVersion(key, 2)
}

func TestSignedListsAreAnnouncedButNotCached(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		b := &cfg.Buckets[0]
		b.S3.Anonymous, b.S3.AccessKey, b.S3.SecretKey, b.Lists = false, "AKNODE", "SECRET", time.Minute
		b.Auth = pathStyleAtS3()
	})
	c.put("k", 1, s3test.Meta{})
	client := clientAt(t, c.Address(0), aliceKey, aliceSecret, true)
	for range 2 {
		page, err := client.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: aws.String(bucket)})
		if err != nil || len(page.Contents) != 1 {
			t.Fatalf("%+v, %v", page, err)
		}
	}
	if queries := len(c.S3.Queries(bucket)); queries != 2 {
		t.Errorf("S3 was asked %d times, want 2", queries)
	}
	testkit.Until(t, "the other node has the entries", func() bool { return c.listMessages(0) == 2 })
}

// BenchmarkListAnnouncement measures how long a list of 1,000 objects waits for three nodes.
func BenchmarkListAnnouncement(b *testing.B) {
	c := startForBenchmark(b, 3)
	l := &object.Listing{Bucket: bucket}
	for n := range 1000 {
		o := c.put(fmt.Sprintf("warehouse/events/day=2026-01-01/part-%05d.parquet", n), 100, s3test.Meta{})
		response, err := c.send(b.Context(), n%3, http.MethodGet, c.target(n%3, o.Key), nil)
		if err != nil {
			b.Fatal(err)
		}
		_, err = o.CheckReader(response.Body, 0, o.Size)
		response.Body.Close()
		modified, timeErr := http.ParseTime(response.Header.Get("Last-Modified"))
		if err != nil || timeErr != nil {
			b.Fatal(err, timeErr)
		}
		l.Entries = append(l.Entries, object.ListEntry{Name: o.Key, ETag: s3test.ETag(o), Size: o.Size, LastModified: modified})
	}
	b.Run("cached", func(b *testing.B) { measureAnnouncements(b, c.Nodes[0], l) })
	for i := range l.Entries {
		l.Entries[i].Name += "2"
	}
	b.Run("uncached", func(b *testing.B) { measureAnnouncements(b, c.Nodes[0], l) })
}

// measureAnnouncements announces 20 lists a second, so that the nodes write their renewals in between.
func measureAnnouncements(b *testing.B, n *run.Node, l *object.Listing) {
	b.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	var waits []time.Duration
	var cpu time.Duration
	for b.Loop() {
		<-tick.C
		before := cpuTime(b)
		l.Sent = time.Now()
		n.Announce(l)
		waits = append(waits, time.Since(l.Sent))
		cpu += cpuTime(b) - before
	}
	slices.Sort(waits)
	b.ReportMetric(0, "ns/op")                                       // it includes the pauses
	b.ReportMetric(cpu.Seconds()*1000/float64(len(waits)), "cpu-ms") // of all three nodes, during the wait
	b.ReportMetric(waits[0].Seconds()*1000, "min-ms")
	b.ReportMetric(waits[len(waits)/2].Seconds()*1000, "p50-ms")
	b.ReportMetric(waits[len(waits)*99/100].Seconds()*1000, "p99-ms")
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// startForBenchmark returns a cluster without a testing.T, so callers may only use methods that cannot fail a
// test.
func startForBenchmark(b *testing.B, nodes int) *testCluster {
	b.Helper()
	c := &testCluster{Cluster: &inproc.Cluster{S3: s3test.Start(b), Nodes: make([]*run.Node, nodes), Client: new(http.Client)}}
	for i := range c.Nodes {
		c.Dirs = append(c.Dirs, b.TempDir())
		cfg := inproc.Config(b, c.configText(i))
		inproc.Join(cfg, c.Nodes[:i]...)
		c.Nodes[i] = inproc.Start(b, cfg, run.Options{Version: "test", Loopback: true})
	}
	inproc.AwaitReady(b, c.Nodes...)
	return c
}
