package node_test

import (
	"fmt"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
	"rookery/node/internal/timing"
)

// A reader of all further bytes pauses once before S3 is asked, and never for bytes that the node has. The times are
// those of the bubble, in which only timers take time.
func TestFullDiskReaderHesitatesOnlyAtAGap(t *testing.T) {
	const size = 8 * mib
	for _, read := range []struct {
		held, from int64
		want       time.Duration
	}{
		{held: size},
		{held: size, from: mib + 5},
		{held: 4 * mib, want: timing.Hesitation},
		{held: 4 * mib, from: mib + 5, want: timing.Hesitation},
	} {
		runInBubble(t, fmt.Sprintf("%d bytes held, from %d", read.held, read.from), func(t *testing.T) {
			c := newCluster(t, alone, withFullDisk)
			n, o := c.nodes["alone"], c.put("k", "1", size, s3test.Meta{})
			n.read(t, getRange("k", 0, read.held-1), o)
			n.settle(t)
			began := time.Now()
			n.read(t, getRange("k", read.from, size-1), o)
			if paused := time.Since(began); paused != read.want {
				t.Errorf("the reader paused for %v, want %v", paused, read.want)
			}
			c.expectFetchedOnce(o)
		})
	}
}

func TestReaderWithoutDiskDoesNotHesitate(t *testing.T) {
	eachTiers(t, func(t *testing.T, tiers object.Tiers) {
		c := newTiered(t, alone, tiers)
		o := c.put("k", "1", 8*mib, s3test.Meta{})
		c.expect(get("k"), o, object.Miss, object.SourceOrigin)
		began := time.Now()
		c.nodes["alone"].read(t, get("k"), o)
		if paused := time.Since(began); paused != 0 {
			t.Errorf("the reader paused for %v", paused)
		}
	})
}
