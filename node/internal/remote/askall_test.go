package remote

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rookery/node/internal/host"
)

func TestFormerOwnersAreAskedAtOnce(t *testing.T) {
	for _, c := range []struct {
		results         map[string]int64
		want, discarded int64
	}{
		{nil, 0, 0}, {map[string]int64{"d": 4}, 4, 0}, {map[string]int64{"b": 2, "c": 3, "d": 4}, 2, 7}, {map[string]int64{"a": 1, "c": 3}, 1, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			var discarded atomic.Int64
			tasks, began := host.NewTasks(), time.Now()
			got := askAll(t.Context(), tasks, []string{"a", "b", "c", "d"}, func(_ context.Context, name string) int64 {
				time.Sleep(time.Second)
				return c.results[name]
			}, func(result int64) { discarded.Add(result) })
			tasks.Stop()
			tasks.Wait()
			if took := time.Since(began); got != c.want || discarded.Load() != c.discarded || took != time.Second {
				t.Errorf("got %d after %v with %d discarded, want %+v after one round trip", got, took, discarded.Load(), c)
			}
		})
	}
}
