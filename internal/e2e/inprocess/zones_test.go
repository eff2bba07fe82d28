package inprocess

import (
	"testing"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// newZones starts two nodes in each of three zones.
func newZones(t *testing.T, spread string) *testCluster {
	const zones, each = 3, 2
	c := newStoppedCluster(t, zones*each, func(cfg *config.Config, _ *run.Options) {
		cfg.Node.Zone = "z" + string(cfg.Node.Name[len(cfg.Node.Name)-1]%zones+'0')
		cfg.Cluster.Spread = spread
	})
	for i := range c.Nodes {
		c.start(i, "127.0.0.1:0")
	}
	inproc.AwaitReady(t, c.Nodes...)
	return c
}

// readAll reads an object twice through each node.
func (c *testCluster) readAll(o pattern.Object) {
	c.T.Helper()
	for range 2 {
		for i := range c.Nodes {
			c.read(i, o)
		}
	}
}

// expectFetches checks how often S3 has sent each chunk.
func (c *testCluster) expectFetches(o pattern.Object, want int) {
	c.T.Helper()
	chunks := c.S3.Fetches(bucket, o.Key)
	if len(chunks) != 3 {
		c.T.Errorf("%d chunks were fetched", len(chunks))
	}
	for chunk, times := range chunks {
		if times != want {
			c.T.Errorf("chunk %d was fetched %d times, want %d", chunk, times, want)
		}
	}
}

// fromOtherZones returns how many bytes of objects the nodes have read from other zones.
func (c *testCluster) fromOtherZones() (sum float64) {
	for i := range c.Nodes {
		sum += c.metrics(i)[`rookery_zone_bytes_total{bucket="b"}`]
	}
	return sum
}

// TestEachZoneFetchesOnce reads a large object through all nodes of three zones. S3 sends it to each zone
// once, and no zone reads it from another. A purge reaches every zone.
func TestEachZoneFetchesOnce(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, spread := range []string{"zone", "auto"} {
		t.Run(spread, func(t *testing.T) {
			c := newZones(t, spread)
			o := c.put("k", 3*mib, s3test.Meta{})
			c.readAll(o)
			c.expectFetches(o, 3)
			c.purged(0, `"key": "k"`)
			c.readAll(o)
			c.expectFetches(o, 6)
			if got := c.fromOtherZones(); got != 0 {
				t.Errorf("%v bytes came from other zones", got)
			}
		})
	}
}

// TestZonesShareSmallObjects reads a small object through all nodes. After a purge, all nodes serve its second
// version.
func TestZonesShareSmallObjects(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newZones(t, "auto")
	for version := range 3 {
		o := c.put("small", 1000+int64(version), s3test.Meta{})
		c.purged(version, `"key": "small"`)
		c.readAll(o)
	}
	if c.fromOtherZones() == 0 {
		t.Error("no zone has read the object from another one")
	}
}
