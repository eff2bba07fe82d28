package inprocess

import (
	"os"
	"path/filepath"
	"testing"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func TestNodeUsesItsDisksAndReportsABrokenOne(t *testing.T) {
	good, broken := t.TempDir(), filepath.Join(t.TempDir(), "file")
	testkit.Must(t, os.WriteFile(broken, nil, 0o600))
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		cfg.Cache.Disks = []config.Disk{{Path: good, Bytes: 512 * mib}, {Path: broken, Bytes: 512 * mib}}
	})
	for _, key := range []string{"a", "b"} { // more than a segment
		o := c.put(key, 40*mib, s3test.Meta{})
		c.read(0, o)
		c.read(0, o)
		c.fetchedOnce(o)
	}
	var stats admin.Stats
	c.operators(0, "/admin/cache/stats", &stats)
	if d := stats.Disks; len(d) != 3 || d[1].State != "ok" || d[1].UsedBytes == 0 || d[2].State != "given up" ||
		stats.Disk.CapacityBytes != 2<<30 {
		t.Errorf("%+v of %+v", d, stats.Disk)
	}
	c.operators(0, "/health", nil).BodyContains("one of the disks is not used: " + broken)
	if n := c.metrics(0)["rookery_disks_given_up"]; n != 1 {
		t.Errorf("%v disks are given up", n)
	}
}
