package inprocess

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// The model's name needs escaping in a metric's label.
const modelPrefix = `mo"del\`

func TestAReservedModelSurvivesScansAndALeavingNode(t *testing.T) {
	c := newCluster(t, 2, func(cfg *config.Config, _ *run.Options) {
		cfg.Cache.DiskBytes = 64 * mib
		cfg.Buckets[0].S3.LiteralNames = true // otherwise a name with a backslash is not cached
		cfg.Buckets[0].Reserves = []config.Reserve{{Match: modelPrefix + "*", Bytes: 14 * mib, Idle: time.Hour}}
	})
	readMany := func(prefix string, objects int) (all []pattern.Object) {
		for i := range objects {
			all = append(all, c.put(fmt.Sprint(prefix, i), 2*mib, s3test.Meta{}))
			c.read(0, all[i])
		}
		return all
	}
	model := readMany(modelPrefix, 6)
	readMany("scan/", 80)
	testkit.Until(t, "the model is counted", func() bool {
		var used int64
		for i := range c.Nodes {
			var stats admin.Stats
			c.operators(i, "/admin/cache/stats", &stats)
			used += stats.Reserves[0].UsedBytes
		}
		return used/mib == 12
	})
	const gauge = `rookery_reserve_size_bytes{bucket="` + bucket + `",match="mo\"del\\*"} 14680064`
	if text := c.operators(0, "/metrics", nil).Text(); !strings.Contains(text, gauge) {
		t.Errorf("the metrics lack %s", gauge)
	}

	c.Nodes[1].Drain()
	testkit.Until(t, "the hand-over has ended", func() bool {
		return len(c.logged(1, "offered this node's objects to their new owners", nil)) > 0
	})
	c.Close(1)
	readMany("other/", 40)
	for _, o := range model {
		c.read(0, o)
		c.fetchedOnce(o)
	}
}
