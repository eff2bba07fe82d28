package sicknodes

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestProbesAreRareUnlessTheyMoveMisses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p path
		var probes atomic.Int64
		go p.probe(t.Context(), func(context.Context) (time.Duration, bool) { probes.Add(1); return time.Second, true })
		for i, step := range []struct {
			matters bool
			lasts   time.Duration
			want    int64
		}{{false, 61 * time.Second, 4}, {false, 640 * time.Second, 10}, {true, 20 * time.Second, 10}, {false, time.Minute, 2}} {
			p.matters.Store(step.matters)
			time.Sleep(step.lasts)
			if got := probes.Swap(0); got != step.want {
				t.Errorf("step %d: got %d probes, want %d", i, got, step.want)
			}
		}
	})
}
